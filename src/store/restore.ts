/**
 * A restored database is older than the hosts' state and recent operator decisions. Nothing is offered from it until
 * an operator has reviewed it: open rollouts are paused, and so are new ones until the restore is finished
 * (docs/adr/0019).
 */
import { platformOf, type ArtifactRef } from "../domain/artifact/asset.ts";
import { failure } from "../domain/errors.ts";
import { holdsOf, RESTORE_PRINCIPAL, type Holds, type Pause } from "../domain/rollout/holds.ts";
import { changeAttempts } from "./attempts/write-attempts.ts";
import { appendAudit } from "./auth/audit.ts";
import { transaction, type Db, type Pool } from "./database.ts";
import { jsonb } from "./jsonb.ts";
import { changeRollout } from "./rollout/rollout-state.ts";
import { ANNOUNCED_REASON, suspectedReason, isAnnounced, type RestoreHold } from "../domain/restore/notice.ts";
import { forgetConfigsSent } from "./agent/agent-config.ts";
import { lockSending } from "./freeze/freezes.ts";
import { fleetPauseScope } from "../domain/restore/signs.ts";
import { readFindings, SUSPECT_FLEETS } from "./restore-check/findings.ts";
import { dropCheck, PAUSED_BY_RESTORE } from "./restore-check/outage.ts";
import { noteNotification } from "./notify/notifications.ts";
import { applyEvent } from "./rollout/write-lifecycle.ts";
import { forgetAbsent } from "./stops/api-processes.ts";

const AUDITED = { principal: "system", object: "installation", outcome: "accepted" } as const;
type Name = { fleet: string; n: number };
const nameOf = ({ fleet, n }: Name): string => `${fleet}/${n}`;
/** `evidence` is null for a restore that an operator has announced. */
const holdOf = (evidence: string | null, now: Date): Pause => ({
  kind: "restore",
  at: now.toISOString(),
  by: RESTORE_PRINCIPAL,
  reason: evidence === null ? ANNOUNCED_REASON : suspectedReason(evidence),
  isAnnounced: evidence === null,
});

/** The evidence names a host, which the users of other fleets may not see. */
const forEveryFleet = (hold: Pause): Pause =>
  isAnnounced(hold) ? hold : { ...hold, reason: suspectedReason("hosts or depots are ahead of it") };

/** The initial holds of a new rollout: a pause during a restore, otherwise none. */
export async function readRestoreHolds(db: Db): Promise<Holds> {
  const { rows } = await db.query<{ hold: RestoreHold | null }>("select restore_hold as hold from installation");
  const hold = rows[0]?.hold ?? null;
  return hold === null ? {} : holdsOf(forEveryFleet({ ...hold, kind: "restore" }));
}

/** The initial holds of new rollouts, for each fleet in which a host reports a newer state than the database has. */
export async function readSuspectHolds(db: Db, now: Date): Promise<Map<string, Holds>> {
  const { rows } = await db.query<{ fleet: string; detail: string }>(SUSPECT_FLEETS);
  return new Map(rows.map(({ fleet, detail }) => [fleet, holdsOf(holdOf(detail, now))]));
}

/** The holds that a fleet's first catch-up begins with. */
export async function readCatchUpHolds(db: Db, fleet: string, now: Date): Promise<Holds> {
  const suspect = (await readSuspectHolds(db, now)).get(fleet);
  const isHeld = suspect !== undefined && fleetPauseScope(await readFindings(db), fleet) === "everything";
  return { ...(isHeld && suspect), ...(await readRestoreHolds(db)) };
}

/**
 * Prepares a restored database for use, in one transaction. Safe to repeat. `depotGeneration` is the highest generation
 * on any depot. Returns the open rollouts, which are now all paused.
 */
export async function beginRestore(pool: Pool, depotGeneration: number, now: Date): Promise<string[]> {
  return transaction(pool, async (tx) => {
    const paused = await pauseEverything(tx, holdOf(null, now), now);
    await tx.query("update artifact_config set generation = greatest(generation, $1) + 1", [depotGeneration]);
    // Pins and sign-outs since the backup are lost: restart retention periods and end all sessions.
    await tx.query("update releases set unneeded_since = null");
    await tx.query("delete from sessions");
    await appendAudit(tx, { ...AUDITED, action: "restore.begin", detail: { paused: paused.length } }, now);
    return paused;
  });
}

/**
 * Pauses the installation after an unannounced restore was detected, unless it is paused already. Servers may be
 * running.
 */
export async function pauseInstallation(tx: Db, evidence: string, now: Date): Promise<void> {
  await tx.query("select from restore_check for update");
  if ((await readRestoreHolds(tx)).operator !== undefined) return;
  const { length: paused } = await pauseEverything(tx, holdOf(evidence, now), now);
  await reportDetected(tx, { fleet: null, evidence }, paused, now);
}

/** Pauses the open rollouts of one fleet. `withCatchUp` also closes its open offers. */
export async function pauseFleet(
  tx: Db,
  { fleet, evidence, withCatchUp }: { fleet: string; evidence: string; withCatchUp: boolean },
  now: Date,
): Promise<void> {
  await lockSending(tx);
  await tx.query("select from fleets where name = $1 for update", [fleet]);
  if (withCatchUp) await forgetSent(tx, fleet, now);
  const { length: paused } = await pause(tx, { fleet, withCatchUp }, holdOf(evidence, now), now);
  await reportDetected(tx, { fleet, evidence }, paused, now);
}

async function reportDetected(tx: Db, data: { fleet: string | null; evidence: string }, paused: number, now: Date) {
  const object = data.fleet === null ? "installation" : `fleet/${data.fleet}`;
  const key = `restore_detected:${object} ${now.toISOString()}`;
  await noteNotification(tx, { key, kind: "restore_detected", at: now, data });
  await appendAudit(
    tx,
    { ...AUDITED, object, action: "restore.detect", detail: { evidence: data.evidence, paused } },
    now,
  );
}

async function pauseEverything(tx: Db, hold: Pause, now: Date): Promise<string[]> {
  await dropCheck(tx);
  await forgetAbsent(tx, null);
  await lockSending(tx);
  // Lock the fleets, so that a running plan finishes first and the next one sees the hold.
  await tx.query("select from fleets order by name for update");
  await forgetSent(tx, null, now);
  await tx.query("update installation set restore_hold = $1", [jsonb(hold)]);
  await tx.query("update replication_executions set state = 'superseded', finished_at = $1 where state = 'running'", [
    now,
  ]);
  return pause(tx, { fleet: null, withCatchUp: true }, forEveryFleet(hold), now);
}

/** Forgets the offers and configurations that were sent to a fleet's hosts, or to all hosts if `fleet` is null. */
async function forgetSent(tx: Db, fleet: string | null, now: Date): Promise<void> {
  await tx.query(`select from rollouts r where ${inFleet("r")} and finished_at is null order by fleet, n for update`, [
    fleet,
  ]);
  await forgetInFlight(tx, fleet, now);
  // Hosts may have received newer configurations, which would count as drift from these.
  const sent = await tx.query<{ uid: string }>(
    `select uid from agents a left join wanted w on w.host = a.uid
      where ${inFleet("w")} and sent_config_hash is not null order by uid for update of a`,
    [fleet],
  );
  await forgetConfigsSent(
    tx,
    sent.rows.map(({ uid }) => uid),
  );
}

const inFleet = (alias: string): string => `($1::text is null or ${alias}.fleet = $1)`;

/**
 * Pauses open rollouts, without overwriting a user's own pause. A finished catch-up is paused too, because it keeps its
 * holds when it is reopened.
 */
async function pause(
  tx: Db,
  { fleet, withCatchUp }: { fleet: string | null; withCatchUp: boolean },
  hold: Pause,
  now: Date,
): Promise<string[]> {
  const { rows } = await tx.query<Name & { isOpen: boolean }>(
    `select fleet, n, finished_at is null as "isOpen" from rollouts r
      where ${inFleet("r")} and case when kind = 'catch_up' then $2 else finished_at is null end order by fleet, n for update`,
    [fleet, withCatchUp],
  );
  for (const name of rows) await applyEvent(tx, name, { is: "held", entry: hold }, now);
  const open = rows.filter(({ isOpen }) => isOpen);
  for (const name of open) await changeRollout(tx, name, now);
  return open.map(nameOf);
}

/**
 * Closes open offers and returns their attempts to pending. A pause would not stop an offer that was already sent, and
 * its deadline has long expired.
 */
async function forgetInFlight(tx: Db, fleet: string | null, now: Date): Promise<void> {
  await tx.query(
    `update offers o set closed_at = $2, close_reason = 'restored' where ${inFleet("o")} and closed_at is null`,
    [fleet, now],
  );
  await tx.query(
    `update executor_jobs j set state = 'ended', ended_at = $2 where ${inFleet("j")} and ended_at is null`,
    [fleet, now],
  );
  const { rows } = await tx.query<{ fleet: string; n: number; hasEnded: boolean }>(
    `select fleet, n, finished_at is not null as "hasEnded" from rollouts r
      where ${inFleet("r")} and (fleet, n) in (select fleet, n from attempts where finished_at is null and phase <> 'pending')`,
    [fleet],
  );
  for (const row of rows)
    if (row.hasEnded)
      await changeAttempts(tx, row, "open", { is: "cancelled", code: "aborted", only: "in_flight" }, now);
  // Otherwise the attempt's next offer would count as its second part, which a pause does not withdraw.
  await tx.query(
    `update offers o set sent_at = null from attempts a
      where (a.fleet, a.n, a.host, a.attempt) = (o.fleet, o.n, o.host, o.attempt) and a.finished_at is null
        and ${inFleet("a")}`,
    [fleet],
  );
  for (const row of rows) await changeAttempts(tx, row, "open", { is: "restored" }, now);
}

/**
 * During a restore: desired versions that hosts already run but that have no archive in the database. No rollout would
 * fetch them, and the next rollout would have no rollback target.
 */
export async function forgottenArtifacts(db: Db): Promise<ArtifactRef[]> {
  const { rows } = await db.query<ArtifactRef>(
    `select distinct w.distribution, w.version, c.os, c.arch from installation i, wanted w join agents c on c.uid = w.host
      where i.restore_hold is not null and (c.service_name, c.version) = (w.distribution, w.version)
        and not exists (select from artifacts f where f.state = 'verified'
          and (f.distribution, f.version, f.os, f.arch) = (w.distribution, w.version, c.os, c.arch))`,
  );
  return rows.filter(({ os, arch }) => platformOf(os, arch) !== undefined);
}

/**
 * Lets new rollouts start automatically again, and resumes catch-ups that would change no host. Returns the rollouts
 * that stay paused for an operator to decide. Fails with `restore_refused` while the database may still be behind Git.
 */
export async function finishRestore(pool: Pool, now: Date, hasGit = true): Promise<string[]> {
  return transaction(pool, async (tx) => {
    // Lock the fleets in the planner's order, so that a running plan finishes first and the next one sees that the
    // restore is over.
    await tx.query("select from fleets order by name for update");
    const because = await whyUnfinished(tx, hasGit);
    if (because !== undefined) throw failure("restore_refused", { because });
    await tx.query("update installation set restore_hold = null");
    const idle = await tx.query<Name>(
      `select fleet, n from rollouts r where kind = 'catch_up' and ${PAUSED_BY_RESTORE}
          and not exists (select from attempts a where (a.fleet, a.n) = (r.fleet, r.n) and a.finished_at is null)
        order by fleet, n for update`,
    );
    for (const name of idle.rows)
      await changeRollout(tx, name, now, () => applyEvent(tx, name, { is: "lifted", hold: "operator" }, now));
    const { rows } = await tx.query<Name>(
      `select fleet, n from rollouts r where finished_at is null and ${PAUSED_BY_RESTORE} order by fleet, n`,
    );
    await appendAudit(tx, { ...AUDITED, action: "restore.finish", detail: { paused: rows.length } }, now);
    return rows.map(nameOf);
  });
}

async function whyUnfinished(tx: Db, hasGit: boolean): Promise<string | undefined> {
  const { operator } = await readRestoreHolds(tx);
  if (operator === undefined) return "no restore is in progress, so there is nothing to finish";
  const read = await tx.query(
    `select from gitops_state
      where (state = 'ok' and seen_commit = applied_commit and checked_at > $1) or (state = 'never' and not $2)`,
    [operator.at, hasGit],
  );
  if (read.rowCount === 0)
    return "the head of the repository is not applied yet; start a worker and check myrctl gitops status";
  const { rows } = await tx.query<{ name: string }>(
    `select o->>'name' as name from gitops_state g join snapshots s on s.commit = g.applied_commit
         cross join jsonb_array_elements(s.objects) o left join fleets f on f.name = o->>'name'
      where o->>'kind' = 'Fleet'
        and (f.seen_commit is distinct from s.commit or (f.planned_key is distinct from f.change_key and f.held is null))
      order by 1`,
  );
  if (rows.length === 0) return undefined;
  const names = rows.map(({ name }) => name).join(", ");
  const rollbacks = await tx.query<Name>(
    "select fleet, n from rollouts where finished_at is null and ending = 'rollback' order by fleet, n",
  );
  const resumes = rollbacks.rows.map((it) => `myrctl resume ${nameOf(it)}`);
  const advice =
    rollbacks.rowCount === 0
      ? "abort the older rollout that blocks it"
      : `let the rollback of ${rollbacks.rows.map(nameOf).join(", ")} finish first: if it is paused, run ${resumes.join(" and ")}`;
  return `the newest change of ${names} is not planned yet; wait a moment, or ${advice}`;
}
