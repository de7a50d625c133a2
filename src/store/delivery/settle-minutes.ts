/**
 * Turns the sums of all API processes into each fleet's history and incident. Reports drive this, so it needs no
 * workflow. A minute's history, incident and notification commit together.
 */
import { periodOf, type Period } from "../../domain/data-flow/delivery/history.ts";
import { followIncident, type Incident } from "../../domain/data-flow/delivery/incident.ts";
import { MINUTE_MS, MinuteTotals, type MinuteSums } from "../../domain/data-flow/delivery/minute-sums.ts";
import { findLosses, observeMinute, type Stream } from "../../domain/data-flow/delivery/watch-streams.ts";
import { FLOW_TIMING } from "../../domain/data-flow/summary.ts";
import { transaction, type Db, type Pool } from "../database.ts";
import { msOf } from "../epoch-ms.ts";
import { appendEvent } from "../events.ts";
import { jsonb } from "../jsonb.ts";
import { noteIncident, noteIncidentEnd } from "../notify/notify-delivery.ts";
import { insertPeriods } from "./history.ts";
import { readLifetimes } from "./lifetimes.ts";
import { retireRemoved, traceLosses } from "./loss-causes.ts";
import { partialLosses, type LostHosts } from "../../domain/data-flow/delivery/lost-hosts.ts";
import { readLostHosts } from "./lost-hosts.ts";

/** How long an API process may keep sums in memory. */
export const SUMS_FLUSH_MS = 20_000;
/** The time from the start of a minute until every process has stored all reports that cover that minute. */
export const SETTLED_AFTER_MS = MINUTE_MS + FLOW_TIMING.restEveryMs + SUMS_FLUSH_MS + 10_000;
const LOCK = 7_319_100;

export async function storeSums(db: Db, sums: readonly MinuteSums[]): Promise<void> {
  const minutes = Array.from(
    Map.groupBy(sums, ({ minuteMs }) => minuteMs),
    ([ms, fleets]) => ({ ms, fleets }),
  );
  await db.query(
    `insert into flow_sums (minute, fleets)
     select to_timestamp(ms / 1000), fleets from jsonb_to_recordset($1) as s(ms float8, fleets jsonb)`,
    [jsonb(minutes)],
  );
}

export async function tryLock(tx: Db): Promise<boolean> {
  const { rows } = await tx.query<{ ours: boolean }>("select pg_try_advisory_xact_lock($1) as ours", [LOCK]);
  return rows[0]?.ours === true;
}

export type Watched = { fleet: string; minuteMs: number; streams: Stream[]; incident: Incident | null };

/** Processes the minutes whose sums are complete. Does nothing while another process is doing so. */
export function settleMinutes(pool: Pool, now: Date): Promise<void> {
  return transaction(pool, async (tx) => {
    const due = (await tryLock(tx)) ? await takeDue(tx, now) : [];
    if (due.length === 0) return;
    const fleets = due.map(({ fleet }) => fleet);
    const stored = await readWatched(tx, fleets);
    const lost = await readLostHosts(tx, fleets, now);
    const lifetimes = await readLifetimes(tx, fleets, due[0]?.minuteMs ?? 0);
    const changed = new Map<string, Watched>();
    const periods: (Period & { fleet: string })[] = [];
    for (const sums of due) {
      const { fleet, minuteMs } = sums;
      const before = changed.get(fleet) ?? stored.get(fleet) ?? { fleet, minuteMs: 0, streams: [], incident: null };
      // A late report must not count a minute twice. A minute in the future is from a clock that was corrected since.
      if (minuteMs <= before.minuteMs && before.minuteMs < now.getTime()) continue;
      const after = await settle(tx, before, sums, lost.get(fleet) ?? [], now);
      changed.set(fleet, after);
      periods.push({ ...periodOf(sums, after.streams, lifetimes.get(fleet)), fleet });
    }
    await writeWatched(tx, [...changed.values()]);
    await insertPeriods(tx, periods);
  });
}

async function settle(
  tx: Db,
  before: Watched,
  sums: MinuteSums,
  lost: readonly LostHosts[],
  now: Date,
): Promise<Watched> {
  const { fleet, minuteMs } = sums;
  const streams = await retireRemoved(tx, fleet, observeMinute(before.streams, sums), before.streams);
  const found = findLosses(streams);
  const losses = await traceLosses(tx, fleet, [...found, ...partialLosses(lost, streams, found)], before.incident);
  const { incident, event } = followIncident(before.incident, losses, minuteMs);
  if (event === "stopped" && incident !== null) await noteIncident(tx, fleet, incident, now);
  if (event === "resumed" && before.incident !== null) await noteIncidentEnd(tx, fleet, before.incident, now);
  if (JSON.stringify(shownOf(incident)) !== JSON.stringify(shownOf(before.incident)))
    await appendEvent(tx, `fleet:${fleet}`, { fleet });
  return { fleet, minuteMs, streams, incident };
}

const shownOf = (incident: Incident | null): unknown =>
  incident?.losses.map(({ kind, share, hasEnded }) => [kind, share, hasEnded]);

async function takeDue(tx: Db, now: Date): Promise<MinuteSums[]> {
  const { rows } = await tx.query<{ fleets: MinuteSums[] }>(
    "delete from flow_sums where minute <= $1 returning fleets",
    [new Date(now.getTime() - SETTLED_AFTER_MS)],
  );
  const totals = new MinuteTotals();
  for (const { fleets } of rows) for (const sums of fleets) totals.add(sums);
  return totals.list();
}

export async function readWatched(db: Db, fleets: readonly string[]): Promise<Map<string, Watched>> {
  const { rows } = await db.query<Watched>(
    `select fleet, ${msOf("minute")} as "minuteMs", streams, incident from fleet_delivery where fleet = any($1)`,
    [[...new Set(fleets)]],
  );
  return new Map(rows.map((row) => [row.fleet, row]));
}

export async function writeWatched(tx: Db, fleets: readonly Watched[]): Promise<void> {
  await tx.query(
    `insert into fleet_delivery (fleet, minute, streams, incident)
     select fleet, to_timestamp("minuteMs" / 1000), streams, incident
       from jsonb_to_recordset($1) as w(fleet text, "minuteMs" float8, streams jsonb, incident jsonb)
     on conflict (fleet) do update set minute = excluded.minute, streams = excluded.streams, incident = excluded.incident`,
    [jsonb(fleets)],
  );
}
