/** When a rollout opened its last offer. */
import type { Db } from "../database.ts";

export async function lastOfferAt(db: Db, fleet: string, n: number): Promise<Date | null> {
  const { rows } = await db.query<{ at: Date | null }>(
    "select max(opened_at) as at from offers where fleet = $1 and n = $2 and direction in ('forward', 'back')",
    [fleet, n],
  );
  return rows[0]?.at ?? null;
}
