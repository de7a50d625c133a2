/** The statuses that the Git host does not have yet. Each commit has one row, so only its newest state is posted. */
import type { CommitState } from "../../domain/commit/commit-state.ts";
import type { Db } from "../database.ts";

export type DuePost = { commit: string; state: CommitState; rejections: number };

export async function readDuePost(db: Db, now: Date): Promise<DuePost | undefined> {
  const { rows } = await db.query<DuePost>(
    "select commit, state, rejections from status_posts where post_at <= $1 order by post_at, seq desc limit 1",
    [now],
  );
  return rows[0];
}

/** Records a successful post. The commit is due again if its state has changed during the post. */
export async function settlePost(db: Db, { commit, state }: DuePost): Promise<void> {
  await db.query(
    "update status_posts set error = null, rejections = 0, post_at = case when state <> $2 then state_at end where commit = $1",
    [commit, state],
  );
}

export async function deferPost(db: Db, { commit, rejections }: DuePost, error: string, until: Date): Promise<void> {
  const values = [commit, rejections, error, until];
  await db.query("update status_posts set rejections = $2, error = $3, post_at = $4 where commit = $1", values);
}

type FailedPost = { commit: string; error: string; unposted: number };

/** The latest failure. Works before the first migration too. */
export async function readFailedPost(db: Pick<Db, "query">): Promise<FailedPost | undefined> {
  if ((await db.query("select where to_regclass('status_posts') is not null")).rowCount === 0) return undefined;
  const { rows } = await db.query<FailedPost>(
    `select commit, error, (select count(post_at)::int from status_posts) as unposted from status_posts
      where post_at is not null and error is not null order by post_at desc limit 1`,
  );
  return rows[0];
}
