/** Opens offers for the hosts that are ready, in bounded batches, under the rollout's lock. */
import { BASE_CONFIG } from "../../domain/agents/base-config.ts";
import { carrierOf, UPDATER, type CarrierKind, type FleetExecutor } from "../../domain/executor/executors.ts";
import { goalOf, openingOf, partsOf, CONFIG_STATUS, type Goal } from "../../domain/rollout/attempt/attempt-facts.ts";
import { acceptsHandover, isPaired, isStaleHalf } from "../../domain/rollout/attempt/config-handover.ts";
import { failure } from "../../domain/errors.ts";
import { isHeld, isResumable } from "../../domain/rollout/holds.ts";
import { refuseOffer } from "../../domain/rollout/attempt/check-offer.ts";
import { BEFORE_STOP, isFinalState, type Direction, type Part } from "../../domain/rollout/phases.ts";
import { matchHostAttempt } from "../../domain/rollout/attempt/evaluate-attempt.ts";
import { isWithdrawable } from "../../domain/rollout/attempt/evaluate-handover.ts";
import { fallbackConfigOf } from "../../domain/rollout/attempt/revert.ts";
import type { WindowGate } from "../../domain/rollout/window/window-gate.ts";
import { applyMoves, hostsInFlight, readInFlight, type Move } from "../../store/rollout/attempts.ts";
import type { Db } from "../../store/database.ts";
import { noteExecutorProblem, readExecutor } from "../../store/offer/executor-jobs.ts";
import { openOffers, type NewOffer } from "../../store/offer/offers.ts";
import { openBackAttempts } from "../../store/rollout/rollback-targets.ts";
import { changeRollout, readSlots } from "../../store/rollout/rollout-state.ts";
import { lockFleet, type RolloutRow } from "../../store/rollout/rollouts.ts";
import {
  beginAttempts,
  cancelPending,
  postpone,
  readCandidates,
  splitFirstConfigs,
  type Begin,
  type Cancellation,
  type Candidate,
} from "../../store/rollout/targets.ts";
import { putConfigs } from "../../store/fleet/desired-state.ts";
import { readWindowGate } from "../../store/rollout/window-gate.ts";
import type { ExecutorGate } from "../executor/executor-gate.ts";
import { startFlowChecks } from "./start-flow-checks.ts";
import { timingsOf } from "./timings.ts";

export type OfferScope = { fleet: string; n: number; k: number | null; direction: Direction };
export type Offered = { opened: number; cancelled: number };

/** Opens at most `limit` offers. Nothing is opened under a hold, at an end, outside a window or above the cap. */
export async function offerBatch(
  tx: Db,
  at: OfferScope,
  limit: number,
  now: Date,
  whyUnusable: ExecutorGate["whyUnusable"],
  { postponeMs } = timingsOf(),
): Promise<Offered> {
  // The cap is the fleet's: its rollout and its catch-up count their slots one after the other.
  await lockFleet(tx, at.fleet);
  const offered: Offered = { opened: 0, cancelled: 0 };
  await changeRollout(tx, at, now, async (row) => {
    if (isFinalState(row.state)) return false;
    if (at.direction === "back") {
      await withdrawBeforeStop(tx, row, "rolled back", now);
      await openBackAttempts(tx, at.fleet, at.n, now);
    }
    const may = mayOffer(row, at.direction, await readWindowGate(tx, row, now));
    if (may === "none") return false;
    const { cap, inFlight } = await readSlots(tx, row);
    const room = Math.min(limit, cap - inFlight, row.policy.spacingMs > 0 ? 1 : limit);
    if (room <= 0) return false;
    const read = await readCandidates(tx, { ...at, now, limit: room, isFirstOnly: may === "first_configs" });
    const { executor, carrier, isNews } = await chooseCarrier(tx, at, read, whyUnusable);
    const candidates = await separateFirstConfigs(tx, row, read, may === "all" ? carrier : undefined);
    const sorted = sortOut(row, at.direction, candidates, carrier);
    offered.cancelled = await cancelPending(tx, at.fleet, at.n, sorted.cancel, now);
    const { begun, impossible } = await begin(tx, row, at.direction, sorted.begin, executor, now);
    await postpone(tx, at.fleet, at.n, [...sorted.later, ...impossible], new Date(now.getTime() + postponeMs));
    offered.opened = begun;
    return isNews || (begun + offered.cancelled > 0 && "attempts");
  });
  return offered;
}

/** A hold stops forward offers and a rollback's; only a revoked release does not stop going back. */
export function mayOffer(row: RolloutRow, direction: Direction, gate: WindowGate): "all" | "first_configs" | "none" {
  if (direction === "back") return row.ending === "rollback" && !isResumable(row.holds) ? "all" : "none";
  if (row.ending !== null || isHeld(row.holds)) return "none";
  if (gate.open) return "all";
  return row.kind === "catch_up" ? "first_configs" : "none";
}

/**
 * A first configuration goes with its version where that can be offered now, and otherwise alone: the next plan brings the
 * version. Only one that needs the new build waits for it. `carrier` undefined: a window or a freeze stops versions.
 */
async function separateFirstConfigs(
  tx: Db,
  row: RolloutRow,
  candidates: readonly Candidate[],
  carrier: CarrierKind | undefined,
): Promise<Candidate[]> {
  const split = { alone: [] as string[], together: [] as string[] };
  const offerable = candidates.flatMap((candidate): Candidate[] => {
    if (!candidate.isFirstConfig || !movesVersion(candidate)) return [candidate];
    const isPossible =
      carrier !== undefined &&
      IS_READY[carrier](candidate) &&
      refusalOf(row, "forward", candidate, carrier) === undefined;
    const isAlone = !isPossible && (candidate.missing ?? []).length === 0;
    split[isAlone ? "alone" : "together"].push(candidate.host);
    if (isAlone) return [{ ...candidate, target: { ...candidate.target, toVersion: null } }];
    return carrier === undefined ? [] : [candidate];
  });
  await splitFirstConfigs(tx, row.fleet, split);
  return offerable;
}

/** Who carries out the versions among them; an executor that cannot be used is noted on the rollout. */
async function chooseCarrier(
  tx: Db,
  { fleet, n }: OfferScope,
  candidates: readonly Candidate[],
  whyUnusable: ExecutorGate["whyUnusable"],
): Promise<{ executor: FleetExecutor; carrier: CarrierKind; isNews: boolean }> {
  if (!candidates.some(movesVersion)) return { executor: UPDATER, carrier: "updater", isNews: false };
  const executor = await readExecutor(tx, fleet, n);
  const problem = await whyUnusable(executor);
  const isNews = await noteExecutorProblem(tx, fleet, n, problem === null ? null : problemText(executor, problem));
  return { executor, carrier: problem === null ? carrierOf(executor).kind : "none", isNews };
}

/** As the rollout shows it. */
export const problemText = ({ name }: FleetExecutor, because: string): string =>
  failure("executor_unusable", { executor: name, because }).message;

const movesVersion = ({ target }: Candidate): boolean => target.toVersion !== null;

type Sorted = { begin: { candidate: Candidate; part: Part | null }[]; cancel: Cancellation[]; later: string[] };

/** What a version needs before it is offered. Without a usable executor it waits, and the rollout says why. */
const IS_READY: Record<CarrierKind, (candidate: Candidate) => boolean> = {
  updater: ({ artifactState, updaterConnected }) => artifactState === "verified" && updaterConnected,
  job: ({ artifactState }) => artifactState === "verified",
  none: () => false,
};

function sortOut(
  row: RolloutRow,
  direction: Direction,
  candidates: readonly Candidate[],
  carrier: CarrierKind,
): Sorted {
  const sorted: Sorted = { begin: [], cancel: [], later: [] };
  for (const read of candidates) {
    const goal = goalOf(read.target, direction);
    const candidate = { ...read, target: { ...read.target, paired: isPaired(goal, read.updaterFeatures, carrier) } };
    const refusal = refusalOf(row, direction, candidate, carrier);
    const part = nextPart(candidate, direction, goal);
    if (refusal !== undefined) sorted.cancel.push({ host: candidate.host, ...refusal });
    else if (part === "package" && !IS_READY[carrier](candidate)) sorted.later.push(candidate.host);
    else sorted.begin.push({ candidate, part });
  }
  return sorted;
}

function refusalOf(
  row: RolloutRow,
  direction: Direction,
  candidate: Candidate,
  carrier: CarrierKind,
): Omit<Cancellation, "host"> | undefined {
  const goal = goalOf(candidate.target, direction);
  if (direction === "forward" && !candidate.isMember)
    return { code: "moved", message: "the host moved to another fleet" };
  if (direction === "forward" && acceptsHandover(candidate.updaterFeatures) && isStaleHalf(candidate.target, candidate))
    return { code: "host_changed", message: "" };
  const refusal = refuseOffer(candidate, goal, row.distribution, carrier);
  if (refusal !== undefined) return refusal;
  if (nextPart(candidate, direction, goal) !== "package") return undefined;
  if (candidate.artifactState === "failed")
    return {
      code: "artifact_incomplete",
      message: `the archive of ${goal.version ?? ""} for this platform is unavailable`,
    };
  if (direction === "back" && candidate.artifactState === null)
    return {
      code: "no_way_back",
      message: `the server has no signed archive of ${goal.version ?? "an unknown version"}`,
    };
  return undefined;
}

/** The first part that the host is not at already; null when it is where it should be. */
function nextPart(candidate: Candidate, direction: Direction, goal: Goal): Part | null {
  const isAt: Record<Part, boolean> = {
    package: goal.version === null || candidate.version === goal.version,
    config:
      goal.config === null || (candidate.config === goal.config && candidate.configStatus === CONFIG_STATUS.applied),
  };
  return partsOf(candidate.target, direction).find((part) => !isAt[part]) ?? null;
}

async function begin(
  tx: Db,
  row: RolloutRow,
  direction: Direction,
  begins: Sorted["begin"],
  executor: FleetExecutor,
  now: Date,
): Promise<{ begun: number; impossible: string[] }> {
  const offers = begins.flatMap(({ candidate: { host, attempt, target }, part }): NewOffer[] =>
    part === null ? [] : [{ host, attempt, ...openingOf(target, direction, part) }],
  );
  const impossible = await openOffers(tx, { fleet: row.fleet, n: row.n, now, executor }, offers);
  const failed = new Set(impossible.map((offer) => offer.host));
  const begun = begins.filter(({ candidate }) => !failed.has(candidate.host)).map((one) => toBegin(one, direction));
  if (begun.some(({ fallback }) => fallback === BASE_CONFIG.hash))
    await putConfigs(tx, new Map([[BASE_CONFIG.hash, Buffer.from(BASE_CONFIG.body)]]));
  await beginAttempts(tx, row.fleet, row.n, begun, now, deadlines(row, now));
  if (direction === "forward")
    await startFlowChecks(
      tx,
      row,
      begun.map(({ host }) => host),
      now,
    );
  return { begun: begun.length, impossible: [...failed] };
}

/** A host that is where it should be has only its health to show. */
const toBegin = ({ candidate, part }: Sorted["begin"][number], direction: Direction): Begin => ({
  host: candidate.host,
  attempt: candidate.attempt,
  part,
  phase: part === null ? "health_wait" : "offered",
  unhealthy: candidate.unhealthy,
  paired: candidate.target.paired === true,
  fallback: direction === "forward" ? fallbackConfigOf(candidate.target, candidate) : null,
});

const deadlines = ({ policy }: RolloutRow, now: Date) => ({
  offered: new Date(now.getTime() + policy.targetTimeoutMs),
  healthWait: new Date(now.getTime() + policy.targetTimeoutMs + policy.healthWaitMs),
});

/**
 * Takes back what the hosts (all of the rollout, or `only` these) have not stopped their supervisor for: each is offered what
 * it runs. Returns how many.
 */
export async function withdrawBeforeStop(
  tx: Db,
  row: RolloutRow,
  why: string,
  now: Date,
  only?: ReadonlySet<string>,
): Promise<number> {
  const hosts = only === undefined ? await hostsInFlight(tx, row.fleet, row.n) : [...only];
  const moves = (await readInFlight(tx, row.fleet, row.n, hosts))
    .filter(({ facts, offer, target, collector, updater }) => {
      // The phase follows the host's steps with a delay.
      const reported = matchHostAttempt({ attempt: facts, target, updater })?.status ?? "offered";
      // A target between its two parts goes on: taking back one of them would leave it with neither state.
      const isFirstPart = facts.part === "package" && partsOf(target, "forward")[0] === "package";
      return (
        isFirstPart &&
        // The updater's steps are stored later than the collector's version.
        collector?.version !== target.toVersion &&
        isWithdrawable(offer?.handover ?? null) &&
        offer?.direction !== "take_back" &&
        facts.direction === "forward" &&
        [facts.phase, reported].every((phase) => BEFORE_STOP.some((before) => before === phase))
      );
    })
    .map((from): Move => ({
      from,
      to: { phase: "cancelled", failureClass: "withdrawn", error: `withdrawn: ${why}`, close: why, withdraw: true },
    }));
  return moves.length === 0 ? 0 : (await applyMoves(tx, row.fleet, row.n, moves, now)).length;
}
