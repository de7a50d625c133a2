/**
 * Artifacts that depots must not drop by mistake: those that are pinned, installed or being delivered to a host.
 * Computed once per replication run and stored with it, so that every depot gets the same list.
 */
import type { Db } from "../database.ts";
import { usersOfAll, type UserKind } from "./release-users.ts";

export type Pins = { held: string[]; released: string[] };

/** A mention in Git alone does not pin an artifact, since any commit can change it. */
const PINNING: readonly UserKind[] = ["pin", "installed", "before", "offer", "rollout"];

/**
 * `held`: desired digests of releases in use. `released`: digests that were once verified and are no longer desired.
 * They were dropped deliberately, after a check that their release is not in use, or for a republished archive.
 */
export async function readDepotPins(db: Db): Promise<Pins> {
  const users = await usersOfAll(db);
  const inUse = Array.from(users).flatMap(([key, needs]) =>
    needs.some(({ kind }) => PINNING.includes(kind)) ? [key] : [],
  );
  const { rows } = await db.query<Pins>(
    `select coalesce((select array_agg(distinct encode(sha256, 'hex')) from artifacts
         where wanted and distribution || ' ' || version = any($1)), '{}') as held,
       coalesce((select array_agg(distinct encode(a.sha256, 'hex')) from (
           select sha256 from artifacts where not wanted and verification is not null and sha256 is not null
           union all select unnest(replaced_sha256) from artifacts) a
         where not exists (select from artifacts o where o.wanted and o.sha256 = a.sha256)), '{}') as released`,
    [inUse],
  );
  const { held, released } = rows[0] ?? { held: [], released: [] };
  return { held: held.toSorted(), released: released.toSorted() };
}

export async function saveDepotPins(db: Db, execution: string): Promise<void> {
  const { held, released } = await readDepotPins(db);
  await db.query("update replication_executions set held = $2, released = $3 where id = $1 and held is null", [
    execution,
    held,
    released,
  ]);
}

/** The pins that this replication run decided on. Empty for a run that an older version started. */
export async function depotPinsOf(db: Db, execution: string): Promise<Partial<Pins>> {
  const { rows } = await db.query<{ held: string[] | null; released: string[] | null }>(
    "select held, released from replication_executions where id = $1",
    [execution],
  );
  const { held, released } = rows[0] ?? { held: null, released: null };
  return held === null || released === null ? {} : { held, released };
}
