/** Rows of the audit log: when in UTC, who, what, to what, and what came of it with all that was noted. */
import { Link } from "react-router";
import { detailInWords, objectLink, principalPath, stamp } from "./audit-words.ts";
import type { AuditRow } from "./reads-admin.ts";
import { DataTable, type Column } from "../../ui/data-table.tsx";
import { Badge } from "../../ui/status.tsx";
import css from "./audit-table.module.css";

const COLUMNS: readonly Column<AuditRow>[] = [
  {
    title: "When (UTC)",
    cell: ({ at, seq }) => (
      <>
        <time dateTime={at} title={at}>
          {stamp(at)}
        </time>{" "}
        <span className={css.row}>row {seq}</span>
      </>
    ),
  },
  {
    title: "Who",
    cell: ({ principal, claimed }) => (
      <span className="break">
        <Link to={principalPath(principal)}>{principal}</Link>
        {claimed !== null && <span className="muted"> claims {claimed}</span>}
      </span>
    ),
  },
  { title: "Action", cell: ({ action }) => <span className="break">{action}</span> },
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
  { title: "Noted", cell: ({ detail }) => <Detail detail={detail} /> },
];

export const AuditTable = ({ rows }: { rows: readonly AuditRow[] }) => (
  <div className={css.table}>
    <DataTable caption="Audit log, newest first" columns={COLUMNS} rows={rows} keyOf={({ seq }) => seq} />
  </div>
);

/** Longer ones stand in one line that unfolds. */
const MOST_CHARS = 72;

function Detail({ detail }: Pick<AuditRow, "detail">) {
  const { said, facts } = detailInWords(detail);
  if (said.length === 0 && facts.length === 0) return "–";
  const line = facts.map(({ name, value }) => `${name} ${value}`).join(" · ");
  return (
    <div className={css.detail}>
      {said.map((text) => (
        <p key={text}>“{text}”</p>
      ))}
      {line.length <= MOST_CHARS ? (
        <p className="muted">{line}</p>
      ) : (
        <details className={css.more}>
          <summary>{line}</summary>
          <ul>
            {facts.map(({ name, value }) => (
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
