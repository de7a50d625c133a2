/** The audit log, newest first. Its filters are kept in the URL. */
import { useInfiniteQuery } from "@tanstack/react-query";
import { useSearchParams } from "react-router";
import { useMe } from "../../app/me.ts";
import { auditQuery, filterText, fromField, toField, type AuditFilter } from "./audit-filters.ts";
import { plural } from "../../format/counts.ts";
import { labelOf } from "../../format/labels.ts";
import { Refresh } from "../../ui/refresh.tsx";
import { AuditChain } from "./audit-chain.tsx";
import { AuditTable } from "./audit-table.tsx";
import { Copy } from "../../ui/copy.tsx";
import { ExactField } from "../../ui/fields/exact-field.tsx";
import { PageHead } from "../../ui/page-head.tsx";
import { Read } from "../../ui/read.tsx";
import { Card } from "../../ui/card.tsx";
import { ShowMore } from "../../ui/show-more.tsx";
import { readAudit, type AuditRow } from "./audit-reads.ts";
import table from "./audit-table.module.css";
import css from "../../ui/styles/list.module.css";

export function Audit() {
  const [params, setParams] = useSearchParams();
  const { fleetsOnly = false } = useMe();
  const query = useInfiniteQuery(readAudit(auditQuery(params)));
  const rows = (query.data?.pages ?? []).flatMap(({ items }) => items);
  const filters = filterText(params);
  const choose = (name: AuditFilter, value: string): void => {
    // Read the current URL: two fields can change before the next render.
    const next = new URLSearchParams(location.search);
    if ((next.get(name) ?? "") === value) return;
    if (value === "") next.delete(name);
    else next.set(name, value);
    setParams(next);
  };
  return (
    <>
      <PageHead name="Audit log" actions={<Download params={params} />} />
      {!fleetsOnly && <AuditChain />}
      <Card title={fleetsOnly ? "Entries of your fleets" : "Entries"} aside={<Refresh query={query} />} flush>
        <Filters params={params} choose={choose} rows={rows} />
        <p className={css.more}>
          {query.isPlaceholderData
            ? "Loading…"
            : query.data !== undefined && summary(rows.length, query.hasNextPage, filters)}{" "}
          {filters !== "" && (
            <button type="button" className="quiet" onClick={() => setParams({})}>
              Clear filters
            </button>
          )}{" "}
          <Copy what="link" text={location.href} />
        </p>
        <Read query={query} what="audit log">
          {() => rows.length > 0 && <AuditTable rows={rows} />}
        </Read>
        {query.hasNextPage && (
          <p className={css.more}>
            <ShowMore query={query} label="Show older" />
          </p>
        )}
      </Card>
    </>
  );
}

function summary(count: number, hasMore: boolean, filters: string): string {
  if (count === 0) return filters === "" ? "There are no entries." : `No entries match ${filters}.`;
  const entries = plural(count, "entry", "entries");
  return `${hasMore ? `The newest ${entries}` : entries}${filters === "" ? "" : ` with ${filters}`}.`;
}

/** The export supports only the time range, so the label says what it contains. */
function Download({ params }: { params: URLSearchParams }) {
  const range = new URLSearchParams();
  for (const name of ["from", "to"]) if (params.get(name)) range.set(name, params.get(name) ?? "");
  const isPart = range.size > 0;
  return (
    <a className="button" href={`/api/v1/audit/export${isPart ? `?${range}` : ""}`} download="audit.jsonl">
      Download {isPart ? "this time range" : "all entries"} (JSONL)
    </a>
  );
}

type FiltersProps = {
  params: URLSearchParams;
  choose: (name: AuditFilter, value: string) => void;
  rows: readonly AuditRow[];
};
const OUTCOMES = ["accepted", "refused"];

function Filters({ params, choose, rows }: FiltersProps) {
  const of = (name: AuditFilter) => ({
    value: params.get(name) ?? "",
    set: (value: string) => choose(name, value),
  });
  const known = (name: "principal" | "action" | "object") =>
    Array.from(new Set(rows.map((row) => row[name]))).toSorted();
  const tokens = Array.from(new Set(rows.flatMap(({ token }) => token?.name ?? []))).toSorted();
  const moment = (name: "from" | "to") => ({
    type: "datetime-local" as const,
    value: toField(params.get(name) ?? ""),
    set: (value: string) => choose(name, fromField(value)),
  });
  const outcome = params.get("outcome") ?? "";
  return (
    <div className={`${css.filters ?? ""} ${table.filters ?? ""}`}>
      <ExactField label="Principal" known={known("principal")} {...of("principal")} />
      <ExactField label="Token" known={tokens} {...of("token")} />
      <ExactField label="Action" known={known("action")} {...of("action")} />
      <ExactField label="Object" known={known("object")} {...of("object")} />
      <label>
        Outcome
        <select value={outcome} onChange={({ target }) => choose("outcome", target.value)}>
          <option value="">All</option>
          {Array.from(new Set([...OUTCOMES, ...(outcome === "" ? [] : [outcome])])).map((it) => (
            <option key={it} value={it}>
              {labelOf(it)}
            </option>
          ))}
        </select>
      </label>
      <ExactField label="From (UTC)" {...moment("from")} />
      <ExactField label="Before (UTC)" {...moment("to")} />
    </div>
  );
}
