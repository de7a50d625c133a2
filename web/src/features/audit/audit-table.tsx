/** The table of audit entries. */
import { Link } from "react-router";
import { detailOf } from "./audit-detail.ts";
import { timestamp } from "./audit-filters.ts";
import { objectLink, principalPath, tokenPath } from "./audit-links.ts";
import type { AuditRow } from "./audit-reads.ts";
import { DataTable, type Column } from "../../ui/data-table.tsx";
import { Badge } from "../../ui/status.tsx";
import css from "./audit-table.module.css";

const COLUMNS: readonly Column<AuditRow>[] = [
  {
    title: "Time (UTC)",
    cell: ({ at, seq }) => (
      <>
        <time dateTime={at} title={at}>
          {timestamp(at)}
        </time>{" "}
        <span className={css.row}>Entry {seq}</span>
      </>
    ),
  },
  {
    title: "Principal",
    cell: ({ principal, claimed, token }) => (
      <span className="break">
        <Link to={principalPath(principal)}>{principal}</Link>
        {claimed !== null && <span className="muted"> claims to be {claimed}</span>}
        {token !== null && (
          <span className={css.row} title={`Token ID ${token.id}`}>
            {" "}
            with token <Link to={tokenPath(token.name)}>{token.name}</Link>
          </span>
        )}
      </span>
    ),
  },
  { title: "Action", cell: ({ action }) => <span className="mono break">{action}</span> },
  {
    title: "Object",
    cell: (row) => {
      const to = objectLink(row);
      return <span className="break">{to === null ? row.object : <Link to={to}>{row.object}</Link>}</span>;
    },
  },
  {
    title: "Outcome",
    cell: ({ outcome, code }) => (
      <>
        <Badge state={outcome} /> {code !== null && <span className="mono break">{code}</span>}
      </>
    ),
  },
  { title: "Details", cell: ({ detail }) => <Detail detail={detail} /> },
];

export const AuditTable = ({ rows }: { rows: readonly AuditRow[] }) => (
  <div className={css.table}>
    <DataTable caption="Audit log, newest first" columns={COLUMNS} rows={rows} keyOf={({ seq }) => seq} />
  </div>
);

/** Longer details are collapsed into one line. */
const MAX_INLINE_CHARS = 40;

function Detail({ detail }: Pick<AuditRow, "detail">) {
  const { quotes, fields } = detailOf(detail);
  if (quotes.length === 0 && fields.length === 0) return "–";
  const line = fields.map(({ name, value }) => `${name} ${value}`).join(" · ");
  return (
    <div className={css.detail}>
      {quotes.map((text) => (
        <p key={text}>“{text}”</p>
      ))}
      {line.length <= MAX_INLINE_CHARS ? (
        <p className="muted">{line}</p>
      ) : (
        <details className={css.more}>
          <summary>{line}</summary>
          <ul>
            {fields.map(({ name, value }) => (
              <li key={name}>
                <span className="muted">{name}</span> {value}
              </li>
            ))}
          </ul>
        </details>
      )}
    </div>
  );
}
