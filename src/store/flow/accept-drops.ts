/** How an intended drop gets into a rollout's frozen policy: `resume` accepts it, or `retry` reads it from Git. */
import { findObject } from "../../domain/gitops/snapshot.ts";
import { freezeFlowPolicy, type Allowance, type FlowPolicy } from "../../domain/rollout/flow/flow-policy.ts";
import type { Db } from "../database.ts";
import { readSnapshot } from "../gitops/gitops.ts";
import { jsonb } from "../jsonb.ts";
import { ITS_ATTEMPT } from "../rollout/counts.ts";
import type { RolloutRow } from "../rollout/rollouts.ts";

/** `hosts` were reverted for these drops. */
export type Drops = { allowances: Allowance[]; hosts: string[] };

/** What `resume` would accept now. A person's pause alone needs no reason to resume, so it accepts nothing. */
export async function readDrops(db: Db, { fleet, n, policy, holds, ending }: RolloutRow): Promise<Drops> {
  const isStopped = holds.threshold !== undefined || holds.no_evidence !== undefined;
  if (policy.dataFlow === undefined || ending !== null || !isStopped) return { allowances: [], hosts: [] };
  const { rows } = await db.query<{ host: string; allowances: Allowance[] }>(
    // A host whose revert still runs cannot be retried yet.
    `select c.host, c.status->'allowances' as allowances from flow_checks c join targets t using (fleet, n, host) ${ITS_ATTEMPT}
      where c.fleet = $1 and c.n = $2 and c.state = 'regressed' and c.status->'allowances' <> '[]'
        and a.finished_at is not null`,
    [fleet, n],
  );
  return { allowances: largest(rows.flatMap((row) => row.allowances)), hosts: rows.map(({ host }) => host) };
}

const largest = (allowances: readonly Allowance[]): Allowance[] => [
  ...new Map(allowances.toSorted((a, b) => a.drop - b.drop).map((it) => [`${it.of} ${it.signal ?? ""}`, it])).values(),
];

/** Allows the drops for the rest of the rollout. Returns the hosts that were reverted for them. */
export async function acceptDrops(tx: Db, row: RolloutRow): Promise<string[]> {
  const { allowances, hosts } = await readDrops(tx, row);
  if (row.policy.dataFlow === undefined || hosts.length === 0) return hosts;
  // The next plan would overwrite a catch-up's policy.
  if (row.kind === "catch_up")
    await tx.query("update rollouts set accepted_drops = accepted_drops || $2::jsonb where fleet = $1 and n = 0", [
      row.fleet,
      jsonb(allowances),
    ]);
  else await setFlowPolicy(tx, row, row.policy.dataFlow, allowances);
  return hosts;
}

/** A rollout that has ended cannot be resumed, so a drop that was declared in Git since counts for its retry. */
export async function refreshFlowPolicy(tx: Db, row: RolloutRow): Promise<void> {
  if (row.policy.dataFlow === undefined) return;
  const snapshot = await readSnapshot(tx);
  const spec = snapshot && findObject(snapshot, "RolloutPolicy", row.policy.name)?.spec.dataFlow;
  if (spec !== undefined) await setFlowPolicy(tx, row, freezeFlowPolicy(spec), row.policy.dataFlow.allowances);
}

async function setFlowPolicy(
  tx: Db,
  { fleet, n }: RolloutRow,
  policy: FlowPolicy,
  more: readonly Allowance[],
): Promise<void> {
  await tx.query("update rollouts set policy = jsonb_set(policy, '{dataFlow}', $3) where fleet = $1 and n = $2", [
    fleet,
    n,
    jsonb({ ...policy, allowances: largest([...policy.allowances, ...more]) }),
  ]);
}
