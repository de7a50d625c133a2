/** Issues one by one: code, place, object, what to do, and the lines around with the mark below what is meant. */
import { Link } from "react-router";
import type { GitIssue } from "../../api/api-types.ts";
import { excerptLines, objectPath } from "./git-words.ts";
import type { ShownIssue } from "./reads-git.ts";
import { statusOf } from "../../format/status.ts";
import { Badge } from "../../ui/status.tsx";
import css from "./issue-list.module.css";

/** A plan names issues without the lines around them. */
type Listed = GitIssue & Partial<Pick<ShownIssue, "excerpt">>;

export const IssueList = ({ issues }: { issues: readonly Listed[] }) => (
  <ul>
    {issues.map((issue) => (
      <One
        key={`${issue.file}:${issue.line}:${issue.column} ${issue.code} ${issue.path} ${issue.message}`}
        issue={issue}
      />
    ))}
  </ul>
);

function One({ issue }: { issue: Listed }) {
  const { severity, code, file, line, column, kind, name, path, message, hint } = issue;
  return (
    <li className={css.issue} data-tone={statusOf(severity).tone}>
      <p className={css.head}>
        <Badge state={severity} />
        <strong className="mono">{code}</strong>
        <span className="mono break">{`${file}:${line}:${column}`}</span>
        {kind !== undefined && name !== undefined && (
          <Link to={objectPath({ kind, name })}>
            {kind} {name}
          </Link>
        )}
      </p>
      <p className={css.says}>
        {path !== "" && <span className="mono">{path}: </span>}
        {message}
        {hint !== undefined && <span className="muted">; {hint}</span>}
      </p>
      <Excerpt issue={{ ...issue, excerpt: issue.excerpt ?? null }} />
    </li>
  );
}

function Excerpt({ issue }: { issue: Pick<ShownIssue, "excerpt" | "line" | "column"> }) {
  const lines = excerptLines(issue);
  if (lines.length === 0) return null;
  return (
    <ol className={css.excerpt}>
      {lines.map(({ n, before, marked, after }) => (
        <li key={n} data-meant={n === issue.line}>
          <span className={css.number}>{n}</span>
          <code className={css.code}>
            {before}
            {marked !== "" && (
              <mark className={css.marked}>
                {marked}
                <span className={css.carets} aria-hidden="true">
                  {"^".repeat(marked.length)}
                </span>
              </mark>
            )}
            {after}
          </code>
        </li>
      ))}
    </ol>
  );
}
