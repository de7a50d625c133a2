/** One check of a wave: is it over, must a decision be carried out, or can offers be opened? */
import type { QueueFacts } from "../../domain/rollout/admission/admit.ts";
import { isWaveOpened } from "../../domain/rollout/decide.ts";
import { blockersOf } from "../../domain/rollout/blockers.ts";
import { reportEveryMs } from "../../domain/data-flow/gate/flow-policy.ts";
import { FLOW_TIMING } from "../../domain/data-flow/summary.ts";
import { heldBy, holdsText } from "../../domain/rollout/holds.ts";
import { offerQueues } from "../../domain/rollout/offer-queues.ts";
import { hasInFlight, isFinalState, type Direction, type Phase } from "../../domain/rollout/phases.ts";
import type { WindowGate } from "../../domain/rollout/window/window-gate.ts";
import { findAdmittedHosts } from "../../store/admission/admitted-hosts.ts";
import { readQueueFacts } from "../../store/admission/queue-facts.ts";
import { readNextDueMs } from "../../store/admission/waiting-hosts.ts";
import { batchTransaction, transaction, type Db, type Pool } from "../../store/database.ts";
import { endFlowRound } from "../../store/data-flow/catch-up-flow.ts";
import { countByPhase } from "../../store/rollout/counts.ts";
import { readReportDueMs, recordRound } from "../../store/rollout/decisions.ts";
import { noteArtifacts } from "../../store/rollout/needed-artifacts.ts";
import { changeRollout, endRound } from "../../store/rollout/rollout-state.ts";
import { continueRollback } from "../../store/rollback/continue-rollback.ts";
import { readRollout, type RolloutRow } from "../../store/rollout/rollouts.ts";
import { readSlots } from "../../store/rollout/slots.ts";
import { countWave, type WaveCounts } from "../../store/rollout/targets.ts";
import { readWindowGate } from "../../store/rollout/window-gate.ts";
import { unmarkWorkflow } from "../../store/rollout/workflow-marks.ts";
import { advanceAnalysis, type DueCheck } from "../analysis/analysis-gate.ts";
import type { RolloutDeps } from "./rollout-deps.ts";
import { watchHosts } from "./start-flow-checks.ts";
import { advanceWave, readDecision, type Decided } from "./wave-decisions.ts";

export type WatchInput = {
  fleet: string;
  n: number;
  /** The wave number. Null watches the entire rollout, during a rollback or while it drains. */
  k: number | null;
  direction: Direction;
  /** The holds that the workflow last saw. It is notified when they change. */
  holds: string;
  /** Return with `decided` when a later decision must be recorded. */
  recordedId?: number | undefined;
  /** Return after this time in any case. */
  quantumMs: number;
  /** Return with `quantum` once nothing was in flight for this long. */
  idleMs?: number;
  /** For this long, fill freed slots instead of returning with `slots_free`. */
  refillMs?: number;
};
/** `skipsDryRun`: the caller tries free slots at once, so `admit` need not be asked twice. */
type Check = WatchInput & { skipsDryRun?: boolean };
export type Seen = {
  /**
   * `slots_free`: offers can be opened. `done`: no work is left. `ending`: the rollout is ending for another reason.
   * `holds`: a hold was set or lifted. `decided`: the history lacks a decision. `quantum`: the maximum wait elapsed.
   */
  reason: "slots_free" | "done" | "ending" | "holds" | "decided" | "quantum" | "analysis";
  /** With `analysis`: the measurements that are due. */
  due?: DueCheck[];
  holds: string;
  counts: Partial<Record<Phase, number>>;
  /** Offers that the watcher opened itself. */
  opened?: number;
  /** With `quantum`: when the wave must be checked again at the latest. */
  nextMs?: number | null;
};

const soonest = (...moments: (number | null)[]): number | null => {
  const known = moments.filter((moment) => moment !== null);
  return known.length === 0 ? null : Math.min(...known);
};

export type Look = {
  seen?: Seen;
  counts: WaveCounts["phases"];
  nextMs: number | null;
  /** True if a slot is free, but no host can get an offer yet. */
  lacksHosts?: boolean;
  /** With `slots_free`: the number of free slots. */
  room?: number | undefined;
};

export async function lookAt({ pool }: RolloutDeps, input: Check, now: Date): Promise<Look> {
  const look = await checkWave(pool, input, now);
  if (look.seen !== undefined || input.recordedId === undefined) return look;
  const dueMs = await readReportDueMs(pool, input, input.recordedId);
  if (dueMs === null || dueMs > now.getTime()) return { ...look, nextMs: soonest(look.nextMs, dueMs) };
  return { ...look, seen: { reason: "decided", holds: input.holds, counts: look.counts } };
}

async function checkWave(pool: Pool, input: Check, now: Date): Promise<Look> {
  const { fleet, n, k, direction } = input;
  const row = await readRollout(pool, fleet, n);
  const over = (reason: Seen["reason"], counts: Seen["counts"], more?: Pick<Seen, "due">): Look => ({
    seen: { reason, holds: row === undefined ? "" : holdsText(row.holds), counts, ...more },
    counts,
    nextMs: null,
  });
  if (row === undefined || isFinalState(row.state)) return over("ending", {});
  if (direction === "back" && row.ending === "rollback") await continueRollback(pool, row, now);
  const counts = await countWave(pool, { fleet, n, k, direction });
  if (await isEnding(pool, row, direction)) return over("ending", counts.phases);
  if (holdsText(row.holds) !== input.holds) return over("holds", counts.phases);
  const decided = await readDecision(pool, row, k, counts, now);
  if (!isWaveOpened(row, decided.wave)) return over("ending", counts.phases);
  const { decision } = decided;
  // A superseded wave only drains. Its gates change no hold, so acting on them would repeat without a pause.
  if (row.ending === "supersede" && decided.wave !== undefined) return { counts: counts.phases, nextMs: null };
  const { due, nextMs } = await advanceAnalysis(pool, row, decided, now);
  if (due.length > 0) return over("analysis", counts.phases, { due });
  if (decision.do === "wait") {
    await noteBakeEnd(pool, row, decided, now);
    return { counts: counts.phases, nextMs: soonest(decision.untilMs, nextMs) };
  }
  if (decision.do !== "offer") {
    const isDone = await carryOut(pool, row, decided, now);
    return isDone
      ? over("done", counts.phases)
      : { counts: counts.phases, nextMs: decided.wave ? now.getTime() : null };
  }
  const gate = await readWindowGate(pool, row, now);
  await noteWindow(pool, row, gate, counts.phases.pending ?? 0, now);
  const free = await freeSlots(pool, row, input, counts, gate, now);
  return {
    ...(free.can && over("slots_free", counts.phases)),
    room: free.room,
    counts: counts.phases,
    nextMs: soonest(free.nextMs, nextMs, decision.untilMs),
    lacksHosts: free.lacksHosts === true,
  };
}

/** Whether the watch of this direction must stop before its work is done, as after an abort. */
async function isEnding(db: Db, row: RolloutRow, direction: Direction): Promise<boolean> {
  if (row.ending === null) return direction === "back";
  if (row.ending === "supersede") return !(await hasForwardInFlight(db, row));
  return direction === "back" ? row.ending === "abort" : true;
}

async function hasForwardInFlight(db: Db, { fleet, n }: RolloutRow): Promise<boolean> {
  return hasInFlight(await countByPhase(db, { fleet, n, k: null, direction: "forward" }));
}

/** Returns whether nothing is left to watch. */
async function carryOut(pool: RolloutDeps["pool"], row: RolloutRow, decided: Decided, now: Date): Promise<boolean> {
  const { wave, decision } = decided;
  if (wave !== undefined) return advanceWave(pool, row, wave.k, now);
  // A rollback is not done while forward attempts are in flight, because those hosts must be rolled back too.
  if (row.kind === "change") return row.ending !== "rollback" || !(await hasForwardInFlight(pool, row));
  if (decision.do !== "end") return advanceWave(pool, row, 0, now);
  await transaction(pool, async (tx) => {
    await readRollout(tx, row.fleet, row.n, "update");
    await recordRound(tx, row, now);
    await endRound(tx, row, now);
    await unmarkWorkflow(tx, row);
  });
  await endFlowRound(pool, row);
  // No host that can get an offer still needs an archive.
  await transaction(pool, (tx) => noteArtifacts(tx, row, null, now));
  return true;
}

/**
 * Updates the state when a window opens or closes during the wave, or when none is long enough for the pending hosts.
 */
async function noteWindow(
  pool: RolloutDeps["pool"],
  row: RolloutRow,
  gate: WindowGate,
  waiting: number,
  now: Date,
): Promise<void> {
  if (row.ending !== null || heldBy(row.holds).length > 0) return;
  const isShown = (row.state === "waiting_window") === !gate.open;
  if (!gate.open && gate.why === "never_fits" ? waiting === 0 : isShown) return;
  await transaction(pool, (tx) => changeRollout(tx, row, now));
}

/** Updates the reason of a wave that has baked, and that a gate keeps open. */
async function noteBakeEnd(pool: Pool, row: RolloutRow, { wave }: Decided, now: Date): Promise<void> {
  const endMs = wave?.bakeUntil?.getTime() ?? Infinity;
  if (row.state === "baking" && row.next?.at?.getTime() === endMs && endMs <= now.getTime())
    await transaction(pool, (tx) => changeRollout(tx, row, now));
}

type Free = { can: boolean; nextMs: number | null; lacksHosts?: boolean; room?: number };

/**
 * Checks whether offers can be opened. Free slots are batched until they reach a tenth of the cap, which keeps the
 * workflow history short.
 */
async function freeSlots(
  pool: Pool,
  row: RolloutRow,
  at: Check,
  { phases }: WaveCounts,
  gate: WindowGate,
  now: Date,
): Promise<Free> {
  const free: Free = { can: false, nextMs: gate.open ? gate.untilMs : gate.opensMs };
  if (phases.pending === undefined) return free;
  const { failureDomain, spacingMs, dataFlow } = row.policy;
  const [slots, blockers] = [await readSlots(pool, row), blockersOf(row, gate)];
  let queue: QueueFacts | undefined;
  for (const { intents, room, takesSlots } of offerQueues(row, at.direction, blockers, slots)) {
    // A smaller batch is allowed if it covers every ready host.
    const isBatch = !takesSlots || spacingMs > 0 || room >= Math.ceil(slots.cap / 10);
    if (at.skipsDryRun === true && takesSlots && isBatch && spacingMs === 0) return { ...free, can: true, room };
    queue ??= await readQueueFacts(pool, row, at.direction, slots, now);
    const search = {
      ...at,
      intents,
      limit: isBatch ? 1 : room + 1,
      isOrdered: failureDomain !== undefined || at.direction === "back",
    };
    const setting = { row, blockers, queue, now };
    const { hosts, adopted, waits } = await batchTransaction(pool, (tx) => findAdmittedHosts(tx, setting, search));
    const unmeasured = waits.flatMap(({ host, code }) => (code === "baseline" ? host : []));
    if (dataFlow !== undefined) await watchHosts(pool, unmeasured, reportEveryMs(dataFlow));
    const unreported = waits.flatMap(({ host, code }) => (code === "queue_report" ? host : []));
    await watchHosts(pool, unreported.slice(0, room), FLOW_TIMING.fastEveryMs);
    if (hosts.length + adopted.length > 0) return { ...free, can: !waits.some(({ code }) => code === "slot"), room };
    for (const { untilMs } of waits) free.nextMs = soonest(free.nextMs, untilMs);
    free.nextMs = soonest(free.nextMs, await readNextDueMs(pool, at, now));
    free.lacksHosts = true;
  }
  return free;
}
