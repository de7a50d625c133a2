/** Keeps a workflow running for each open rollout, without asking Temporal about hundreds of them in every round. */
import { Context } from "@temporalio/activity";
import { isHeld } from "../../domain/rollout/holds.ts";
import { hasWorkUnderHold } from "../../domain/rollout/offer-queues.ts";
import { appendAudit } from "../../store/auth/audit.ts";
import { transaction } from "../../store/database.ts";
import {
  openRollouts,
  rolloutsNeedingSignal,
  setNeedsSignal,
  type OpenRollout,
} from "../../store/rollout/open-rollouts.ts";
import { workflowIdOf } from "../../temporal/messages.ts";
import { noteRunning } from "../rollout/deleted-workflows.ts";
import { applyLostStops } from "../rollout/lost-stops.ts";
import { fetchForWaiting } from "../rollout/prepare-artifacts.ts";
import type { RolloutDeps } from "../rollout/rollout-deps.ts";
import { isRunning as hasWorkflow, startRollout, tellChanged, wakeCatchUp } from "../start-workflows.ts";

/**
 * The minimum time between routine wake signals to a catch-up. A signal in every planner round would fill its history.
 */
const WAKE_MS = 60_000;
/**
 * With up to this many open rollouts, every round checks all of them. With more, they take turns in batches of this
 * size.
 */
const CHECKED_PER_ROUND = 20;
/** How long a check stays valid. Below the planner's longest wait, so that an idle planner rechecks in every round. */
const RECHECK_MS = 50_000;
const COUNT_WITHIN_MS = 2_000;

export type Ensured = { started: string[]; fetches: number };

/**
 * The returned function runs one round. Its `fleets` lists the only fleets that can have new targets since the last
 * one.
 */
export function createWorkflowKeeper(
  deps: RolloutDeps,
): (input?: { fleets?: string[] | undefined }) => Promise<Ensured> {
  const { pool, client, now } = deps;
  const isWoken = createWakes();
  let seenMs = new Map<string, number>();
  let fetchedMs = Number.NEGATIVE_INFINITY;
  return async ({ fleets } = {}) => {
    const atMs = now().getTime();
    const open = await openRollouts(pool, now());
    const trusted = await trustedOf(deps, open, seenMs, atMs);
    const started: string[] = [];
    for (const rollout of open) {
      const { fleet, n, kind } = rollout;
      // A catch-up on hold sleeps until it is signaled.
      const hasUnblocked = hasWorkUnderHold(rollout, rollout.waiting);
      const isRunning = trusted.has(rollout) || (await applyLostStops(deps, rollout))?.status.name === "RUNNING";
      if (kind === "catch_up" && (hasUnblocked || !isWoken(fleet, atMs))) await wakeCatchUp(client, fleet);
      else if (!isRunning && (await startRollout(client, rollout))) {
        started.push(`${fleet}/${n}`);
        if (rollout.isBegun) await auditRestart(deps, `rollout/${fleet}/${n}`);
      } else if (rollout.isOver) await tellChanged(client, rollout, "ending");
      else if (rollout.isDue) await tellChanged(client, rollout, "window");
      Context.current().heartbeat();
    }
    const isNew = (one: OpenRollout): boolean => !seenMs.has(keyOf(one)) || started.includes(`${one.fleet}/${one.n}`);
    await noteRunning(
      deps,
      open.filter((one) => one.kind === "change" && isNew(one)),
    );
    for (const ended of await rolloutsNeedingSignal(pool)) {
      await tellChanged(client, ended, "ending");
      await setNeedsSignal(pool, ended, false);
    }
    seenMs = new Map(open.map((one) => [keyOf(one), trusted.has(one) ? (seenMs.get(keyOf(one)) ?? 0) : atMs]));
    const isWhole = fleets === undefined || atMs - fetchedMs >= RECHECK_MS;
    const fetches = await fetchForWaiting(deps, isWhole ? undefined : fleets);
    if (isWhole) fetchedMs = atMs;
    return { started, fetches };
  };
}

/**
 * Whether a round would start or signal a rollout's workflow. With many open rollouts that is assumed, because only a
 * round checks them in turns.
 */
export async function needsKeeper(deps: RolloutDeps): Promise<boolean> {
  const { pool, client, now } = deps;
  const open = await openRollouts(pool, now());
  if (open.length > CHECKED_PER_ROUND || open.some(needsSignal)) return true;
  for (const rollout of open) {
    if (!(await hasWorkflow(client, workflowIdOf(rollout)))) return true;
    // A reset leaves the workflow running, and can lose a stop.
    await applyLostStops(deps, rollout);
  }
  return (await rolloutsNeedingSignal(pool)).length > 0;
}

const needsSignal = (it: OpenRollout): boolean =>
  it.isOver || it.isDue || (it.kind === "catch_up" && (!isHeld(it.holds) || hasWorkUnderHold(it, it.waiting)));

const keyOf = ({ fleet, n, run }: OpenRollout): string => `${fleet}/${n}/${run}`;

/**
 * The rollouts whose workflow is assumed to be running, because it was checked recently or Temporal's count of running
 * workflows is as expected. That count lags and can match by chance, so the least recently checked ones are checked
 * anyway.
 */
async function trustedOf(
  deps: RolloutDeps,
  open: readonly OpenRollout[],
  seenMs: ReadonlyMap<string, number>,
  atMs: number,
): Promise<Set<OpenRollout>> {
  const changes = open.filter(({ kind }) => kind === "change");
  if (changes.length <= CHECKED_PER_ROUND) return new Set();
  const ageOf = (one: OpenRollout): number => atMs - (seenMs.get(keyOf(one)) ?? 0);
  const seen = changes.filter((one) => seenMs.has(keyOf(one)) && !one.isOver && !one.isDue);
  const old = seen.filter((one) => ageOf(one) >= RECHECK_MS).toSorted((a, b) => ageOf(b) - ageOf(a));
  const isCounted = old.length > CHECKED_PER_ROUND && (await countRunning(deps)) === changes.length;
  const checked = new Set(isCounted ? old.slice(0, CHECKED_PER_ROUND) : old);
  return new Set(seen.filter((one) => !checked.has(one)));
}

/** Undefined when Temporal cannot count, as without advanced visibility. Every rollout is checked then. */
const countRunning = ({ client }: RolloutDeps): Promise<number | undefined> =>
  client
    .withDeadline(Date.now() + COUNT_WITHIN_MS, () =>
      client.workflow.count('WorkflowType = "rollout" AND ExecutionStatus = "Running"'),
    )
    .then(
      ({ count }) => count,
      () => undefined,
    );

/**
 * The returned function is true if a fleet's catch-up was woken within `WAKE_MS`. If false, the caller must wake it.
 */
function createWakes(): (fleet: string, atMs: number) => boolean {
  const wokenMs = new Map<string, number>();
  return (fleet, atMs) => {
    if (atMs - (wokenMs.get(fleet) ?? Number.NEGATIVE_INFINITY) < WAKE_MS) return true;
    wokenMs.set(fleet, atMs);
    return false;
  };
}

/** Audits the restart of a workflow that was terminated or deleted. Temporal does not say by whom. */
async function auditRestart({ pool, now }: RolloutDeps, object: string): Promise<void> {
  const detail = { because: "its workflow was not running in Temporal" };
  const entry = { principal: "system", action: "rollout.restart", object, outcome: "accepted", detail } as const;
  await transaction(pool, (tx) => appendAudit(tx, entry, now()));
}
