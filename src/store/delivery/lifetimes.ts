/** The hosts from which flow reports are expected. */
import { EXPECTED_FOR_MS, type Lifetime } from "../../domain/data-flow/delivery/coverage.ts";
import { MINUTE_MS } from "../../domain/data-flow/delivery/minute-sums.ts";
import { hasDeparted, hasSaidGoodbye } from "../agent/departures.ts";
import type { Db } from "../database.ts";
import { msOf } from "../epoch-ms.ts";

/**
 * By fleet, the hosts that have had figures or are newer than `sinceMs`. A host that only lost its connection may still
 * carry data.
 */
export async function readLifetimes(
  db: Db,
  fleets: readonly string[],
  sinceMs: number,
): Promise<Map<string, Lifetime[]>> {
  const { rows } = await db.query<Lifetime & { fleet: string }>(
    `select w.fleet, ${msOf("greatest(a.first_seen_at, $2)")} as "fromMs",
        case when a.connected then null
          when ${hasDeparted("a.uid")} or ${hasSaidGoodbye("a.uid")} then ${msOf("a.changed_at")} end as "toMs",
        case when h.at < $4 then ${msOf("greatest(h.at, $2)")} end as "silentFromMs",
        count(*)::int as hosts, coalesce(sum(h.received_rate), 0)::float8 as rate
       from wanted w join agents a on a.uid = w.host left join flow_hosts h on h.host = w.host
      where w.fleet = any($1) and a.kind = 'collector' and (h.samples > 0 and h.at > $3 or a.first_seen_at > $2)
      group by 1, 2, 3, 4`,
    [[...new Set(fleets)], new Date(sinceMs), new Date(sinceMs - EXPECTED_FOR_MS), new Date(sinceMs + MINUTE_MS)],
  );
  return Map.groupBy(rows, ({ fleet }) => fleet);
}
