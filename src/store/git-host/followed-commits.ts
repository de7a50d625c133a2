/** Which commits get a status on the Git host, and which of them to check next. It locks no row of a sync or rollout. */
import type { CommitState } from "../../domain/commit/commit-state.ts";
import { transaction, type Db, type Pool } from "../database.ts";

/** The limit per push, so that an imported history causes no flood. */
const MAX_NEW = 20;
/** How many commits and rollouts are checked again after a change, to catch a late rollback, retry or revert. */
const RECENT = 10;

type Position = { head: string; seq: bigint; fingerprint: string };

/** Follows new commits, and schedules checks if Git or a rollout has changed. The first call follows only the head. */
export async function followCommits(pool: Pool, now: Date): Promise<void> {
  const { rows } = await pool.query<Position>(
    `select * from (select head, (select coalesce(max(seq), 0) from git_commits) as seq, concat_ws(' ', head, generation,
         (select sum(hashtext(concat(fleet, n, state, ending))) from rollouts where kind = 'change')) as fingerprint
       from git_history) p where not exists (select from status_cursor c where (c.seq, c.fingerprint) = (p.seq, p.fingerprint))`,
  );
  const [position] = rows;
  if (position !== undefined) await transaction(pool, (tx) => advance(tx, position, now));
}

async function advance(tx: Db, { head, seq, fingerprint }: Position, now: Date): Promise<void> {
  await tx.query(
    "insert into status_cursor (seq, fingerprint) values ($1, $2) on conflict (one) do update set fingerprint = $2",
    [seq, fingerprint],
  );
  await tx.query(
    `insert into status_posts (commit, seq, state_at, check_at)
     select commit, seq, $2, $2 from git_commits where commit = $1 or seq > (select seq from status_cursor)
      order by commit = $1 desc, seq desc limit $3 on conflict do nothing`,
    [head, now, MAX_NEW],
  );
  await tx.query("update status_cursor set seq = $1", [seq]);
  await tx.query(
    `update status_posts set check_at = least(check_at, $2) where commit = $1 or commit in (
       (select commit from status_posts order by seq desc limit $3) union
       select commit from git_commits where applied_as in
         (select commit from rollouts where kind = 'change' order by state_at desc limit $3))`,
    [head, now, RECENT],
  );
  await tx.query(
    `delete from status_posts p where coalesce(check_at, claimed_until, post_at) is null
        and not exists (select from git_commits c where c.commit = p.commit)`,
  );
}

/** Forgets all followed commits. If statuses are turned on again, following restarts at the head. */
export async function stopFollowing(db: Db): Promise<void> {
  await db.query("delete from status_cursor");
  await db.query("delete from status_posts");
}

export type Claim = { commit: string; state: CommitState | null; stateAt: Date; until: Date };

/** Takes a commit that is due, so that only one worker computes it. Unfinished commits get a minute's head start. */
export async function claimCheck(db: Db, now: Date, until: Date): Promise<Claim | undefined> {
  const { rows } = await db.query<Claim>(
    `update status_posts set check_at = null, claimed_until = $2 where commit = (
       select commit from status_posts where coalesce(claimed_until, check_at) <= $1
        order by coalesce(claimed_until, check_at)
          + case when state not in ('pending', 'rolling_out', 'paused') then interval '1 minute' else '0' end, seq desc
        limit 1 for update skip locked)
     returning commit, state, state_at as "stateAt", claimed_until as until`,
    [now, until],
  );
  return rows[0];
}

type Checked = { state: CommitState | null; stateAt: Date; checkAt: Date | null };

/**
 * Stores the result of a check, and schedules a post if the state changed. Does nothing if another worker has taken
 * over the claim.
 */
export async function saveCheck(db: Db, { commit, until }: Claim, { state, stateAt, checkAt }: Checked): Promise<void> {
  await db.query(
    `update status_posts set state = $3, state_at = $4, check_at = least(check_at, $5), claimed_until = null,
        post_at = case when state is distinct from $3 then least(post_at, $4) else post_at end
      where commit = $1 and claimed_until = $2`,
    [commit, until, state, stateAt, checkAt],
  );
}
