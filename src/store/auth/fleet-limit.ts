/** Limits queries to some fleets, and finds the fleet of the objects that requests name. */
import type { Db } from "../database.ts";
import { belongsTo, type RolloutName } from "../rollout/rollout-name.ts";
import { certificateLimit } from "./certificate-limits.ts";

/** SQL for `isWithin`. `limit` is a parameter or column with a `FleetLimit`. */
export const withinLimit = (limit: string, fleet: string): string =>
  `(${limit}::text[] is null or ${fleet} like any((select replace(${limit}::text[]::text, '*', '%')::text[])::text[]))`;

/** SQL for the `FleetLimit` of an agent's credential: its enrollment token or its client certificate. */
export const credentialFleets = (credential: string): string => `case
  when ${credential} like 'cert:%' then ${certificateLimit("fleets", credential)}
  when ${credential} like 'token:________-%' then
    (select et.fleets from enrollment_tokens et where et.id = substr(${credential}, 7)::uuid) end`;

/**
 * SQL that lists a table's distinct fleets as `f.fleet`, with one lookup in its `fleet` index per fleet. A page then
 * reads each fleet's newest rows by index, however many newer rows other fleets have.
 */
export const fleetsIn = (table: string): string =>
  `(with recursive names (fleet) as (select min(fleet) from ${table}
     union all select (select min(fleet) from ${table} where fleet > names.fleet) from names where fleet is not null)
    select fleet from names) f`;

/** SQL for the fleet of agent `a`. An updater has its collector's fleet only if their link is verified. */
export const AGENT_FLEET = `coalesce(
  (select fleet from wanted where host = case when a.kind = 'updater' and a.link = 'linked' then a.collector_uid else a.uid end),
  (select fleet from first_installs where updater = a.uid))`;

/** Null if the agent is unassigned or unknown. A deleted host's failure logs stay with the fleet of its last attempt. */
export async function readAgentFleet(db: Db, uid: string): Promise<string | null> {
  const { rows } = await db.query<{ fleet: string | null }>("select agent_fleet($1) as fleet", [uid]);
  return rows[0]?.fleet ?? null;
}

/** The fleets of the hosts that use a credential: clones can be in several. `[null]` if none is in a fleet. */
export async function readCredentialFleets(db: Db, id: string): Promise<(string | null)[]> {
  const { rows } = await db.query<{ fleet: string | null }>(
    `select distinct fleet from (select a.kind, ${AGENT_FLEET} as fleet from agents a where a.host_credential = $1) x
      where fleet is not null or kind = 'collector'`,
    [id],
  );
  return rows.length === 0 ? [null] : rows.map(({ fleet }) => fleet);
}

/** The later names of a rollout's fleet, if a new fleet has taken the name under which the rollout is stored. */
export async function readLaterNames(db: Db, { fleet, n }: RolloutName): Promise<string[]> {
  const { rows } = await db.query<{ name: string }>(
    `select f.name from rollouts r join fleets f on ${belongsTo("r", "f")}
      where r.fleet = $1 and r.n = $2 and r.next_fleet_n is not null order by 1`,
    [fleet, n],
  );
  return rows.map(({ name }) => name);
}
