/**
 * Keeps planner statistics current for rollout tables. PostgreSQL analyzes a table up to a minute after it grows by a
 * tenth, and uses a nested loop where it expects one row, so with 10,000 hosts one statement can take minutes. It
 * always expects one open offer or attempt, because it mostly analyzes between rollouts. So write statements that
 * have no bad plan:
 *
 * - Read a fact of another row with a scalar subquery that has only the key in its WHERE. A condition there could
 *   select a partial index that PostgreSQL believes to be empty.
 * - Join on a whole unique key. Do not join two tables that both have a condition on `fleet` and `n`: PostgreSQL may
 *   expect one row of each, and compare every row with every other. `ITS_TARGET` and `ITS_ATTEMPT` force the lookup.
 * - Pass a batch of keys as `unnest((select $1))`. The planner then assumes ten, looks each up, and keeps the plan.
 * - A subquery after `not in`, or after `in` within an OR, is hashed once.
 *
 * `test/integration/rollouts/rollout-growth.test.ts` checks the plans, and `scripts/planner-hints.test.ts` limits the hints.
 */
import type { Db } from "./database.ts";

/** With fewer new targets than this, stale statistics do no harm. */
const MANY_TARGETS = 200;
/** The tables are analyzed if they grow by more than this fraction of their last counted size. */
const SHARE = 0.25;

/**
 * Analyzes the tables if PostgreSQL would underestimate the `added` targets. It assumes that a new rollout has the
 * average size (migration 0052), which is wrong if the tables were small, and unavailable while it knows only one fleet
 * or rollout number.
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
  // If another plan is analyzing the tables, that is enough. Waiting for it could deadlock.
  if (added > known * SHARE || knowsOne) await tx.query("analyze (skip_locked) targets, attempts");
}
