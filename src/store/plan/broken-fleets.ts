/** The fleets whose last plan threw. */
import type { BrokenFleet } from "../../domain/explain/explain-broken-fleet.ts";
import type { Db } from "../database.ts";
import { appendEvent } from "../events.ts";

type Failed = { fleet: string; error: string; arriving: readonly string[] };

/** Returns since when the fleet has been broken, and in how many consecutive rounds it has failed. */
export async function markBroken(
  tx: Db,
  { fleet, error, arriving }: Failed,
  now: Date,
): Promise<{ since: Date; failures: number }> {
  const { rows } = await tx.query<{ since: Date; failures: number }>(
    `insert into broken_fleets as b (fleet, error, since, tried_at, arriving) values ($1, $2, $3, $3, $4)
     on conflict (fleet) do update set error = excluded.error, tried_at = excluded.tried_at, failures = b.failures + 1,
       arriving = excluded.arriving
     returning since, failures`,
    [fleet, error, now, arriving],
  );
  await appendEvent(tx, `fleet:${fleet}`, { fleet, broken: true });
  return rows[0] ?? { since: now, failures: 1 };
}

export async function clearBroken(tx: Db, fleets: readonly string[]): Promise<void> {
  await tx.query("delete from broken_fleets where fleet = any($1::text[])", [fleets]);
  for (const fleet of fleets) await appendEvent(tx, `fleet:${fleet}`, { fleet, broken: false });
}

export async function readBrokenFleets(db: Db): Promise<BrokenFleet[]> {
  const { rows } = await db.query<BrokenFleet>(
    `select fleet, error, since, tried_at as "triedAt" from broken_fleets order by fleet`,
  );
  return rows;
}

/** The broken fleet that a host is in, or is about to join. */
export async function readBrokenFleetOf(db: Db, host: string, fleet: string | null): Promise<BrokenFleet | undefined> {
  const { rows } = await db.query<BrokenFleet>(
    `select fleet, error, since, tried_at as "triedAt" from broken_fleets
      where fleet = $2 or $1::uuid = any(arriving) order by fleet limit 1`,
    [host, fleet],
  );
  return rows[0];
}

/** A single failure, such as a deadlock, is retried at once and sends no notification. */
export const NOTIFY_AT_FAILURES = 2;

export async function readNotifiedBroken(db: Db): Promise<string[]> {
  const { rows } = await db.query<{ fleet: string }>("select fleet from broken_fleets where failures >= $1", [
    NOTIFY_AT_FAILURES,
  ]);
  return rows.map(({ fleet }) => fleet);
}
