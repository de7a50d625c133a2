/**
 * What the database believes of a rollout's rows. It counts its tables up to a minute after they have grown by a tenth, and
 * where it expects one row it joins by comparing each with all: for ten thousand hosts one statement then takes minutes.
 * Of open offers and attempts it always expects one, because it mostly counts between rollouts. Statements leave it no choice
 * there: a subquery with `offset 0` is looked up by its key for each row, one after `not in` is read once into a hash table.
 * `test/integration/rollout-growth.test.ts` holds the statements of a rollout against that.
 */
import type { Db } from "./database.ts";

/** Fewer are no matter, whatever the database believes. */
const MANY_TARGETS = 200;
/** Of what the tables had, as the database counted them last. */
const SHARE = 0.25;

/**
 * Has the tables counted when `added` targets would be taken for far fewer. The database expects the average of a new
 * rollout (migration 0052): that is wrong when the tables were small, and there is none while it knows one fleet or number.
 */
export async function tellStatistics(tx: Db, added: number): Promise<void> {
  if (added < MANY_TARGETS) return;
  const { rows } = await tx.query<{ known: number; knowsOne: boolean }>(
    `select min(reltuples)::float8 as known, exists (select from pg_stats where schemaname = current_schema()
        and tablename = 'targets' and n_distinct = 1 and (attname = 'n' and (select min(n) < max(n) from rollouts)
          or attname = 'fleet' and (select min(fleet) < max(fleet) from rollouts))) as "knowsOne"
       from pg_class where oid in ('targets'::regclass, 'attempts'::regclass)`,
  );
  const { known = 0, knowsOne = false } = rows[0] ?? {};
  // Another plan that tells of them at this moment is enough; waiting for it could be waiting in a circle.
  if (added > known * SHARE || knowsOne) await tx.query("analyze (skip_locked) targets, attempts");
}
