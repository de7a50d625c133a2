/** Reads what the updated hosts of a rollout have reported since their update. */
import {
  summarizeDelivery,
  type RolloutDelivery,
  type UpdatedHosts,
} from "../../domain/data-flow/delivery/rollout-delivery.ts";
import { FLOW_TIMING } from "../../domain/data-flow/summary.ts";
import { hasDeparted } from "../agent/departures.ts";
import { mayBeInFlight } from "../data-flow/flow-reports.ts";
import type { Db } from "../database.ts";

const FLUSH_MS = "coalesce((select flush_ms from queue_exemptions where fleet = $1 and n = $2), 0)";

/** Undefined if no host is updated, or if a later rollout has started: the reports then describe that one. */
export async function readRolloutDelivery(
  db: Db,
  { fleet, n }: { fleet: string; n: number },
): Promise<RolloutDelivery | undefined> {
  const { rows } = await db.query<Omit<UpdatedHosts, "example"> & { example: string | null }>(
    `select g.*, (select host_name from agents where uid = g.host::uuid) as example from (
       select count(*)::int as count, min(a.host::text collate "C") as host, h.silence,
           (h.rates is not null and h.at > a.at and h.at > now() - interval '${FLOW_TIMING.staleAfterMs} ms') is true as "isReporting",
           (h.sent_at > a.at) is true as "hasSent", (h.received_at > a.at) is true as "hasReceived",
           (h.stalled_since is not null and h.stalled_at > a.at and not ${mayBeInFlight("h", FLUSH_MS)}) is true as "isStalled",
           (h.stalled_at > h.stalled_since) is true as "isStalledAgain", ${mayBeInFlight("h", FLUSH_MS)} is true as "isUnderway",
           (h.received_at > a.offered_at - interval '${FLOW_TIMING.staleAfterMs} ms'
             and h.quiet_ms > greatest(h.pause_ms, ${FLOW_TIMING.restEveryMs})) is true as "hadTrafficBefore",
           (select case when c.status->>'cause' = 'lost' or c.status->'isLosing' = 'true'
                 and (select finished_at is null from rollouts where fleet = $1 and n = $2) then 'lost' else 'other' end
              from flow_checks c where (c.fleet, c.n, c.host) = ($1, $2, a.host)
               and (c.state = 'unconfirmed' or c.state = 'no_evidence' and c.status->'isLosing' = 'true')) as doubt
         from (select host, offered_at, coalesce(health_from, finished_at) as at from attempts
             where fleet = $1 and n = $2 and direction = 'forward' and phase = 'succeeded' and not is_replaced) a
           left join flow_hosts h on h.host = a.host
        where not ${hasDeparted("a.host")}
          and not exists (select from rollouts where fleet = $1 and n > $2 and started_at is not null)
        group by 3, 4, 5, 6, 7, 8, 9, 10, 11) g`,
    [fleet, n],
  );
  return summarizeDelivery(rows.map((it) => ({ ...it, example: it.example ?? "a deleted host" })));
}
