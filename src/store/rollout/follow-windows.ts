/**
 * A rollout keeps the policy that it was planned with, except for its maintenance windows. Windows define when hosts
 * may be disturbed, not what a change must prove. So, like freezes, they follow the applied policy, wider or narrower.
 */
import { findObject } from "../../domain/gitops/snapshot.ts";
import { appliedPolicy } from "../../domain/risks/kept-policies.ts";
import type { FrozenPolicy } from "../../domain/rollout/policy.ts";
import type { AuditEntry } from "../auth/audit.ts";
import type { Db } from "../database.ts";
import { readSnapshot } from "../gitops/gitops.ts";
import { readKeptPolicies } from "../gitops/kept-policies.ts";
import { jsonb } from "../jsonb.ts";
import { changeRollout } from "./rollout-state.ts";
import type { RolloutName } from "./rollout-name.ts";

type FleetPolicy = { fleet: string; policy: FrozenPolicy };

/** Updates the open rollouts of these fleets, which the caller has locked. Returns the audit entries. */
export async function followWindows(tx: Db, policies: readonly FleetPolicy[], now: Date): Promise<AuditEntry[]> {
  const desired = policies.map(({ fleet, policy: { windows, finishInWindow = false } }) => ({
    fleet,
    rules: { windows, finishInWindow },
  }));
  // Between waves, a workflow sleeps until the old window opens, so it needs a signal.
  const { rows } = await tx.query<RolloutName & { rules: Record<string, unknown> }>(
    `update rollouts r set policy = r.policy || p.rules, needs_signal = true
       from jsonb_to_recordset($1) as p(fleet text, rules jsonb)
      where r.fleet = p.fleet and r.n > 0 and r.finished_at is null and r.ending is null and not r.is_revert
        and p.rules <> jsonb_build_object('windows', r.policy->'windows', 'finishInWindow', coalesce(r.policy->'finishInWindow', 'false'))
      returning r.fleet, r.n, p.rules`,
    [jsonb(desired)],
  );
  for (const row of rows) await changeRollout(tx, row, now);
  return rows.map(({ fleet, n, rules }) => ({
    principal: "system",
    action: "rollout.windows_changed",
    object: `rollout/${fleet}/${n}`,
    outcome: "accepted",
    detail: rules,
  }));
}

/**
 * For a rollout that a retry has reopened: clears its `skip-window` control, and applies the windows that are in Git
 * now.
 */
export async function resetWindows(tx: Db, { fleet, n }: RolloutName, now: Date): Promise<void> {
  await tx.query("update rollouts set window_skip = null where fleet = $1 and n = $2 and window_skip is not null", [
    fleet,
    n,
  ]);
  const snapshot = await readSnapshot(tx);
  const object = snapshot && findObject(snapshot, "Fleet", fleet);
  if (n === 0 || snapshot === undefined || object === undefined) return;
  const policy = appliedPolicy(snapshot, object, await readKeptPolicies(tx, snapshot.commit));
  await followWindows(tx, [{ fleet, policy }], now);
}
