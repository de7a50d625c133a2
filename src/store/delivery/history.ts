/** Stores and reads fleets' throughput history. */
import {
  HISTORY_HOURS,
  mergePeriods,
  rangeStart,
  RESOLUTIONS,
  type Period,
} from "../../domain/data-flow/delivery/history.ts";
import { transaction, type Db, type Pool } from "../database.ts";
import { msOf } from "../epoch-ms.ts";
import { jsonb } from "../jsonb.ts";

/** The driver parses JSON several times faster than arrays. */
const COLUMNS = `${msOf("at")} as "atMs", minutes, seconds, to_json(series) as series, to_json(items) as items,
  to_json(failed) as failed, missing_seconds as "missingSeconds"`;

export async function insertPeriods(db: Db, periods: readonly (Period & { fleet: string })[]): Promise<void> {
  await db.query(
    `insert into flow_history (fleet, at, minutes, seconds, series, items, failed, missing_seconds)
     select fleet, to_timestamp("atMs" / 1000), minutes, seconds, series, items, failed, coalesce("missingSeconds", 0)
       from jsonb_to_recordset($1)
       as p(fleet text, "atMs" float8, minutes smallint, seconds real, series int[], items real[], failed real[], "missingSeconds" real)
     on conflict do nothing`,
    [jsonb(periods)],
  );
}

/** Returns the periods oldest first. */
export async function readPeriods(db: Db, fleet: string, fromMs: number, toMs: number): Promise<Period[]> {
  const { rows } = await db.query<Period>(
    `select ${COLUMNS} from flow_history where fleet = $1 and at >= $2 and at < $3 order by at`,
    [fleet, new Date(fromMs), new Date(toMs)],
  );
  return rows;
}

/** Merges old periods into longer ones, and deletes the oldest. Several workers may run it at once. */
export async function downsampleHistory(pool: Pool, now: Date, signal?: AbortSignal): Promise<void> {
  const expired = new Date(rangeStart(HISTORY_HOURS, 60, now.getTime()));
  const { rows } = await pool.query<{ fleet: string }>("select fleet from fleet_delivery");
  for (const { fleet } of rows) {
    signal?.throwIfAborted();
    await transaction(pool, async (tx) => {
      await tx.query("delete from flow_history where fleet = $1 and at < $2", [fleet, expired]);
      for (const [i, { minutes }] of RESOLUTIONS.slice(1).entries())
        await mergeBefore(tx, fleet, minutes, rangeStart(RESOLUTIONS[i]?.hours ?? 0, minutes, now.getTime()));
      await tx.query("delete from fleet_delivery where fleet = $1 and minute < $2", [fleet, expired]);
    });
  }
}

async function mergeBefore(tx: Db, fleet: string, minutes: number, beforeMs: number): Promise<void> {
  const { rows } = await tx.query<Period>(
    `with merged as (delete from flow_history where fleet = $1 and minutes < $2 and at < $3 returning *)
     select ${COLUMNS} from merged order by at`,
    [fleet, minutes, new Date(beforeMs)],
  );
  if (rows.length > 0)
    await insertPeriods(
      tx,
      mergePeriods(rows, minutes).map((it) => ({ ...it, fleet })),
    );
}

export type Marker = { n: number; at: Date; state: string; commit: string; version: string | null };

/** The newest rollouts that started in the range, oldest first. */
export async function readMarkers(db: Db, fleet: string, fromMs: number, limit: number): Promise<Marker[]> {
  const { rows } = await db.query<Marker>(
    `select n, started_at as at, state, commit, version from rollouts
      where fleet = $1 and kind = 'change' and started_at >= $2 order by n desc limit $3`,
    [fleet, new Date(fromMs), limit],
  );
  return rows.toReversed();
}
