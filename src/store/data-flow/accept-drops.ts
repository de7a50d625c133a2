/** How an intended drop gets into a rollout's frozen policy: Git declares it, or `resume` accepts it. */
import { pendingRemovals } from "../../domain/data-flow/gate/carriers.ts";
import type { FlowState } from "../../domain/data-flow/gate/flow-check.ts";
import {
  declaredAllowances,
  freezeFlowPolicy,
  largest,
  type Allowance,
  type FlowPolicy,
} from "../../domain/data-flow/gate/flow-policy.ts";
import { declaredForecasts, hasForecast, withCanary } from "../../domain/data-flow/gate/forecasts.ts";
import { strandAllowances } from "../../domain/data-flow/gate/stranded-queues.ts";
import { asksToConfirm, isForLoss } from "../../domain/rollout/holds.ts";
import type { Db } from "../database.ts";
import { readCommit } from "../gitops/gitops.ts";
import { readCurrentSpec } from "../gitops/kept-policies.ts";
import { gateOf } from "../../domain/gitops/kinds/data-flow.ts";
import { jsonb } from "../jsonb.ts";
import { ITS_ATTEMPT } from "../rollout/counts.ts";
import type { RolloutRow } from "../rollout/rollouts.ts";
import { endpointAllowances } from "../../domain/flow-graph/closed-endpoints.ts";
import { readClosedEndpoints } from "./closed-endpoints.ts";
import { recheckAccepted } from "./flow-checks.ts";
import { readStreams } from "./flow-streams.ts";
import { readForecastCounts, readUsedDeclarations, withConfiguration } from "./forecasts.ts";
import { readOpenHosts } from "./stranded-queues.ts";
import { acceptLossesOf, IS_UNANSWERED, readOpenLosses } from "./flow-losses.ts";
import { carriedOver } from "../../domain/data-flow/gate/accepted.ts";
import { readLosingHosts } from "./flow-services.ts";
import { firstNumberOf } from "../rollout/rollout-name.ts";

/** `hosts`: the hosts that were reverted because of these drops. */
export type Drops = { allowances: Allowance[]; hosts: string[] };

/** The drops that `resume` would accept now. Resuming from a manual pause alone needs no reason, so it accepts none. */
export async function readDrops(db: Db, row: RolloutRow): Promise<Drops> {
  const { fleet, n, policy, holds, ending } = row;
  const [isStopped, isHeld] = [(holds.threshold ?? holds.no_evidence) !== undefined, holds.data_flow !== undefined];
  if (ending !== null || !(isStopped || isHeld)) return { allowances: [], hosts: [] };
  // Overriding the hold for an outage must not also give up the queues that the outage has filled.
  const isRemoval = asksToConfirm(holds.data_flow?.flow);
  const queues = isRemoval ? strandAllowances(await readOpenHosts(db, row)) : [];
  if (policy.dataFlow === undefined) return { allowances: queues, hosts: [] };
  const { rows } = await db.query<{ host: string; state: FlowState; allowances: Allowance[] }>(
    // A host whose revert still runs cannot be retried yet.
    `select c.host, c.state, c.status->'allowances' as allowances from flow_checks c join targets t using (fleet, n, host) ${ITS_ATTEMPT}
      where c.fleet = $1 and c.n = $2 and (${IS_UNANSWERED} and a.finished_at is not null or c.status->'allowances' <> '[]'
        and ($3 and c.state = 'regressed' and a.finished_at is not null or $4 and c.state = 'unconfirmed' and c.due_at is not null))`,
    [fleet, n, isStopped || isForLoss(holds.data_flow?.flow), isHeld],
  );
  const removals = isHeld ? pendingRemovals(await readStreams(db, row), policy.dataFlow) : [];
  const closed = holds.data_flow?.flow === "closed_endpoint" ? await readClosedEndpoints(db, row) : [];
  const losses = holds.data_flow?.flow === "loss" ? await readOpenLosses(db, row, "all") : [];
  const measured = [...rows, ...losses, ...(await readLosingHosts(db, row))].flatMap((it) => it.allowances ?? []);
  return {
    allowances: largest([...queues, ...removals, ...endpointAllowances(closed), ...measured]),
    hosts: rows.flatMap(({ host, state }) => (state === "regressed" ? host : [])),
  };
}

/**
 * Allows the drops and the growth for the rest of the rollout. Hosts that were unconfirmed because of them are checked
 * again.
 */
export async function acceptDrops(tx: Db, row: RolloutRow, by: string, now: Date): Promise<Drops> {
  const { hosts, allowances } = await readDrops(tx, row);
  const drops = { hosts, allowances: allowances.map((it) => ({ ...it, by })) };
  if (hosts.length > 0) await acceptLossesOf(tx, row, hosts);
  if (drops.allowances.length === 0) return drops;
  // The next plan would overwrite a catch-up's policy.
  if (row.kind === "catch_up" || row.policy.dataFlow === undefined)
    await tx.query("update rollouts set accepted_drops = accepted_drops || $3::jsonb where fleet = $1 and n = $2", [
      row.fleet,
      row.n,
      jsonb(drops.allowances),
    ]);
  else await setFlowPolicy(tx, row, row.policy.dataFlow, drops.allowances);
  if (row.holds.data_flow !== undefined) await recheckAccepted(tx, row, drops.allowances, now);
  return drops;
}

/** Turns the policy's unused declarations into allowances and forecasts. */
export async function applyDeclarations(tx: Db, row: RolloutRow, policy = row.policy.dataFlow): Promise<void> {
  if (policy === undefined) return;
  const carried = carriedOver(await readSupersededAllowances(tx, row));
  if (policy === row.policy.dataFlow && policy.declared === undefined && carried.length === 0) return;
  const used = await readUsedDeclarations(tx, row.fleet, row.n);
  // A catch-up takes the allowances of the rollouts that each host has missed.
  const declared = row.kind === "catch_up" ? [] : declaredAllowances(policy, row.fleet, used);
  const forecasts = row.kind === "catch_up" ? [] : declaredForecasts(policy, row.fleet, used);
  const counts = forecasts.length === 0 ? [] : await readForecastCounts(tx, row);
  const own = forecasts.length === 0 ? policy : { ...policy, forecasts: forecasts.map((it) => withCanary(it, counts)) };
  await setFlowPolicy(tx, row, own, [...(row.policy.dataFlow?.allowances ?? []), ...declared, ...carried]);
}

/** The allowances of the superseded rollouts that come directly before this one. */
async function readSupersededAllowances(db: Db, { fleet, n }: RolloutRow): Promise<Allowance[]> {
  const { rows } = await db.query<{ allowances: Allowance[] | null }>(
    `select policy->'dataFlow'->'allowances' as allowances from rollouts where fleet = $1 and n < $2 and n >= ${firstNumberOf("$1")}
        and n > (select coalesce(max(n), 0) from rollouts where fleet = $1 and n < $2 and ending is distinct from 'supersede')`,
    [fleet, n],
  );
  return rows.flatMap((it) => it.allowances ?? []);
}

/**
 * A rollout that has ended cannot be resumed, so its retry picks up the drops that were declared in Git in the
 * meantime.
 */
export async function refreshFlowPolicy(tx: Db, row: RolloutRow): Promise<void> {
  if (row.policy.dataFlow === undefined) return;
  const found = await readCurrentSpec(tx, row.fleet, row.policy.name);
  const spec = found && gateOf(found);
  if (spec === undefined) return;
  const policy = freezeFlowPolicy(spec);
  // A forecast must be for the rollout's own commit, whatever Git has now.
  const objects = hasForecast(policy, row.fleet) ? await readCommit(tx, row.commit) : undefined;
  await applyDeclarations(tx, row, withConfiguration(policy, objects ?? [], row.fleet));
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
