/** What each follower has observed of its leader. */
import type { Backlog } from "../../domain/promotion/backlog.ts";
import type { Pin } from "../../domain/promotion/pins.ts";
import type { Soak } from "../../domain/promotion/soak.ts";
import type { Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";

/** `key` and `leaderKey`: the changes of the two fleets that were compared. */
export type Comparison = { key: string | null; leaderKey: string | null; pins: Pin[]; differingSetting: string | null };
/** Release 0.3.0 stored no `backlog`. */
export type FollowerState = { leader: string; comparison: Comparison; soak: Soak; backlog?: Backlog | null };

/**
 * Call this first in its transaction. It serializes promotion checks, and gives each a consistent view that includes
 * the previous check's writes.
 */
export async function lockFollowers(tx: Db): Promise<void> {
  await tx.query("set transaction isolation level repeatable read");
  await tx.query("lock table followers in share row exclusive mode");
}

export async function readFollowers(db: Db): Promise<Map<string, FollowerState>> {
  const { rows } = await db.query<{ fleet: string; state: FollowerState }>("select fleet, state from followers");
  return new Map(rows.map(({ fleet, state }) => [fleet, state]));
}

export async function writeFollower(db: Db, fleet: string, state: FollowerState): Promise<void> {
  await db.query(
    "insert into followers (fleet, state) values ($1, $2) on conflict (fleet) do update set state = excluded.state",
    [fleet, jsonb(state)],
  );
}

export async function forgetFollowers(db: Db, fleets: readonly string[]): Promise<void> {
  if (fleets.length > 0) await db.query("delete from followers where fleet = any($1)", [fleets]);
}
