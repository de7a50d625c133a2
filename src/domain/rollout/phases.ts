/** The phases of an attempt and the states of a rollout (docs/internals/rollout-engine.md). */
import { STEPS } from "../brand.ts";

export const PHASES = [
  "pending",
  "offered",
  ...STEPS,
  "applying",
  "health_wait",
  "succeeded",
  "failed",
  "rolled_back",
  "cancelled",
] as const;
export type Phase = (typeof PHASES)[number];

export const FINAL_PHASES = ["succeeded", "failed", "rolled_back", "cancelled"] as const;
export type FinalPhase = (typeof FINAL_PHASES)[number];
export type OpenPhase = Exclude<Phase, FinalPhase>;
/** From `offered` to the end of `health_wait`: what the concurrency cap counts. */
export type InFlightPhase = Exclude<OpenPhase, "pending">;

export const isFinalPhase = (phase: Phase): phase is FinalPhase => (FINAL_PHASES as readonly Phase[]).includes(phase);
export const isFailedPhase = (phase: Phase): boolean => phase === "failed" || phase === "rolled_back";
export const isInFlight = (phase: Phase): phase is InFlightPhase => phase !== "pending" && !isFinalPhase(phase);
/** `counts` has only the phases that occur. */
export const hasInFlight = (counts: Partial<Record<Phase, number>>): boolean =>
  (Object.keys(counts) as Phase[]).some((phase) => isInFlight(phase));

export const countInFlight = (counts: Partial<Record<Phase, number>>): number =>
  (Object.keys(counts) as Phase[]).reduce((sum, phase) => sum + (isInFlight(phase) ? (counts[phase] ?? 0) : 0), 0);

/** Phases in which an attempt can be withdrawn, because the supervisor has not been stopped. */
export const BEFORE_STOP: readonly Phase[] = ["pending", "offered", "downloading", "verifying"];

export const ROLLOUT_STATES = [
  "preparing",
  "waiting_window",
  "waiting_approval",
  "running",
  "baking",
  "paused",
  "rolling_back",
  "succeeded",
  "failed",
  "aborted",
  "rolled_back",
  "superseded",
] as const;
export type RolloutState = (typeof ROLLOUT_STATES)[number];

export const FINAL_STATES = ["succeeded", "failed", "aborted", "rolled_back", "superseded"] as const;
export type FinalState = (typeof FINAL_STATES)[number];
/** Final states that block their change from being planned again until a user acts. */
export const HELD_STATES = ["aborted", "failed", "rolled_back"] as const satisfies readonly FinalState[];
export const isFinalState = (state: RolloutState): state is FinalState =>
  (FINAL_STATES as readonly RolloutState[]).includes(state);

export type WaveState = "pending" | "skipped" | "waiting_approval" | "running" | "baking" | "ended" | "cancelled";
export const isOver = (state: WaveState): boolean => state === "ended" || state === "skipped" || state === "cancelled";
export type Direction = "forward" | "back";
/** The part of an attempt that is being offered: the version or the configuration. */
export type OfferPart = "package" | "config";
/** Why a rollout has permanently stopped making forward offers. */
export type Ending = "abort" | "supersede" | "rollback";

export type PhaseCounts = Record<Phase, number>;
export const noCounts = (): PhaseCounts => Object.fromEntries(PHASES.map((phase) => [phase, 0])) as PhaseCounts;
