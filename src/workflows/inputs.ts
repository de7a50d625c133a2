/** The inputs and results of the rollout engine's workflows. */
import type { Loaded } from "../activities/rollout/read-story.ts";
import type { Direction, FinalState } from "../domain/rollout/phases.ts";

export type CatchUpInput = { fleet: string };

export type RolloutInput = {
  fleet: string;
  n: number;
  /** The history length at which the workflow continues as new between two steps. */
  continueAfter?: number;
  /** Set by continue-as-new: the last decision that an earlier run has recorded. */
  recordedId?: number;
};
export type RolloutResult = { state: FinalState };

export type WaveInput = {
  fleet: string;
  n: number;
  /** The wave index. Null for a rollback or a drain, which cover the whole rollout. */
  k: number | null;
  direction: Direction;
  /** The holds that the parent workflow has seen. */
  holds: string;
  /** Absent up to release 0.3.0. `name` and `waitsFor` are for summaries, and `runId` is for the signal `decided`. */
  story?: { name: string; waitsFor: string; recordedId: number; runId: string };
};
/** `view` is the state of the rollout after the wave. */
export type WaveResult = { reason: "done" | "ending"; view?: Loaded };
