/** Pauses, aborts or rolls back a commit in every fleet that it changes, including fleets that have not started. */
import { setTimeout as delay } from "node:timers/promises";
import type { CommitControl } from "../../domain/commit/commit-state.ts";
import { nameOf } from "../../domain/commit/fleet-progress.ts";
import { companionsText, doubtText } from "../../domain/commit/own-change.ts";
import { failure, isFailure } from "../../domain/errors.ts";
import { isWithin, type FleetLimit } from "../../domain/fleet/fleet-patterns.ts";
import type { CommitControlAnswer } from "../../domain/api-schemas/commit.ts";
import type { StopCause } from "../../domain/rollout/plan/stops.ts";
import type { Ownership } from "../../domain/teams/ownership.ts";
import { affectedFleets } from "../../domain/teams/violation.ts";
import { plural } from "../../domain/plural.ts";
import { readCompanions } from "../../store/commit/find-commit.ts";
import { traceCommit, type Traced } from "../../store/commit/commit-status.ts";
import { addWaitingStop, blockFleet, stopOf, WAITING_DAYS } from "../../store/commit/commit-stops.ts";
import { describeRollback, readSteps, type FleetStep } from "../../store/commit/stop-steps.ts";
import { transaction, type Pool } from "../../store/database.ts";
import { readRollbackReach } from "../../store/rollback/rollback-reach.ts";
import { ROLLBACK_WAITS, type RolloutControls } from "./rollout-controls.ts";
import { stopWithheld } from "../../store/commit/withheld-stops.ts";

export type CommitDeps = { ownership?: Ownership | undefined; pool: Pool; now: () => Date; controls: RolloutControls };
export type CommitCall = {
  commit: string;
  control: CommitControl;
  reason: string;
  dryRun: boolean;
  principal: string;
  key: string;
  /** When a kept stop was first sent. */
  sentMs?: number | undefined;
  /** The fleets that the caller may control. */
  limit: FleetLimit;
  /** Throws unless the caller may control all of these. Null stands for every fleet. */
  require: (fleets: readonly (string | null)[]) => void;
};
type Outcome = CommitControlAnswer["fleets"][number] & { waiting?: string | undefined; isPartial?: true };
type Answer = Omit<CommitControlAnswer, "hiddenFleets">;

/**
 * A fleet's state can change between reading it and applying the control, so a refused step is planned again, in up to
 * this many passes.
 */
const PASSES = 3;
/** How long to poll for the commit history, which the Git sync reads right after it applies a commit. */
const READING = { polls: 20, ms: 250 };

async function traceWhile(pool: Pool, commit: string, isEarly: (traced: Traced) => boolean): Promise<Traced> {
  for (let poll = 0; ; poll += 1) {
    const traced = await traceCommit(pool, commit);
    if (!isEarly(traced) || poll === READING.polls) return traced;
    await delay(READING.ms);
  }
}

export async function controlCommit(deps: CommitDeps, call: CommitCall): Promise<Answer> {
  const traced = await traceWhile(deps.pool, call.commit, ({ isReading }) => isReading);
  if (traced.effect !== undefined) return controlApplied(deps, call, traced);
  const { commit, appliedAs, message } = traced.status;
  if (appliedAs !== null) throw conflict(call, `${message} Stop each rollout by its name, or set a freeze`);
  call.require([null]);
  if (call.control === "rollback")
    throw conflict(call, "the server has not applied this commit; use abort to keep it from starting");
  if (commit.length !== 40 && commit.length !== 64)
    throw conflict(call, `the server has not fetched commit ${commit}; use its full ID to stop it in advance`);
  if (!call.dryRun && !(await addWaitingStop(deps.pool, commit, causeOf(deps, call), traced.generation)))
    return controlCommit(deps, call);
  const stored = `No rollout was stopped. If the server applies this commit within ${WAITING_DAYS} days, its rollouts start paused.`;
  return { commit, complete: !traced.isReading, message: traced.isReading ? UNCERTAIN : stored, fleets: [] };
}

const UNCERTAIN =
  "The server is still reading the history of the branch, so it may have missed a fleet. Repeat the request, or set a freeze.";
const conflict = ({ control }: CommitCall, because: string) => failure("control_conflict", { control, because });
const causeOf = ({ now }: CommitDeps, { control, principal, reason }: CommitCall): StopCause => ({
  kind: control,
  at: now().toISOString(),
  by: principal,
  reason,
});

async function controlApplied(deps: CommitDeps, call: CommitCall, first: Traced): Promise<Answer> {
  const outcomes = new Map<string, Outcome>();
  // An abort can be followed by a rollback, because a host may have received the change during the abort.
  const isDue = ({ fleet, action }: FleetStep, before = outcomes.get(fleet)?.action): boolean =>
    before === undefined || before === "refused" || (before === "abort" && action === "rollback");
  let [traced, unrelated] = [first, 0];
  for (let pass = 0; pass < PASSES; pass += 1) {
    const seen = pass === 0 ? first : await traceWhile(deps.pool, first.status.commit, ({ isReading }) => isReading);
    const { steps, ...left } = await readSteps(deps.pool, seen, call.control);
    [traced, unrelated] = [seen, left.unrelated];
    // A team can stop a shared commit in its own fleets.
    const named = [...steps.map(({ fleet }) => fleet), ...(seen.withheld ?? []).flatMap(({ fleets }) => fleets)];
    if (!named.some((fleet) => isWithin(call.limit, fleet))) call.require(named);
    const due = steps.filter((step) => isDue(step));
    // Run in parallel, so that no fleet's stop waits for another fleet's workflow.
    const taken = await Promise.all(
      due.map(async (step) =>
        (await isPermitted(deps.pool, call, step)) ? take(deps, call, seen, step) : refused(step, NO_ROLE),
      ),
    );
    for (const outcome of taken) outcomes.set(outcome.fleet, outcome);
    if (call.dryRun || due.length === 0) break;
  }
  for (const outcome of await holdWithheld(deps, call, traced))
    if ((outcomes.get(outcome.fleet)?.action ?? "none") === "none") outcomes.set(outcome.fleet, outcome);
  const fleets = [...outcomes.values()];
  const waiting = fleets.find((it) => it.waiting !== undefined)?.waiting;
  const missed = fleets.filter(({ action, isPartial }) => action === "refused" || isPartial === true).length;
  const notes = await notesOf(deps.pool, traced, unrelated);
  const message = traced.isReading
    ? UNCERTAIN
    : [summaryOf(call, fleets.length, missed, traced), ...notes].join(" ").trim();
  // The user probably took the commit ID from an unrelated rollout. Report incomplete, because that one was not
  // stopped.
  const isMistaken = fleets.length === 0 && unrelated > 0;
  const answer = {
    commit: first.status.commit,
    complete: missed === 0 && !traced.isReading && !isMistaken,
    message,
    fleets,
  };
  return waiting === undefined ? answer : { ...answer, waiting: true, message: `${waiting} ${message}` };
}

async function holdWithheld(
  deps: CommitDeps,
  call: CommitCall,
  { status, withheld: all = [] }: Traced,
): Promise<Outcome[]> {
  const outcomes: Outcome[] = [];
  for (const withheld of all) {
    const asked = { commit: status.commit, cause: causeOf(deps, call), withheld, limit: call.limit };
    const stop = await stopWithheld(deps.pool, asked, call.dryRun);
    for (const fleet of affectedFleets(withheld)) {
      const isHeld = stop !== undefined && isWithin(stop.limit, fleet);
      const refusal = stop === undefined ? "its withheld change has just been released; repeat the request" : NO_ROLE;
      const message = isHeld ? "what this commit changes here is withheld, and will start paused" : refusal;
      outcomes.push({ fleet, rollout: null, action: isHeld ? "hold" : "refused", message });
    }
  }
  return outcomes;
}

const FIRST_CONFIGURATIONS = "A host without a configuration still gets its first one when the changes are released.";

async function notesOf(pool: Pool, { status, effect, withheld = [] }: Traced, unrelated: number): Promise<string[]> {
  const doubts = [
    ...(effect?.doubt == null ? [] : [doubtText(effect.doubt)]),
    ...(withheld.length > 0 ? [FIRST_CONFIGURATIONS] : []),
  ];
  if (unrelated === 0) return doubts;
  const left = `It leaves out ${plural(unrelated, "rollout")} that other commits caused, although planned at this one.`;
  return [...doubts, left, companionsText(await readCompanions(pool, status))];
}

function summaryOf({ control }: CommitCall, fleets: number, missed: number, { withheld = [] }: Traced): string {
  if (fleets === 0)
    return withheld.length > 0
      ? "Its changes are withheld, and will start paused."
      : "The commit changes no host, so there is nothing to stop.";
  return missed === 0
    ? `The ${control} covers every fleet that the commit changes.`
    : `The ${control} does not cover ${missed} of ${fleets} fleets.`;
}

/**
 * Whether the caller may control every affected fleet. A rollback also affects the fleets that its hosts have moved to.
 */
async function isPermitted(pool: Pool, { limit }: CommitCall, step: FleetStep): Promise<boolean> {
  const reach = limit !== null && step.action === "rollback" ? await readRollbackReach(pool, step.rollout) : [];
  return [step.fleet, ...reach].every((fleet) => isWithin(limit, fleet));
}

const NO_ROLE = "this requires the operator role on every fleet that it affects";
const outcomeOf = ({ fleet, rollout, action, message }: FleetStep): Outcome => ({
  fleet,
  rollout: rollout === undefined ? null : nameOf(rollout),
  action,
  message,
});
const refused = (step: FleetStep, message: string): Outcome => ({ ...outcomeOf(step), action: "refused", message });

async function take(deps: CommitDeps, call: CommitCall, { status }: Traced, step: FleetStep): Promise<Outcome> {
  const { action, rollout } = step;
  if (call.dryRun && action === "rollback")
    return { ...outcomeOf(step), message: (await describeRollback(deps.pool, rollout, deps.ownership)).text };
  const isRepeated = call.control === "rollback" && action === "none" && rollout?.state === "rolling_back";
  if (isRepeated && !call.dryRun && (await deps.controls.canRun?.()) === false)
    return { ...outcomeOf(step), waiting: ROLLBACK_WAITS };
  if (call.dryRun || action === "none" || action === "refused") return outcomeOf(step);
  if (action === "hold" || rollout === undefined) {
    const stop = await stopOf(step.impact, step.fleet, status.commit, causeOf(deps, call));
    const isHeld = await transaction(deps.pool, (tx) => blockFleet(tx, stop, step.nextN));
    return isHeld ? outcomeOf(step) : refused(step, "a rollout has just started; repeat the request");
  }
  try {
    const { reason, sentMs, principal, key } = call;
    const { waiting } = (
      await deps.controls.control(rollout.fleet, rollout.n, action, { reason, sentMs }, principal, key)
    ).answer;
    const outcome = { ...outcomeOf(step), ...(waiting !== undefined && { waiting }) };
    if (action !== "rollback") return outcome;
    const { stuck, refusal = `${plural(stuck, "host")} cannot return` } = await describeRollback(
      deps.pool,
      rollout,
      deps.ownership,
    );
    return stuck === 0 ? outcome : { ...outcome, isPartial: true, message: `some hosts keep the change: ${refusal}` };
  } catch (error) {
    if (!isFailure(error)) throw error;
    return refused(step, error.message);
  }
}
