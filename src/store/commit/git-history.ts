/** Writes the history of the branch: the commits, how they arrived, and the content of those without a snapshot. */
import { arrivals, reachable, type Graph, type HistoryEntry } from "../../domain/commit/ancestry.ts";
import type { GitObject } from "../../domain/gitops/kinds.ts";
import type { Withheld } from "../../domain/teams/violation.ts";
import { transaction, type Db, type Pool } from "../database.ts";
import { readGitopsState } from "../gitops/gitops.ts";
import { jsonb } from "../jsonb.ts";

export async function readGraph(db: Db): Promise<Graph> {
  const { rows } = await db.query<Pick<HistoryEntry, "commit" | "parents">>("select commit, parents from git_commits");
  return new Map(rows.map(({ commit, parents }) => [commit, parents]));
}

/** `isCurrent`: the stored commits reflect the last fetch and apply. */
export async function readHistoryState(db: Db): Promise<{ isCurrent: boolean; hasUnread: boolean }> {
  const { rows } = await db.query<{ isCurrent: boolean; hasUnread: boolean }>(
    `select g.seen_commit is null or exists (select from git_history h where (h.head, h.generation) = (g.seen_commit, g.generation)) as "isCurrent",
        exists (select from git_commits where not is_read) as "hasUnread" from gitops_state g`,
  );
  return rows[0] ?? { isCurrent: false, hasUnread: false };
}

/** `entries`: the new commits, newest first. */
export const saveHistory = (pool: Pool, head: string, entries: readonly HistoryEntry[], at: Date): Promise<void> =>
  transaction(pool, async (tx) => {
    const { generation } = await readGitopsState(tx, true);
    await tx.query(
      `insert into git_commits (commit, parents, author, subject, seen_at)
       select c.*, $2 from jsonb_to_recordset($1) as c(commit text, parents text[], author text, subject text) on conflict do nothing`,
      [jsonb(entries.toReversed()), at],
    );
    const graph = await readGraph(tx);
    const { rows } = await tx.query<{ commit: string }>("select commit from snapshots order by generation");
    const arrived = arrivals(
      graph,
      rows.map(({ commit }) => commit),
    );
    const onBranch = reachable(graph, head);
    const commits = [...graph.keys()];
    await tx.query(
      `update git_commits c set on_branch = x.on_branch, applied_as = coalesce(c.applied_as, x.applied_as)
         from unnest($1::text[], $2::boolean[], $3::text[]) as x(commit, on_branch, applied_as)
        where x.commit = c.commit and (c.on_branch <> x.on_branch or c.applied_as is null and x.applied_as is not null)`,
      [commits, commits.map((one) => onBranch.has(one)), commits.map((one) => arrived.get(one) ?? null)],
    );
    await tx.query("update git_commits set is_read = true where not is_read and applied_as = commit");
    await tx.query(
      "insert into git_history (head, generation) values ($1, $2) on conflict (one) do update set head = $1, generation = $2",
      [head, generation],
    );
  });

/** The commits whose content the sync has not read yet, newest first. */
export async function listUnread(db: Db): Promise<string[]> {
  const { rows } = await db.query<{ commit: string }>(
    "select commit from git_commits where not is_read order by seq desc",
  );
  return rows.map(({ commit }) => commit);
}

export type TreeContent =
  | { objects: readonly GitObject[]; withheld?: readonly Withheld[] | undefined }
  | { error: string };

export const hasTree = async (db: Db, tree: string): Promise<boolean> =>
  (await db.query("select from git_trees where tree = $1", [tree])).rowCount === 1;

/** `content` is absent if the tree is stored already. One statement, so that retention never sees an unused tree. */
export async function markRead(db: Db, commit: string, tree: string | null, content?: TreeContent): Promise<void> {
  await db.query(
    `with t as (insert into git_trees (tree, objects, error, withheld)
       select $2, c->'objects', c->>'error', c->'withheld' from (select $3::jsonb as c) x where c is not null on conflict do nothing)
     update git_commits set is_read = true, tree = $2 where commit = $1`,
    [commit, tree, content === undefined ? null : jsonb(content)],
  );
}

/** A commit is kept as long as the snapshot that it arrived with. */
export async function pruneCommits(db: Db, before: Date, limit: number): Promise<number> {
  const { rowCount } = await db.query(
    `delete from git_commits where commit = any(array(select c.commit from git_commits c
       where c.seen_at < $1 and (c.applied_as is not null or not c.on_branch)
         and not exists (select from snapshots s where s.commit = c.applied_as) limit $2 for update skip locked))`,
    [before, limit],
  );
  await db.query("delete from git_trees t where not exists (select from git_commits c where c.tree = t.tree)");
  return rowCount ?? 0;
}
