/** Identifies a rollout. `n` is 0 for the catch-up of a fleet. */

export type RolloutName = { fleet: string; n: number };

/** SQL for the number of a fleet's first rollout. Those before it belong to a deleted fleet of the same name. */
export const firstNumberOf = (fleet: string): string =>
  `coalesce((select first_n from fleets where name = ${fleet}), 1)`;
