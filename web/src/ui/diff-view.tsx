/** A difference with the line numbers of both sides, and whole texts. Signs say what is added; colour only repeats them. */
import { useMemo } from "react";
import { changed, diffRows, type DiffRow } from "../format/diff-lines.ts";
import { number } from "../format/counts.ts";
import { Copy } from "./copy.tsx";
import hosts from "../features/overview/hosts.module.css";
import css from "./diff-view.module.css";

const MARK = { same: " ", added: "+", removed: "−" } as const;
const SAID = { same: "", added: "added: ", removed: "removed: " } as const;
/** More rows than anybody reads; the copy has all of them. */
const MOST_ROWS = 2_000;

/** `from` and `to` name the sides. */
export function DiffView({ diff, from, to }: { diff: string; from: string; to: string }) {
  const rows = useMemo(() => diffRows(diff), [diff]);
  if (rows.length === 0)
    return (
      <p className={hosts.more}>
        No difference between {from} and {to}.
      </p>
    );
  return (
    <>
      <p className={hosts.more}>
        {changed(rows)}, from {from} (−) to {to} (+).{" "}
        {rows.length > MOST_ROWS && `The first ${number(MOST_ROWS)} of ${number(rows.length)} lines are shown. `}
        <Copy what="difference" text={diff} />
      </p>
      {/* oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- what scrolls must be reachable by keyboard */}
      <div className={css.box} tabIndex={0} role="group" aria-label={`Difference from ${from} to ${to}`}>
        <table className={css.table}>
          <caption className="visually-hidden">
            Difference from {from} to {to}
          </caption>
          <tbody>
            {rows.slice(0, MOST_ROWS).map((row, k) => (
              <Row key={k} row={row} /> // oxlint-disable-line react/no-array-index-key -- a line is its place
            ))}
          </tbody>
        </table>
      </div>
    </>
  );
}

const Row = ({ row }: { row: DiffRow }) =>
  row.kind === "gap" ? (
    <tr data-kind="gap">
      <td colSpan={4}>{row.text}</td>
    </tr>
  ) : (
    <tr data-kind={row.kind}>
      <td className={css.line}>{row.from}</td>
      <td className={css.line}>{row.to}</td>
      <td className={css.mark} aria-hidden="true">
        {MARK[row.kind]}
      </td>
      <td>
        <span className="visually-hidden">{SAID[row.kind]}</span>
        {row.text}
      </td>
    </tr>
  );

/** A configuration as text; nothing is editable. */
export const YamlText = ({ what, yaml }: { what: string; yaml: string }) => (
  <>
    <p className={hosts.more}>
      <Copy what={what} text={yaml} />
    </p>
    {/* oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- what scrolls must be reachable by keyboard */}
    <div className={css.box} tabIndex={0} role="group" aria-label={what}>
      <pre className={css.text}>{yaml}</pre>
    </div>
  </>
);
