/** The issues of a validated revision: paginated, with surrounding lines and facet counts. */
import { shownExcerpt, type Excerpt, type StoredExcerpt } from "../../domain/gitops/excerpt.ts";
import type { Issue } from "../../domain/gitops/issue-codes.ts";
import type { Db } from "../database.ts";
import { maskIssue } from "../../domain/gitops/mask-issues.ts";

export type IssueFilter = {
  severity?: "error" | "warning" | undefined;
  code?: string | undefined;
  file?: string | undefined;
  /** The numbers of the issues that the caller may read. If undefined, the caller may read all. */
  among?: readonly number[] | undefined;
  /** The number of the last issue on the previous page. */
  after?: number | undefined;
  limit: number;
};
export type NumberedIssue = Issue & { n: number; excerpt: Excerpt | null };
export type IssueFacets = {
  severity: Record<string, number>;
  code: Record<string, number>;
  file: Record<string, number>;
  matching: number;
};

const FITS = `commit = $1 and ($2::text is null or issue ->> 'severity' = $2) and ($3::text is null or issue ->> 'code' = $3)
  and ($4::text is null or issue ->> 'file' = $4)`;

const AMONG = "($5::int[] is null or n = any($5))";

/** A page of issues of one revision in their order, with the lines around each. */
export async function listIssues(db: Db, commit: string, filter: IssueFilter): Promise<NumberedIssue[]> {
  const { severity, code, file, among, after, limit } = filter;
  const { rows } = await db.query<{ n: number; issue: Issue; excerpt: StoredExcerpt | null }>(
    `select n, issue, excerpt from gitops_issues where ${FITS} and ${AMONG} and n > $6 order by n limit $7`,
    [commit, severity ?? null, code ?? null, file ?? null, among ?? null, after ?? 0, limit],
  );
  return rows.map(({ n, issue, excerpt }) => ({ ...maskIssue(issue), n, excerpt: excerpt && shownExcerpt(excerpt) }));
}

/** Counts the revision's readable issues by severity, code and file. Only `matching` applies the filter. */
export async function countIssues(db: Db, commit: string, filter: Omit<IssueFilter, "limit">): Promise<IssueFacets> {
  const { severity, code, file, among } = filter;
  const { rows } = await db.query<IssueFacets>(
    `with x as materialized (select issue ->> 'severity' as severity, issue ->> 'code' as code, issue ->> 'file' as file, ${FITS} as fits
       from gitops_issues where commit = $1 and ${AMONG})
     select (select coalesce(jsonb_object_agg(k, c), '{}') from (select severity as k, count(*) as c from x group by 1) s) as severity,
       (select coalesce(jsonb_object_agg(k, c), '{}') from (select code as k, count(*) as c from x group by 1) s) as code,
       (select coalesce(jsonb_object_agg(k, c), '{}') from (select file as k, count(*) as c from x group by 1 order by 2 desc
         limit 200) s) as file, (select count(*)::int from x where fits) as matching`,
    [commit, severity ?? null, code ?? null, file ?? null, among ?? null],
  );
  return rows[0] ?? { severity: {}, code: {}, file: {}, matching: 0 };
}
