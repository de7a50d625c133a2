/** The slots of `maxConcurrent`, which a fleet's rollout and its catch-up share. */
import { capOf, NEW_HOST_INTENTS, type Slots } from "../../domain/rollout/offer-queues.ts";
import type { Db } from "../database.ts";
import { hasAttemptInFlight, IN_FLIGHT_PHASES, reachableTargets } from "./counts.ts";
import { firstNumberOf } from "./rollout-name.ts";
import type { RolloutRow } from "./rollouts.ts";

/**
 * Members of fleet `$1` that are connected, or restarting for an update. It starts from the offline collectors of all fleets or
 * from the members, whichever are fewer.
 */
const CONNECTED_MEMBERS = `(
  with members as (select coalesce(sum(count), 0) as count from member_counts where fleet = $1),
    offline as materialized (select uid from agents where not connected and kind <> 'updater' limit (select count from members)),
    fewer as (select (select count(*) from offline) < (select count from members) as is_offline)
  select (select count from members) - count(*) from (
      select uid from offline c where (select is_offline from fewer) and (select fleet = $1 from wanted where host = c.uid)
      union all
      select host from wanted w where not (select is_offline from fewer) and fleet = $1
        and (select not connected from agents where uid = w.host)) c
    where not ${hasAttemptInFlight("c.uid")})::int`;

/** SQL: the rollout `n` of the name `$1` is that of an earlier fleet, which shares no slots with the present one. */
export const isOfEarlierFleet = (n: string): string => `(${n} between 1 and ${firstNumberOf("$1")} - 1)`;

export async function readSlots(
  db: Db,
  { fleet, n, ending, policy: { maxConcurrent: share } }: RolloutRow,
): Promise<Slots> {
  // A rollback also returns hosts that have left the fleet.
  const { rows } = await db.query<{ hosts: number | null; inFlight: number; trials: number }>(
    `select case when $4 then greatest(case when not ${isOfEarlierFleet("$2")} then ${CONNECTED_MEMBERS} end,
          case when $5 then ${reachableTargets("direction = 'back'")} end) end as hosts,
        ((select coalesce(sum(count), 0) from attempt_counts where fleet = $1 and takes_slot
          and ${isOfEarlierFleet("n")} = ${isOfEarlierFleet("$2")}) - count(*))::int as "inFlight",
        count(*) filter (where intent = 'first_trial')::int as trials
       from attempts where fleet = $1 and n = 0 and finished_at is null and phase in ${IN_FLIGHT_PHASES}
        and intent = any($3) and code is distinct from 'moved' and not ${isOfEarlierFleet("$2")}`,
    [fleet, n, NEW_HOST_INTENTS, "percent" in share, ending === "rollback"],
  );
  const { hosts, inFlight, trials } = rows[0] ?? { hosts: 0, inFlight: 0, trials: 0 };
  return { cap: capOf(share, hosts ?? 0), inFlight, trials };
}
