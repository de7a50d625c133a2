/** Opens offers for the hosts that are ready, in bounded batches, under the rollout's lock. */
import { BASE_CONFIG } from "../../domain/agents/base-config.ts";
import { carrierOf, UPDATER, type CarrierKind, type FleetExecutor } from "../../domain/executor/executors.ts";
import { goalOf, openingOf, partsOf, CONFIG_STATUS, type Goal } from "../../domain/rollout/attempt/attempt-facts.ts";
import { acceptsHandover, isPaired, isStaleHalf } from "../../domain/rollout/attempt/config-handover.ts";
import { failure } from "../../domain/errors.ts";
import { allows, blockersOf, intentOf, type Blocker } from "../../domain/rollout/blockers.ts";
import { refuseOffer } from "../../domain/rollout/attempt/check-offer.ts";
import { offerQueues } from "../../domain/rollout/offer-queues.ts";
import { isFinalState, type Direction, type Part } from "../../domain/rollout/phases.ts";
import { fallbackConfigOf } from "../../domain/rollout/attempt/revert.ts";
import { stepBackOf, type StepBack } from "../../domain/rollout/way-back.ts";
import { withdrawBeforeStop } from "../../store/offer/withdraw-offers.ts";
import { beginMarkedRollback } from "../../store/rollback/begin-rollback.ts";
import type { Db } from "../../store/database.ts";
import { noteExecutorProblem, readExecutor } from "../../store/offer/executor-jobs.ts";
import { openOffers, type NewOffer } from "../../store/offer/offers.ts";
import { takeUpFinishedHosts } from "../../store/rollback/continue-rollback.ts";
import { changeRollout } from "../../store/rollout/rollout-state.ts";
import { lockFleet, type RolloutRow } from "../../store/rollout/rollouts.ts";
import { readSlots } from "../../store/rollout/slots.ts";
import {
  beginAttempts,
  cancelPending,
  postpone,
  readCandidates,
  readOpenDomain,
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
import { readUpdatedHostsGate } from "./wave-gates.ts";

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
  if (at.direction === "back") await beginMarkedRollback(tx, at, now);
  // The cap is the fleet's: its rollout and its catch-up count their slots one after the other.
  await lockFleet(tx, at.fleet);
  const offered: Offered = { opened: 0, cancelled: 0 };
  await changeRollout(tx, at, now, async (row) => {
    if (isFinalState(row.state)) return false;
    if (at.direction === "back" && row.ending === "rollback") {
      await withdrawBeforeStop(tx, row, "rolled back", now);
      await takeUpFinishedHosts(tx, row, now);
    }
    const blockers = blockersOf(row, await readWindowGate(tx, row, now));
    const read: Candidate[] = [];
    for (const { intents, room, takesSlots } of offerQueues(row, at.direction, blockers, await readSlots(tx, row))) {
      const most = Math.min(limit - read.length, takesSlots && row.policy.spacingMs > 0 ? 1 : room);
      const asked = { ...at, now, limit: most, intents };
      const domain = takesSlots && row.policy.failureDomain !== undefined ? await readOpenDomain(tx, asked) : null;
      if (domain !== undefined) read.push(...(await readCandidates(tx, asked, domain)));
    }
    if (read.length === 0 || (await awaitsUpdatedHosts(tx, row, at, now))) return false;
    const { executor, carrier, isNews } = await chooseCarrier(tx, at, read, whyUnusable);
    const candidates = await separateFirstConfigs(tx, row, read, carrier, blockers);
    const sorted = sortOut(row, at.direction, candidates, carrier);
    offered.cancelled = await cancelPending(tx, at.fleet, at.n, sorted.cancel, now);
    const { begun, impossible } = await begin(tx, row, at.direction, sorted.begin, executor, now);
    await postpone(tx, at.fleet, at.n, [...sorted.later, ...impossible], new Date(now.getTime() + postponeMs));
    offered.opened = begun;
    return isNews || (begun + offered.cancelled > 0 && "attempts");
  });
  return offered;
}

const awaitsUpdatedHosts = async (db: Db, row: RolloutRow, { k, direction }: OfferScope, now: Date): Promise<boolean> =>
  row.kind === "change" &&
  !row.isRevert &&
  direction === "forward" &&
  k !== null &&
  (await readUpdatedHostsGate(db, row, now)).is !== "pass";

/**
 * A first configuration goes with its version where that can be offered now, and otherwise alone: the next plan brings the
 * version. Only one that needs the new build waits for it.
 */
async function separateFirstConfigs(
  tx: Db,
  row: RolloutRow,
  candidates: readonly Candidate[],
  carrier: CarrierKind,
  blockers: readonly Blocker[],
): Promise<Candidate[]> {
  const split = { alone: [] as string[], waiting: [] as string[] };
  const offerable = candidates.flatMap((candidate): Candidate[] => {
    const { intent } = candidate;
    const ofVersion = intentOf(row, { direction: "forward", intent, part: "package" });
    if (intent === null || intent === ofVersion || !movesVersion(candidate)) return [candidate];
    const isAllowed = allows(blockers, ofVersion);
    if (isAllowed && IS_READY[carrier](candidate) && refusalOf(row, "forward", candidate, carrier) === undefined)
      return [candidate];
    const isAlone = (candidate.missing ?? []).length === 0;
    split[isAlone ? "alone" : "waiting"].push(candidate.host);
    if (isAlone) return [{ ...candidate, target: { ...candidate.target, toVersion: null } }];
    return isAllowed ? [candidate] : [];
  });
  await splitFirstConfigs(tx, row.fleet, split);
  return offerable;
}

/** Picks the executor for version updates. An unusable executor is recorded on the rollout. */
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

export const problemText = ({ name }: FleetExecutor, because: string): string =>
  failure("executor_unusable", { executor: name, because }).message;

const movesVersion = ({ target }: Candidate): boolean => target.toVersion !== null;

type Sorted = {
  begin: { candidate: Candidate; part: Part | null; stepBack: StepBack | undefined }[];
  cancel: Cancellation[];
  later: string[];
};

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
    const stepBack = carrier === "updater" ? stepBackOf(read, read.target.toVersion) : undefined;
    const target = { ...read.target, ...stepBack };
    const goal = goalOf(target, direction);
    const candidate = { ...read, target: { ...target, paired: isPaired(goal, read.updaterFeatures, carrier) } };
    const refusal = refusalOf(row, direction, stepBack === undefined ? candidate : read, carrier);
    const part = nextPart(candidate, direction, goal);
    if (refusal !== undefined) sorted.cancel.push({ host: candidate.host, ...refusal });
    else if (part === "package" && !IS_READY[carrier](candidate)) sorted.later.push(candidate.host);
    else sorted.begin.push({ candidate, part, stepBack });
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

/** The first part of the change that the host lacks. Null: it is at the desired state. */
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
  // The data flow check never delays a return to a good state.
  const checked = begins.flatMap(({ candidate: { host, intent }, stepBack }) =>
    failed.has(host) || intent === "rollback" || stepBack !== undefined ? [] : host,
  );
  if (direction === "forward") await startFlowChecks(tx, row, checked, now);
  return { begun: begun.length, impossible: [...failed] };
}

/** A host that is already at the desired state needs only the health wait. */
const toBegin = ({ candidate, part, stepBack }: Sorted["begin"][number], direction: Direction): Begin => ({
  host: candidate.host,
  attempt: candidate.attempt,
  part,
  seenAttempt: candidate.seenAttempt,
  unhealthy: candidate.unhealthy,
  version: candidate.version,
  stepBack,
  paired: candidate.target.paired === true,
  fallback: fallbackConfigOf(candidate.target, candidate, direction),
});

const deadlines = ({ policy }: RolloutRow, now: Date) => ({
  offered: new Date(now.getTime() + policy.targetTimeoutMs),
  healthWait: new Date(now.getTime() + policy.targetTimeoutMs + policy.healthWaitMs),
});
