/** What a plan writes besides new rollouts: joining hosts, catch-up targets, superseded rollouts and its decision. */
import { PLAN_AGAIN } from "../../domain/rollout/attempt/transition.ts";
import type { Holds } from "../../domain/rollout/holds.ts";
import type { PlanTarget } from "../../domain/rollout/plan/plan.ts";
import { addAttempts, changeAttempts, type AttemptKey } from "../attempts/write-attempts.ts";
import type { AuditEntry } from "../auth/audit.ts";
import type { Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";
import { insertTargets, type NewRollout } from "./plan-create.ts";
import { readCatchUpHolds } from "../restore.ts";
import { dropLostTargets } from "../rollout/departed-targets.ts";
import { changeRollout } from "../rollout/rollout-state.ts";
import {
  readRollout,
  readWaves,
  type Baseline,
  type FleetRow,
  type BlockedChange,
  type WaveRow,
} from "../rollout/rollouts.ts";
import type { RolloutName } from "../rollout/rollout-name.ts";
import { tellStatistics } from "../statistics.ts";
import { applyEvent } from "../rollout/write-lifecycle.ts";
import { readRevokedHold } from "../artifact/revoked-holds.ts";

/**
 * Adds hosts that joined after planning to the end of the last wave. They do not count toward wave sizes. Like the
 * other targets, they wait for a bake that the rollout inherited. If no planned host is left, they count as planned, so
 * that there is a canary. A last wave whose only remaining work is joined hosts accepts no more, or it might never end.
 * Catch-up updates the rest.
 */
export async function joinRollout(
  tx: Db,
  fleet: string,
  n: number,
  targets: readonly PlanTarget[],
  now: Date,
): Promise<void> {
  if (targets.length === 0) return;
  const { rows } = await tx.query<{
    last: number;
    next: number;
    running: boolean;
    hasPlanned: boolean;
    bakeUntil: Date | null;
  }>(
    `select (select max(k) from waves where fleet = $1 and n = $2) as last,
        (select coalesce(max(ord) + 1, 0) from targets where fleet = $1 and n = $2) as next,
        (select max(bake_until) from targets where fleet = $1 and n = $2) as "bakeUntil",
        exists (select from attempt_counts where fleet = $1 and n = $2 and not target_joined and phase <> 'cancelled') as "hasPlanned",
        exists (select from waves where fleet = $1 and n = $2 and state in ('running', 'baking')
          and k = (select max(k) from waves where fleet = $1 and n = $2)) as running`,
    [fleet, n],
  );
  const at = rows[0];
  if (at === undefined || (at.running && (await isBusyWithJoiners(tx, fleet, n)))) return;
  const wave = at.running ? at.last : null;
  const bake = at.bakeUntil !== null && at.bakeUntil > now ? { bakeUntil: at.bakeUntil.toISOString() } : {};
  const all = targets.map((target, i) => ({ ...target, ...bake, fleet, n, ord: at.next + i }));
  await changeRollout(tx, { fleet, n }, now, async (row) => {
    await insertTargets(tx, all, { joined: at.hasPlanned, wave, now });
    if (row.isEphemeral) await dropLostTargets(tx, row);
  });
}

async function isBusyWithJoiners(db: Db, fleet: string, n: number): Promise<boolean> {
  const hasWork = (condition: string): string => `exists (select from attempts a
    where fleet = $1 and n = $2 and finished_at is null and wave = (select max(k) from waves where fleet = $1 and n = $2) and ${condition}
      and (phase <> 'pending' or (select connected from agents where uid = a.host)))`;
  const { rowCount } = await db.query(
    `select where not ${hasWork("not target_joined")} and ${hasWork("target_joined")}`,
    [fleet, n],
  );
  return rowCount === 1;
}

/** Cancels the pending catch-up attempts of these hosts. */
export async function dropWaiting(tx: Db, fleet: string, hosts: readonly string[], now: Date): Promise<void> {
  if (hosts.length === 0) return;
  await changeRollout(tx, { fleet, n: 0 }, now, () => changeAttempts(tx, { fleet, n: 0 }, hosts, PLAN_AGAIN, now));
}

/**
 * Updates open catch-ups to the policy that is in Git now. Other rollouts keep the policy that they were planned with.
 */
export async function followPolicies(
  tx: Db,
  policies: readonly { fleet: string; policy: NewRollout["policy"] }[],
  now: Date,
): Promise<void> {
  const { rows } = await tx.query<{ fleet: string }>(
    `update rollouts r set policy = p.policy from jsonb_to_recordset($1) as p(fleet text, policy jsonb)
      where r.fleet = p.fleet and r.n = 0 and r.finished_at is null and r.policy is distinct from p.policy returning r.fleet`,
    [jsonb(policies)],
  );
  for (const { fleet } of rows) await changeRollout(tx, { fleet, n: 0 }, now);
}

export type CatchUpPlan = Omit<NewRollout, "n" | "wantedKey" | "leftOut" | "chosen">;

/**
 * Appends these hosts to the fleet's catch-up, each with a new attempt, first come first served. Hosts with an open
 * attempt there are unchanged.
 */
export async function planCatchUp(tx: Db, it: CatchUpPlan, now: Date): Promise<void> {
  const standing = await readRollout(tx, it.fleet, 0, "update");
  // A user has aborted the catch-up. Let it finish; the next plan sees the result.
  if (standing !== undefined && standing.ending !== null && standing.finishedAt === null) return;
  // A catch-up that existed during a restore was paused then, and may have been resumed since.
  const first = standing === undefined ? await readCatchUpHolds(tx, it.fleet, now) : {};
  const holds: Holds = { ...(await readRevokedHold(tx, it)), ...first, ...it.holds };
  await tx.query(
    `insert into rollouts (fleet, n, kind, wanted_key, commit, distribution, version, policy, size, created_at, state, prepared_at, holds)
     values ($1, 0, 'catch_up', 'catch-up', $2, $3, $4, $5, $6, $7, 'running', $7, $8)
     on conflict (fleet, n) do update set commit = excluded.commit, distribution = excluded.distribution,
       version = excluded.version, policy = excluded.policy, size = excluded.size`,
    [it.fleet, it.commit, it.distribution, it.version, jsonb(it.policy), it.targets.length, now, jsonb(holds)],
  );
  if (standing !== undefined) await applyEvent(tx, standing, { is: "catch_up_planned", holds }, now);
  await tx.query(
    `insert into waves (fleet, n, k, name, state, started_at, size) values ($1, 0, 0, 'catch-up', 'running', $2, $3)
     on conflict (fleet, n, k) do update set state = 'running', started_at = excluded.started_at, finished_at = null,
       size = excluded.size`,
    [it.fleet, now, it.targets.length],
  );
  const { rows } = await tx.query<AttemptKey & { wave: number }>(
    `with wanted as (
       select * from jsonb_to_recordset($2) as t(host uuid, "hostName" text, ord int, "fromVersion" text, "fromConfig" text,
           "toVersion" text, "toConfig" text, "wayBack" text, "unhealthyBefore" text[], intent text)
        where not exists (select from attempts a where a.fleet = $1 and a.n = 0 and a.host = t.host and a.finished_at is null))
       insert into targets (fleet, n, host, host_name, ord, wave, from_version, from_config_hash, to_version, to_config_hash,
         way_back, unhealthy_before, first_config)
       select $1, 0, w.host, w."hostName", w.ord + (select coalesce(max(ord) + 1, 0) from targets where fleet = $1 and n = 0), 0, w."fromVersion", decode(w."fromConfig", 'hex'), w."toVersion",
         decode(w."toConfig", 'hex'), w."wayBack", w."unhealthyBefore", coalesce(w.intent <> 'rollback', false) from wanted w
       on conflict (fleet, n, host) do update set attempt = targets.attempt + 1, host_name = excluded.host_name,
         ord = excluded.ord, from_version = excluded.from_version, from_config_hash = excluded.from_config_hash,
         to_version = excluded.to_version, to_config_hash = excluded.to_config_hash, way_back = excluded.way_back,
         unhealthy_before = excluded.unhealthy_before, first_config = excluded.first_config,
         ran_version = null, ran_config_hash = null
       returning fleet, n, host, attempt, wave`,
    [it.fleet, jsonb(it.targets.map((target, ord) => ({ ...target, ord })))],
  );
  const intents = new Map(it.targets.map(({ host, intent }) => [host, intent]));
  await addAttempts(
    tx,
    rows.map((row) => ({ ...row, intent: intents.get(row.host) ?? null })),
    now,
  );
  await tellStatistics(tx, it.targets.length);
  await changeRollout(tx, { fleet: it.fleet, n: 0 }, now);
}

const isInGrace = ({ state, graceSince }: WaveRow): boolean =>
  graceSince !== null && (state === "running" || state === "baking");

/**
 * Stops new offers. The next change is planned once the attempts in flight have finished. Returns the audit entries.
 */
export async function supersedeRollout(
  tx: Db,
  fleet: string,
  n: number,
  because: string,
  now: Date,
): Promise<AuditEntry[]> {
  const entry = { at: now.toISOString(), by: "system", reason: because };
  if (!(await applyEvent(tx, { fleet, n }, { is: "stopped", ending: "supersede", entry }, now))) return [];
  await changeRollout(tx, { fleet, n }, now, async (row) => {
    // Otherwise each further commit would try the same change on one more host.
    const waiting = (await readWaves(tx, fleet, n)).find(isInGrace);
    if (waiting === undefined) return;
    const reason = `wave ${waiting.name} had no updated host that was healthy and connected`;
    await applyEvent(
      tx,
      row,
      { is: "held", entry: { ...entry, kind: "no_evidence", reason }, keepsEarlier: true },
      now,
    );
  });
  const object = `rollout/${fleet}/${n}`;
  return [{ principal: "system", action: "rollout.supersede", object, outcome: "accepted", detail: { because } }];
}

export type FleetDecision = Pick<FleetRow, "receivedStops" | "formerNames"> & {
  fleet: string;
  commit: string;
  /** The version choice that was compared. */
  choice: string | null;
  changeKey: string;
  isPlanned: boolean;
  isNew: boolean;
  /** Set if the planner blocks the change itself, rather than because a rollout failed. */
  hold: BlockedChange | null;
  baseline: Baseline | null;
  predecessors: readonly RolloutName[];
  /** After a rename, this is the key of the fleet's predecessor. */
  plannedKey: string | null;
  catchUpAbortedKey: string | null;
};

/**
 * Stores the planner's decision for each fleet. A fleet is unblocked when its change is new, or is planned after all.
 */
export async function writeFleetStates(tx: Db, decisions: readonly FleetDecision[]): Promise<void> {
  if (decisions.length === 0) return;
  await tx.query(
    `update fleets f set seen_commit = d.commit, seen_choice = d.choice, change_key = d."changeKey",
        planned_key = case when d."isPlanned" then d."changeKey" else d."plannedKey" end,
        baseline = d.baseline, predecessors = d.predecessors, catch_up_aborted_key = d."catchUpAbortedKey",
        received_stops = d."receivedStops", former_names = d."formerNames",
        held = case when d.hold is not null then d.hold when d."isNew" or d."isPlanned" then null else f.held end
       from jsonb_to_recordset($1) as d(fleet text, commit text, choice bigint, "changeKey" text, "isPlanned" boolean,
         "isNew" boolean, hold jsonb, baseline jsonb, predecessors jsonb, "plannedKey" text, "catchUpAbortedKey" text,
         "receivedStops" jsonb, "formerNames" jsonb)
      where f.name = d.fleet`,
    [jsonb(decisions)],
  );
}
