/**
 * Decides what a rollout does next. The workflow loop, its query and the displayed state share this answer. It depends
 * only on stored rows, so a lost workflow can be started again.
 */
import { allows, blockersOf, describeHolds } from "./blockers.ts";
import { holdsTheEnd, type Holds } from "./holds.ts";
import { isApproved, type ApprovalEntry } from "./check-control.ts";
import {
  isFinalState,
  isOver,
  type Ending,
  type FinalState,
  type PhaseCounts,
  type RolloutState,
  type WaveState,
} from "./phases.ts";
import type { Approval } from "./policy.ts";

export type DecideView = {
  state: RolloutState;
  holds: Holds;
  ending: Ending | null;
  /** The rollout's artifacts are available, or it needs none. */
  prepared: boolean;
  waves: readonly { k: number; name: string; approval: Approval; state: WaveState; bakeMs: number }[];
  approvals: Record<string, ApprovalEntry[]>;
  /** The number of this rollout's attempts between `offered` and the end of their health wait. */
  inFlight: number;
  succeeded: number;
  counts?: Partial<PhaseCounts>;
  approvalDeadlineMs: number | null;
  /** When the next maintenance window opens. Null if the rollout need not wait for one. */
  windowOpensMs: number | null;
  /** If the next wave waits for offline hosts, when it counts them again. Absent in histories up to 0.3.0. */
  recountMs?: number | null;
};
export type Next =
  | { do: "end"; outcome: FinalState }
  | { do: "prepare" }
  | { do: "roll_back" }
  | { do: "drain" }
  | { do: "open_wave"; k: number }
  | { do: "run_wave"; k: number }
  | { do: "wait"; for: "hold" | "approval" | "window" | "hosts"; what: string; untilMs: number | null };

export type StepWave = Pick<DecideView["waves"][number], "k" | "name" | "approval" | "state">;
export type StepFacts<W> = Pick<DecideView, "holds" | "ending" | "prepared" | "approvals"> & {
  waves: readonly W[];
  isOutsideWindow: boolean;
};
export type Step<W> =
  | { at: Ending | "finish" | "prepare" | "hold" }
  | { at: "run_wave" | "approval" | "window" | "open_wave"; wave: W };

/** Where an open rollout is. Both its next action and its displayed state follow from this. */
export function stepOf<W extends StepWave>(facts: StepFacts<W>): Step<W> {
  if (facts.ending !== null) return { at: facts.ending };
  const wave = facts.waves.find(({ state }) => !isOver(state));
  if (wave === undefined) return { at: "finish" };
  // A started wave is watched even under a hold, because hosts finish updates that are in flight.
  if (wave.state === "running" || wave.state === "baking") return { at: "run_wave", wave };
  if (!facts.prepared) return { at: "prepare" };
  if (!allows(blockersOf(facts), "forward")) return { at: "hold" };
  if (wave.state === "waiting_approval" && !isApproved(wave.approval, facts.approvals[String(wave.k)] ?? []))
    return { at: "approval", wave };
  return { at: facts.isOutsideWindow ? "window" : "open_wave", wave };
}

/**
 * Whether a wave workflow may act. Anyone who reaches Temporal can start one, so the rows decide: only a wave that was
 * opened has passed its approval. Without a wave, it only serves a catch-up or a rollout that is ending.
 */
export const isWaveOpened = (
  { kind, ending }: { kind: "change" | "catch_up"; ending: Ending | null },
  wave: Pick<StepWave, "state"> | undefined,
): boolean =>
  kind === "catch_up" ||
  ending !== null ||
  (wave !== undefined && wave.state !== "pending" && wave.state !== "waiting_approval");

/** The next action. `ended` means that the stored state is already final. */
export function decide(view: DecideView): Next | { do: "ended"; outcome: FinalState } {
  if (isFinalState(view.state)) return { do: "ended", outcome: view.state };
  const step = stepOf({ ...view, isOutsideWindow: view.windowOpensMs !== null });
  const held: Next = { do: "wait", for: "hold", what: describeHolds(view.holds), untilMs: null };
  switch (step.at) {
    case "abort":
      return { do: "end", outcome: "aborted" };
    case "rollback":
      return { do: "roll_back" };
    case "supersede":
      return view.inFlight > 0 ? { do: "drain" } : { do: "end", outcome: "superseded" };
    case "finish":
      return holdsTheEnd(view.holds) && outcomeOf(view) === "succeeded"
        ? held
        : { do: "end", outcome: outcomeOf(view) };
    case "prepare":
      return { do: "prepare" };
    case "hold":
      return held;
    case "approval":
      return {
        do: "wait",
        for: "approval",
        what: `approval of wave ${step.wave.name}`,
        untilMs: view.approvalDeadlineMs,
      };
    case "window":
      return { do: "wait", for: "window", what: "the next maintenance window", untilMs: view.windowOpensMs };
    case "open_wave":
      if (view.recountMs != null)
        return { do: "wait", for: "hosts", what: `offline hosts of wave ${step.wave.name}`, untilMs: view.recountMs };
      break;
    case "run_wave":
      break;
  }
  return { do: step.at, k: step.wave.k };
}

/**
 * A rollout without a successful target has failed, unless it has no targets or its hosts were only offline. Catch-up
 * updates those hosts later.
 */
export function outcomeOf({ succeeded, counts }: Pick<DecideView, "succeeded" | "counts">): FinalState {
  if (succeeded > 0) return "succeeded";
  if (counts === undefined) return "failed";
  const { pending = 0, failed = 0, rolled_back = 0, cancelled = 0 } = counts;
  return failed + rolled_back === 0 && (pending > 0 || cancelled === 0) ? "succeeded" : "failed";
}
