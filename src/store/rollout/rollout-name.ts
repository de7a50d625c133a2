/** Identifies a rollout. `n` is 0 for the catch-up of a fleet. */

export type RolloutName = { fleet: string; n: number };
