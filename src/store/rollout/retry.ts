/** What `retry` writes: it reopens a finished rollout, and gives hosts that did not succeed a new attempt. */
import type { AttemptFields } from "../../domain/rollout/attempt/transition.ts";
import { isFinalState } from "../../domain/rollout/phases.ts";
import { addAttempts, changeAttempts, type AttemptKey } from "../attempts/write-attempts.ts";
import type { Db } from "../database.ts";
import { restartChecks } from "../data-flow/flow-checks.ts";
import { checkPromotionAgain } from "../promotion/promotions.ts";
import { restoreBaseline } from "../rollback/begin-rollback.ts";
import { readUndone } from "../rollback/rollback-scope.ts";
import { readEvidence } from "./evidence.ts";
import { IS_CHANGED, MAY_RETRY, readWaves, type RolloutRow } from "./rollouts.ts";
import { assignWave } from "./targets.ts";
import { applyEvent } from "./write-lifecycle.ts";
import { readRevokedHold } from "../artifact/revoked-holds.ts";

/** A finished rollout runs again, as the next run of the same workflow ID. Approvals from before a stop no longer count. */
export async function reopen(tx: Db, row: RolloutRow, now: Date): Promise<void> {
  const { fleet, n } = row;
  await applyEvent(tx, row, { is: "reopened", holds: await readRevokedHold(tx, row) }, now);
  await tx.query("update rollouts set attrition = null where fleet = $1 and n = $2", [fleet, n]);
  await tx.query(
    "update waves set asked_at = null, bake_until = null, grace_since = null, recount_at = null, evidence_waived = false, waived_gates = '{}' where fleet = $1 and n = $2",
    [fleet, n],
  );
  await checkPromotionAgain(tx, row, now);
  if (row.policy.dataFlow !== undefined) await restartChecks(tx, row, now);
  await tx.query("update fleets set held = null where name = $1 and (held->>'n')::int = $2", [fleet, n]);
  if (row.kind === "change" && row.state === "succeeded")
    await restoreBaseline(tx, fleet, (await readUndone(tx, row)).baseline, now);
}

/** In a running rollout, retried hosts join the current wave. A finished rollout repeats their own waves. */
export async function retryTargets(tx: Db, row: RolloutRow, now: Date, only?: readonly string[]): Promise<void> {
  const ended = isFinalState(row.state);
  const wave = ended ? null : await currentWave(tx, row);
  const { rows } = await tx.query<AttemptKey & Pick<AttemptFields, "wave" | "notBeforeMs" | "intent">>(
    `update targets t set attempt = t.attempt + 1, wave = coalesce($3, t.wave), was_changed = t.n > 0 and ${IS_CHANGED}
         from attempts a
        where t.fleet = $1 and t.n = $2 and a.fleet = t.fleet and a.n = t.n and a.host = t.host and a.attempt = t.attempt
          and a.finished_at is not null and not (a.direction = 'forward' and a.phase = 'succeeded') and ${MAY_RETRY}
          and ($4::uuid[] is null or t.host = any($4))
        returning t.fleet, t.n, t.host, t.attempt, t.wave, (extract(epoch from a.not_before) * 1000)::float8 as "notBeforeMs", a.intent`,
    [row.fleet, row.n, wave, only ?? null],
  );
  await addAttempts(tx, rows, now);
  // If a threshold holds the rollout after its last wave, that wave runs again.
  if (!ended)
    return void (await tx.query(
      `update waves w set state = 'pending', finished_at = null where w.fleet = $1 and w.n = $2 and w.k = $3 and w.n > 0
          and w.state in ('ended', 'skipped', 'cancelled') and exists (select from attempts a
            where a.fleet = w.fleet and a.n = w.n and a.wave = w.k and a.finished_at is null)`,
      [row.fleet, row.n, wave],
    ));
  await tx.query(
    `update waves w set state = case when $2 = 0 then 'running' else 'pending' end, finished_at = null where w.fleet = $1 and w.n = $2
        and (w.state in ('cancelled', 'skipped', 'waiting_approval', 'running', 'baking') or exists (select from attempts a
          where a.fleet = w.fleet and a.n = w.n and a.wave = w.k and a.finished_at is null))`,
    [row.fleet, row.n],
  );
  if (row.ending === "rollback") await refillWaves(tx, row);
}

/**
 * If a wave's host has left the fleet, unassigns all pending hosts so that the waves are filled again. Otherwise the
 * retry could start without a canary.
 */
async function refillWaves(tx: Db, { fleet, n }: RolloutRow): Promise<void> {
  const { rows } = await tx.query<{ host: string }>(
    `select host from attempts where fleet = $1 and n = $2 and phase = 'pending' and finished_at is null
        and exists (select host from targets where fleet = $1 and n = $2 and wave is not null except select host from wanted where fleet = $1)`,
    [fleet, n],
  );
  if (rows.length === 0) return;
  await assignWave(
    tx,
    fleet,
    n,
    null,
    rows.map(({ host }) => host),
  );
  await tx.query("update waves set state = 'pending', finished_at = null where fleet = $1 and n = $2", [fleet, n]);
}

/**
 * Cancels just-retried catch-up attempts if Git's state is not the last known good state, or differs from their goal. Only
 * the planner then knows what each host should get, and it plans cancelled hosts again.
 */
export async function replanRetries(tx: Db, { fleet }: RolloutRow, now: Date): Promise<void> {
  const { rows } = await tx.query<{ host: string }>(
    `select host from attempts a where fleet = $1 and n = 0 and phase = 'pending' and since = $2
        and (exists (select from targets t join wanted w using (host)
            where (t.fleet, t.n, t.host) = (a.fleet, a.n, a.host) and (t.to_version <> w.version or t.to_config_hash <> w.config_hash))
          or exists (select from fleets where name = $1 and (held is not null or change_key <> planned_key))
          or exists (select from rollouts where fleet = $1 and n > 0 and next_fleet_n is null and finished_at is null))`,
    [fleet, now],
  );
  await changeAttempts(
    tx,
    { fleet, n: 0 },
    rows.map(({ host }) => host),
    { is: "cancelled", code: "superseded" },
    now,
  );
}

/**
 * The index of the running wave, or else of the next one. A wave that ended because all hosts had failed runs again.
 */
async function currentWave(tx: Db, row: RolloutRow): Promise<number | null> {
  const waves = await readWaves(tx, row.fleet, row.n);
  const running = waves.find(({ state }) => state === "running" || state === "baking");
  const next = waves.find(({ state }) => state === "waiting_approval" || state === "pending");
  const ended =
    running === undefined && next?.state === "pending" ? waves.findLast(({ state }) => state === "ended") : undefined;
  if (ended !== undefined && (await readEvidence(tx, row, ended.k)).isLost) return ended.k;
  return (running ?? next ?? waves.at(-1))?.k ?? null;
}
