/**
 * Starts a rollback in one transaction, without Temporal. Afterwards the change is no longer sent, and every host that
 * has it either has a rollback attempt or is left for `continueRollback`.
 */
import { PLAN_AGAIN } from "../../domain/rollout/attempt/transition.ts";
import { blocker } from "../../domain/rollout/blockers.ts";
import type { Attribution } from "../../domain/rollout/holds.ts";
import type { Stop } from "../../domain/rollout/plan/stops.ts";
import { changeAttempts } from "../attempts/write-attempts.ts";
import type { Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";
import { lockFleetDelivery } from "../offer/offers-delivery.ts";
import { withdrawBeforeStop, withdrawUnsentOffers } from "../offer/withdraw-offers.ts";
import { lockFleets } from "../plan/plan-read.ts";
import { setNeedsSignal } from "../rollout/open-rollouts.ts";
import { readStops } from "../rollout/rollout-change.ts";
import { endRolloutRow, proveNewest } from "../rollout/rollout-end.ts";
import { changeRollout } from "../rollout/rollout-state.ts";
import { readRollout, splitBaseline, type Baseline, type RolloutRow } from "../rollout/rollouts.ts";
import type { RolloutName } from "../rollout/rollout-name.ts";
import { recordStopTime } from "../rollout/stop-times.ts";
import { findLaterHosts } from "./continue-rollback.ts";
import { openReturns } from "./open-returns.ts";
import { findConcernedHosts, readReturns } from "./read-returns.ts";
import { readRollbackScope } from "./rollback-scope.ts";
import { applyEvent } from "../rollout/write-lifecycle.ts";
import { stopsFor, type FleetReset, undoneBy } from "../../domain/rollout/rollback-scope.ts";
import { readRollback } from "./read-rollback.ts";

/** Locks every fleet that the rollback concerns, in the planner's order. Call it before any rollout is locked. */
export async function lockForRollback(tx: Db, name: RolloutName): Promise<void> {
  const row = await readRollout(tx, name.fleet, name.n);
  if (row === undefined) return;
  await lockFleetDelivery(tx, name.fleet);
  const { fleets, moved } = await readRollbackScope(tx, name);
  const all = [...new Set([name.fleet, ...fleets, ...Object.keys(moved)])];
  await lockFleets(tx, all);
  await tx.query(
    "select from rollouts where fleet = any($1) and (finished_at is null or created_at >= $2) order by fleet, n for update",
    [all, row.createdAt],
  );
}

export async function beginRollback(tx: Db, row: RolloutRow, entry: Attribution, now: Date): Promise<void> {
  // The subqueries for each host are estimated as expensive, and compiling them would take longer than running them.
  await tx.query("select set_config('jit', 'off', true)");
  const { scope, plan } = await readRollback(tx, row);
  const cause = undoneBy(row, entry);
  await planAgain(tx, plan.replan);
  for (const name of plan.abort) await abortNow(tx, name, cause, now);
  const undone = { is: "undone", by: `${row.fleet}/${row.n}`, entry: cause } as const;
  for (const name of plan.undo) await changeRollout(tx, name, now, () => applyEvent(tx, name, undone, now));
  const undecided = new Set(await findLaterHosts(tx, row));
  await applyEvent(tx, row, { is: "rollback_begun", entry }, now);
  await tx.query(
    "update rollouts set has_spread = $3, undecided_hosts = nullif($4::uuid[], '{}') where fleet = $1 and n = $2",
    [row.fleet, row.n, scope.hasSpread, [...undecided]],
  );
  if (scope.fleets.includes(row.fleet)) await tx.query("update fleets set held = null where name = $1", [row.fleet]);
  await changeRollout(tx, row, now);
  await withdrawBeforeStop(tx, row, "rolled back", now);
  const stops: Stop[] = [];
  for (const name of plan.stopped) stops.push(...(await readStops(tx, name, { ...entry, kind: "rollback" })));
  for (const reset of plan.resets) await resetFleet(tx, reset, scope.baseline, stopsFor(reset, stops), now);
  const hosts = (await findConcernedHosts(tx, row, scope)).filter((host) => !undecided.has(host));
  await openReturns(tx, row, await readReturns(tx, row, scope, hosts), now);
}

/**
 * Starts a rollback that was only marked in the rollout's row. An exceeded threshold only marks it, because that code
 * has not locked the fleet. Older releases also only mark it.
 */
export async function beginMarkedRollback(tx: Db, { fleet, n }: RolloutName, now: Date): Promise<void> {
  const { rowCount } = await tx.query(
    `select from rollouts where fleet = $1 and n = $2 and ending = 'rollback' and finished_at is null
        and (reopened_at >= (ended_by->>'at')::timestamptz) is not true`,
    [fleet, n],
  );
  if (rowCount === 0) return;
  await lockForRollback(tx, { fleet, n });
  await changeRollout(tx, { fleet, n }, now, async (row) => {
    if (row.ending !== "rollback" || row.endedBy === null || row.finishedAt !== null) return;
    await beginRollback(tx, row, row.endedBy, new Date(Math.max(now.getTime(), Date.parse(row.endedBy.at))));
  });
}

/**
 * Makes the planner treat Git's state as a new change for these fleets. Their newest rollouts were planned from a state
 * that is now being rolled back.
 */
const planAgain = (tx: Db, fleets: readonly string[]): Promise<unknown> =>
  tx.query(
    "update fleets set change_key = encode(sha256(change_key::bytea), 'hex'), held = null where name = any($1)",
    [fleets],
  );

async function abortNow(tx: Db, name: RolloutName, entry: Attribution, now: Date): Promise<void> {
  await changeRollout(tx, name, now, () => applyEvent(tx, name, { is: "stopped", ending: "abort", entry }, now));
  await recordStopTime(tx, name, "abort", now);
  await changeRollout(tx, name, now, (row) => withdrawBeforeStop(tx, row, "aborted", now));
  await endRolloutRow(tx, name.fleet, name.n, "aborted", null, now);
  await setNeedsSignal(tx, name, true);
}

async function resetFleet(
  tx: Db,
  { fleet, baseline, cancelsCatchUp }: FleetReset,
  before: Baseline | null,
  stops: readonly Stop[],
  now: Date,
): Promise<void> {
  if (stops.length > 0)
    await tx.query("update fleets set received_stops = received_stops || $2 where name = $1", [fleet, jsonb(stops)]);
  if (baseline !== "kept")
    await setBaseline(tx, fleet, baseline === "own" ? before : before && splitBaseline(before, fleet));
  if (cancelsCatchUp) await cancelCatchUp(tx, fleet, now);
}

async function setBaseline(tx: Db, fleet: string, baseline: Baseline | null): Promise<void> {
  await tx.query("update fleets set baseline = $2 where name = $1", [fleet, baseline && jsonb(baseline)]);
  await proveNewest(tx, fleet);
}

/**
 * Resets the fleet's last known good state to `baseline`, and cancels pending catch-up so that it does not spread the
 * newer state.
 */
export async function restoreBaseline(tx: Db, fleet: string, baseline: Baseline | null, now: Date): Promise<void> {
  await setBaseline(tx, fleet, baseline);
  await cancelCatchUp(tx, fleet, now);
}

/**
 * Cancels pending catch-up attempts and unsent first installs. The next plan adds back the hosts that still need
 * catch-up.
 */
async function cancelCatchUp(tx: Db, fleet: string, now: Date): Promise<void> {
  await changeRollout(tx, { fleet, n: 0 }, now, async (catchUp) => {
    await withdrawUnsentOffers(tx, catchUp, [blocker("abort", "rollout")], now);
    await changeAttempts(tx, catchUp, "open", PLAN_AGAIN, now);
  });
  await tx.query(
    "update offers set closed_at = $2, close_reason = 'withdrawn' where fleet = $1 and n is null and sent_at is null and closed_at is null",
    [fleet, now],
  );
}
