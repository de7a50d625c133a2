/** Requests for frequent flow reports. The API process that has the updater's connection passes them on. */
import { CHANNELS } from "../../domain/channels.ts";
import { FLOW_TIMING } from "../../domain/data-flow/summary.ts";
import { FLOW_LIMITS, type WatchRequest } from "../../domain/data-flow/wire.ts";
import { notify, type Db } from "../database.ts";

/**
 * Asks the updaters of these collectors to report now, and then every `everyMs` for `forMs`. The latest call for a host
 * wins. A call that repeats a watch with more than half of `forMs` left writes nothing, so callers can repeat it freely.
 */
export async function watchFlow(
  db: Db,
  hosts: readonly string[],
  { forMs, everyMs = FLOW_TIMING.fastEveryMs }: { forMs: number; everyMs?: number },
): Promise<void> {
  if (hosts.length === 0) return;
  const { rowCount } = await db.query(
    `insert into flow_watches (host, every_ms, until)
     select a.uid, $2, now() + $3::float8 * interval '1 ms' from agents a left join flow_watches w on w.host = a.uid
      where a.uid = any($1::uuid[])
        and (w.host is null or w.every_ms <> $2 or w.until < now() + $3::float8 * interval '0.5 ms')
      order by a.uid
     on conflict (host) do update set every_ms = excluded.every_ms, until = excluded.until`,
    [hosts, Math.round(everyMs), Math.min(forMs, FLOW_LIMITS.maxWatchMs)],
  );
  if ((rowCount ?? 0) > 0) await notify(db, CHANNELS.flowWatches);
}

/** `id` changes when the watch is renewed. `forMs` is the time that is left. */
export type FlowWatch = WatchRequest & { updater: string; id: string };

export async function readFlowWatches(db: Db): Promise<FlowWatch[]> {
  const { rows } = await db.query<FlowWatch>(
    `select u.uid as updater, w.until::text as id, w.every_ms as "everyMs",
            ceil(extract(epoch from w.until - now()) * 1000)::int as "forMs"
       from flow_watches w join agents u on u.collector_uid = w.host and u.link = 'linked' where w.until > now()`,
  );
  return rows;
}
