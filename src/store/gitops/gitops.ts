/** Git state as rows: the sync status, validated revisions with their issues, and applied snapshots. */
import type { Change } from "../../domain/gitops/change.ts";
import type { Excerpt } from "../../domain/gitops/excerpt.ts";
import type { Issue } from "../../domain/gitops/issue-codes.ts";
import type { GitObject } from "../../domain/gitops/kinds.ts";
import type { Snapshot } from "../../domain/gitops/snapshot.ts";
import { afterSync, type SyncEvent, type SyncState } from "../../domain/gitops/sync-state.ts";
import type { Withheld } from "../../domain/teams/violation.ts";
import type { Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";
import { maskIssue } from "../../domain/gitops/mask-issues.ts";

type SnapshotRow = { commit: string; generation: bigint; author: string; subject: string; objects: GitObject[] };

/** The applied snapshot, or undefined before the first valid revision. */
export async function readSnapshot(db: Db): Promise<Snapshot | undefined> {
  const { rows } = await db.query<SnapshotRow>(
    `select s.commit, s.generation, s.author, s.subject, s.objects
       from snapshots s join gitops_state g on g.applied_commit = s.commit`,
  );
  const row = rows[0];
  return row === undefined ? undefined : { ...row, generation: Number(row.generation) };
}

export type GitopsState = SyncState & {
  appliedAt: Date | null;
  checkedAt: Date | null;
  generation: number;
  /** Grows with each change of the row. */
  rev: number;
  /** The time of a webhook delivery that no fetch has followed yet. */
  deliveryAt: Date | null;
  /** Identifies the rules for teams under which the snapshot was applied. */
  rules: string | null;
};

const STATE = `select state, seen_commit as "seenCommit", applied_commit as "appliedCommit", applied_at as "appliedAt",
    checked_at as "checkedAt", error_code as "errorCode", error_message as "errorMessage",
    rejected_commit as "rejectedCommit", generation, rev::float8 as rev, delivery_at as "deliveryAt", rules from gitops_state`;

/** The sync state. With `lock`, it is locked until the caller's transaction ends. */
export async function readGitopsState(db: Db, lock = false): Promise<GitopsState> {
  const { rows } = await db.query<Omit<GitopsState, "generation"> & { generation: bigint }>(
    lock ? `${STATE} for update` : STATE,
  );
  const row = rows[0];
  if (row === undefined) throw new Error("gitops_state has no row");
  return { ...row, generation: Number(row.generation) };
}

/** Applies an event to the state inside the caller's transaction; `before` must have been read with `lock`. */
export async function recordSync(tx: Db, before: GitopsState, event: SyncEvent, at: Date): Promise<void> {
  const after = afterSync(before, event);
  const isApplied = event.kind === "applied";
  await tx.query(
    `update gitops_state set state = $1, seen_commit = $2, applied_commit = $3, rejected_commit = $4, error_code = $5,
       error_message = $6, checked_at = $7, applied_at = $8, generation = $9, fetched_at = case when $10 then $7 else fetched_at end`,
    [
      after.state,
      after.seenCommit,
      after.appliedCommit,
      after.rejectedCommit,
      after.errorCode,
      after.errorMessage,
      at,
      isApplied ? at : before.appliedAt,
      before.generation + (isApplied ? 1 : 0),
      event.kind === "fetched",
    ],
  );
}

export async function recordRules(tx: Db, rules: string | null): Promise<void> {
  await tx.query("update gitops_state set rules = $1 where rules is distinct from $1", [rules]);
}

/** Stores a pending webhook delivery, so that it survives a Temporal outage. */
export async function noteDelivery(db: Db, at: Date): Promise<void> {
  await db.query("update gitops_state set delivery_at = $1", [at]);
}

/** Clears a pending webhook delivery from `since` or earlier. Call it after a fetch that started at `since`. */
export async function clearDelivery(db: Db, since: Date): Promise<void> {
  await db.query("update gitops_state set delivery_at = null where delivery_at <= $1", [since]);
}

export type ValidationResult = {
  commit: string;
  author: string;
  subject: string;
  at: Date;
  issues: readonly Issue[];
  /** Source excerpts for the first issues, in the same order. */
  excerpts: readonly (Excerpt | null)[];
  /** Undefined when the revision is invalid. */
  objects: readonly GitObject[] | undefined;
  withheld?: readonly Withheld[] | undefined;
  /** Identifies the rules for teams. */
  rules?: string | null;
};

/** Stores a commit's validation result and issues. Deletes all earlier results, except that of the applied commit. */
export async function saveValidated(
  tx: Db,
  { commit, author, subject, at, issues, excerpts, objects, withheld, rules = null }: ValidationResult,
): Promise<void> {
  const errors = issues.filter(({ severity }) => severity === "error").length;
  const others = `commit <> $1 and commit not in (select coalesce(applied_commit, '') from gitops_state)`;
  await tx.query(`delete from gitops_revisions where ${others}`, [commit]);
  await tx.query(`delete from gitops_issues where ${others} or commit = $1`, [commit]);
  await tx.query(
    `insert into gitops_revisions (commit, author, subject, judged_at, errors, warnings, objects, withheld, rules)
     values ($1, $2, $3, $4, $5, $6, $7, $8, $9)
     on conflict (commit) do update set author = excluded.author, subject = excluded.subject,
       judged_at = excluded.judged_at, errors = excluded.errors, warnings = excluded.warnings, objects = excluded.objects,
       withheld = excluded.withheld, rules = excluded.rules`,
    [
      commit,
      author,
      subject,
      at,
      errors,
      issues.length - errors,
      objects === undefined ? null : jsonb(objects),
      withheld === undefined ? null : jsonb(withheld),
      rules,
    ],
  );
  await tx.query(
    `insert into gitops_issues (commit, n, issue, excerpt)
     select $1, n, it -> 'issue', nullif(it -> 'excerpt', 'null') from jsonb_array_elements($2::jsonb) with ordinality as t (it, n)`,
    [commit, jsonb(issues.map((issue, at) => ({ issue, excerpt: excerpts[at] ?? null })))],
  );
}

export type StoredRevision = {
  author: string;
  subject: string;
  objects: GitObject[] | null;
  withheld: Withheld[] | null;
  rules: string | null;
};

export async function readValidated(db: Db, commit: string): Promise<StoredRevision | undefined> {
  const { rows } = await db.query<StoredRevision>(
    "select author, subject, objects, withheld, rules from gitops_revisions where commit = $1",
    [commit],
  );
  return rows[0];
}

/** Issues of one revision, in their order. */
export async function readIssues(db: Db, commit: string, limit = 1_000): Promise<Issue[]> {
  const { rows } = await db.query<{ issue: Issue }>(
    "select issue from gitops_issues where commit = $1 order by n limit $2",
    [commit, limit],
  );
  return rows.map(({ issue }) => maskIssue(issue));
}

/** Stores the applied snapshot. If a force push applies a commit again, its row gets the new generation. */
export async function saveSnapshot(tx: Db, snapshot: Snapshot, change: Change, at: Date): Promise<void> {
  await tx.query(
    `insert into snapshots (commit, generation, applied_at, author, subject, objects, change, previous_commit, withheld)
     values ($1, $2, $3, $4, $5, $6, $7, (select applied_commit from gitops_state),
       (select withheld from gitops_revisions where commit = $1))
     on conflict (commit) do update set generation = excluded.generation, applied_at = excluded.applied_at,
       author = excluded.author, subject = excluded.subject, objects = excluded.objects, change = excluded.change,
       previous_commit = coalesce(nullif(excluded.previous_commit, excluded.commit), snapshots.previous_commit), withheld = excluded.withheld`,
    [
      snapshot.commit,
      snapshot.generation,
      at,
      snapshot.author,
      snapshot.subject,
      jsonb(snapshot.objects),
      jsonb(change),
    ],
  );
}

export type AppliedCommit = {
  commit: string;
  generation: number;
  author: string;
  subject: string;
  appliedAt: Date;
  inForce: boolean;
  objects: number;
  change: { added: number; changed: number; removed: number } | null;
};

/** Retained applied commits older than `before`, newest first. */
export async function listApplied(db: Db, before: number | undefined, limit: number): Promise<AppliedCommit[]> {
  const count = (part: keyof Change): string => `'${part}', jsonb_array_length(s.change -> '${part}')`;
  const { rows } = await db.query<AppliedCommit>(
    `select s.commit, s.generation::float8 as generation, s.author, s.subject, s.applied_at as "appliedAt",
        coalesce(g.applied_commit = s.commit, false) as "inForce", jsonb_array_length(s.objects) as objects,
        case when s.change is not null then jsonb_build_object(${count("added")}, ${count("changed")}, ${count("removed")}) end as change
       from snapshots s cross join gitops_state g where $1::bigint is null or s.generation < $1
      order by s.generation desc limit $2`,
    [before ?? null, limit],
  );
  return rows;
}

/**
 * The author and validation time of a validated or applied commit. Undefined if it is neither, or no longer retained.
 */
export async function readHead(
  db: Db,
  commit: string,
): Promise<{ author: string; subject: string; judgedAt: Date | null } | undefined> {
  const { rows } = await db.query<{ author: string; subject: string; judgedAt: Date | null }>(
    `select author, subject, judged_at as "judgedAt" from gitops_revisions where commit = $1
     union all select author, subject, null from snapshots where commit = $1 limit 1`,
    [commit],
  );
  return rows[0];
}

/** What applying the current snapshot changed. */
export async function readAppliedChange(db: Db): Promise<Change | undefined> {
  const { rows } = await db.query<{ change: Change | null }>(
    "select s.change from snapshots s join gitops_state g on g.applied_commit = s.commit",
  );
  return rows[0]?.change ?? undefined;
}

/** The objects of a retained commit that was applied or passed validation. */
export async function readCommit(db: Db, commit: string): Promise<GitObject[] | undefined> {
  const { rows } = await db.query<{ objects: GitObject[] }>(
    `select objects from snapshots where commit = $1
     union all select objects from gitops_revisions where commit = $1 and objects is not null limit 1`,
    [commit],
  );
  return rows[0]?.objects;
}
