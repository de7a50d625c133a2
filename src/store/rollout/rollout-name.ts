/** Identifies a rollout. `n` is 0 for the catch-up of a fleet. */

export type RolloutName = { fleet: string; n: number };

/** SQL for the number of a fleet's first rollout. Those before it belong to a deleted fleet of the same name. */
export const firstNumberOf = (fleet: string): string =>
  `coalesce((select first_n from fleets where name = ${fleet}), 1)`;

/** SQL: the rollout with the alias `r` belongs to the fleet `f`, under its present name or a former one. */
export const belongsTo = (r: string, f: string): string =>
  `(${r}.fleet = ${f}.name and ${r}.next_fleet_n is null or (${f}.former_names->>${r}.fleet)::int >= ${r}.n
    and ((${f}.former_names->>${r}.fleet)::int < ${r}.next_fleet_n) is not false)`;

/** SQL: the rollouts with these aliases have one fleet name, and no new fleet took that name between them. */
export const inOneSeries = (a: string, b: string): string =>
  `${a}.fleet = ${b}.fleet and ${a}.next_fleet_n is not distinct from ${b}.next_fleet_n`;
