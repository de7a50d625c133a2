/**
 * Creates rollouts for many fleets, with their waves, targets and skipped hosts. It uses one statement for each kind of
 * row.
 */
import { CHANNELS } from "../../domain/channels.ts";
import type { AttemptFields } from "../../domain/rollout/attempt/transition.ts";
import { isResumable } from "../../domain/rollout/blockers.ts";
import { deriveState, type Derived } from "../../domain/rollout/derive-state.ts";
import type { Holds } from "../../domain/rollout/holds.ts";
import type { LeftOut, PlanTarget } from "../../domain/rollout/plan/plan.ts";
import type { FrozenPolicy } from "../../domain/rollout/policy.ts";
import type { Stop } from "../../domain/rollout/plan/stops.ts";
import { windowsAt } from "../../domain/rollout/window/windows.ts";
import { addAttempts, type AttemptKey } from "../attempts/write-attempts.ts";
import type { AuditEntry } from "../auth/audit.ts";
import type { Db } from "../database.ts";
import { appendEvents } from "../events.ts";
import { jsonb } from "../jsonb.ts";
import { notePaused } from "../notify/notify-rollout.ts";
import { readRestoreHolds, readSuspectHolds } from "../restore.ts";
import { tellStatistics } from "../statistics.ts";
import { readRevokedHolds } from "../artifact/revoked-holds.ts";

export type NewRollout = {
  fleet: string;
  n: number;
  wantedKey: string;
  commit: string;
  distribution: string | null;
  version: string | null;
  policy: FrozenPolicy;
  /** The version choice that caused the rollout. Null if a commit caused it. */
  chosen: { by: string; reason: string; at: string } | null;
  targets: readonly PlanTarget[];
  /** Hosts that cannot get the change. The rollout lists them as cancelled. */
  leftOut: readonly LeftOut[];
  hasLostTargets?: boolean;
  isRevert?: boolean;
  /** Inherited from earlier stops. */
  holds?: Holds;
  stops?: readonly Stop[];
};

/**
 * Creates and numbers rollouts. The caller must have locked their fleets. A rollout starts with a hold if its release
 * is revoked or a restore is in progress. Returns the audit entries.
 */
export async function createRollouts(tx: Db, rollouts: readonly NewRollout[], now: Date): Promise<AuditEntry[]> {
  if (rollouts.length === 0) return [];
  const held = await readRevokedHolds(tx, rollouts);
  const restoring = await readRestoreHolds(tx);
  const suspect = await readSuspectHolds(tx, now);
  const begun = rollouts.map((it) => {
    const holds = {
      ...suspect.get(it.fleet),
      ...restoring,
      ...it.holds,
      ...held.get(`${it.distribution} ${it.version}`),
    };
    return { ...it, holds, isInheriting: isResumable(it.holds ?? {}), derived: beginState(it, holds, now) };
  });
  await insertRollouts(tx, begun, now);
  await insertWaves(tx, rollouts);
  const all = rollouts.flatMap(({ fleet, n, targets }) => targets.map((target, ord) => ({ ...target, fleet, n, ord })));
  await insertTargets(tx, all, { joined: false, wave: null, now });
  await insertLeftOut(tx, rollouts, now);
  await tx.query(
    "update fleets set next_n = next_n + 1, predecessors = '[]', received_stops = '[]' where name = any($1)",
    [rollouts.map(({ fleet }) => fleet)],
  );
  await announceAll(tx, begun);
  for (const it of begun) if (it.isInheriting) await notePaused(tx, it, it.derived.reason, now);
  return rollouts.map(toAudit);
}

function beginState({ policy }: NewRollout, holds: Holds, now: Date): Derived {
  const at = windowsAt(policy.windows, now.getTime());
  return deriveState({
    kind: "change",
    state: "preparing",
    reason: "",
    holds,
    ending: null,
    prepared: false,
    approvals: {},
    waves: policy.waves.map(({ name, approval }, k) => ({
      k,
      name,
      approval,
      state: "pending",
      askedMs: null,
      bakeUntilMs: null,
    })),
    approvalTimeoutMs: policy.approvalTimeoutMs,
    ...(at.open ? {} : { closedUntilMs: at.opensMs }),
  });
}

type Begun = NewRollout & { holds: Holds; derived: Derived };

async function insertRollouts(tx: Db, begun: readonly Begun[], now: Date): Promise<void> {
  const rows = begun.map(({ targets, leftOut: _named, derived, chosen, ...it }) => ({
    ...it,
    chosenBy: chosen?.by ?? null,
    chosenReason: chosen?.reason ?? null,
    chosenAt: chosen?.at ?? null,
    size: targets.length,
    state: derived.state,
    reason: derived.reason,
    nextWhat: derived.next?.what ?? null,
    nextAt: timeOf(derived.next?.atMs ?? null),
  }));
  await tx.query(
    `insert into rollouts (fleet, n, kind, wanted_key, commit, distribution, version, policy, size, created_at, holds, state,
       reason, next_what, next_at, chosen_by, chosen_reason, chosen_at, is_revert, earlier_stops, baseline, has_lost_targets)
     select r.fleet, r.n, 'change', r."wantedKey", r.commit, r.distribution, r.version, r.policy, r.size, $2, r.holds, r.state,
         r.reason, r."nextWhat", r."nextAt", r."chosenBy", r."chosenReason", r."chosenAt",
         coalesce(r."isRevert", false), coalesce(r.stops, '[]'), (select baseline from fleets where name = r.fleet),
         coalesce(r."hasLostTargets", false)
       from jsonb_to_recordset($1) as r(fleet text, n int, "wantedKey" text, commit text, distribution text, version text,
         policy jsonb, size int, holds jsonb, state text, reason text, "nextWhat" text, "nextAt" timestamptz, "chosenBy" text,
         "chosenReason" text, "chosenAt" timestamptz, "isRevert" boolean, stops jsonb, "hasLostTargets" boolean)`,
    [jsonb(rows), now],
  );
}

const timeOf = (ms: number | null): string | null => (ms === null ? null : new Date(ms).toISOString());

async function insertWaves(tx: Db, rollouts: readonly NewRollout[]): Promise<void> {
  const rows = rollouts.flatMap(({ fleet, n, policy }) =>
    policy.waves.map((wave, k) => ({ ...wave, fleet, n, k, selects: wave.selector !== null })),
  );
  await tx.query(
    `insert into waves (fleet, n, k, name, up_to, selects, approval, bake_ms)
     select w.fleet, w.n, w.k, w.name, w."upTo", w.selects, w.approval, w."bakeMs"
       from jsonb_to_recordset($1) as w(fleet text, n int, k int, name text, "upTo" jsonb, selects boolean, approval text,
         "bakeMs" bigint)`,
    [jsonb(rows)],
  );
}

export type NewTarget = PlanTarget & { fleet: string; n: number; ord: number };

/** Inserts targets with their first attempt. Existing targets are left unchanged. */
export async function insertTargets(
  tx: Db,
  targets: readonly NewTarget[],
  at: { joined: boolean; wave: number | null; now: Date },
): Promise<void> {
  if (targets.length === 0) return;
  const { rows } = await tx.query<AttemptKey & Pick<AttemptFields, "wave" | "notBeforeMs">>(
    `insert into targets (fleet, n, host, host_name, ord, wave, from_version, from_config_hash, to_version, to_config_hash,
         way_back, unhealthy_before, matches, joined, back_version, back_config_hash, was_changed, bake_until, is_newcomer,
         step_back_version, step_back_config_hash)
       select t.fleet, t.n, t.host, t."hostName", t.ord, $3, t."fromVersion", decode(t."fromConfig", 'hex'), t."toVersion",
         decode(t."toConfig", 'hex'), t."wayBack", t."unhealthyBefore", t.matches, $2, t."backVersion",
         decode(t."backConfig", 'hex'), coalesce(t."wasChanged", false), t."bakeUntil",
         coalesce(t."isNewcomer", false), t."stepBackTo"->>'version', decode(t."stepBackTo"->>'config', 'hex')
         from jsonb_to_recordset($1) as t(fleet text, n int, host uuid, "hostName" text, ord int, "fromVersion" text,
           "fromConfig" text, "toVersion" text, "toConfig" text, "wayBack" text, "unhealthyBefore" text[], matches int[],
           "backVersion" text, "backConfig" text, "wasChanged" boolean, "bakeUntil" timestamptz, "isNewcomer" boolean,
           "stepBackTo" jsonb)
       on conflict do nothing returning fleet, n, host, attempt, wave, (extract(epoch from bake_until) * 1000)::float8 as "notBeforeMs"`,
    [jsonb(targets), at.joined, at.wave],
  );
  await addAttempts(tx, rows, at.now);
  await tellStatistics(tx, targets.length);
}

/** Inserts skipped hosts as cancelled targets. They do not count toward wave sizes or thresholds. */
async function insertLeftOut(tx: Db, rollouts: readonly NewRollout[], now: Date): Promise<void> {
  const rows = rollouts.flatMap(({ fleet, n, version, targets, leftOut }) =>
    leftOut.map((one, i) => ({ ...one, fleet, n, version, ord: targets.length + i })),
  );
  if (rows.length === 0) return;
  const added = await tx.query<AttemptKey & { code: string; error: string }>(
    `with x as (select * from jsonb_to_recordset($1) as x(fleet text, n int, host uuid, "hostName" text, code text,
         message text, version text, ord int)),
     t as (
       insert into targets (fleet, n, host, host_name, ord, from_version, from_config_hash, to_version)
       select x.fleet, x.n, x.host, x."hostName", x.ord, nullif(c.version, ''), c.remote_config_hash,
           case when x.code in ('downgrade_not_allowed', 'version_not_semver') then x.version end
         from x join agents c on c.uid = x.host on conflict do nothing returning fleet, n, host, attempt)
     select fleet, n, host, t.attempt, x.code, x.message as error from t join x using (fleet, n, host)`,
    [jsonb(rows)],
  );
  await addAttempts(
    tx,
    added.rows.map((row) => ({ ...row, phase: "cancelled" })),
    now,
  );
}

const toAudit = ({ fleet, n, commit, version, targets, leftOut, chosen }: NewRollout): AuditEntry => {
  const left = leftOut.length === 0 ? {} : { leftOut: leftOut.length };
  const detail = { commit, version, targets: targets.length, ...left, ...(chosen !== null && { chosenBy: chosen.by }) };
  return { principal: "system", action: "rollout.plan", object: `rollout/${fleet}/${n}`, outcome: "accepted", detail };
};

/** Announces each new rollout to listeners and the web UI. */
async function announceAll(tx: Db, begun: readonly Begun[]): Promise<void> {
  const names = begun.map(({ fleet, n }) => `${fleet}/${n}`);
  await tx.query("select pg_notify($1, name) from unnest($2::text[]) as r(name)", [CHANNELS.rollouts, names]);
  await appendEvents(
    tx,
    begun.map(({ fleet, n, derived }) => ({
      topic: `rollout:${fleet}/${n}`,
      data: { fleet, n, state: derived.state },
    })),
  );
}
