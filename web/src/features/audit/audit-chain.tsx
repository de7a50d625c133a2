/** The result of verifying the audit log's hash chain. */
import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { plural } from "../../format/counts.ts";
import { Callout } from "../../ui/callout.tsx";
import { Card } from "../../ui/card.tsx";
import { Copy } from "../../ui/copy.tsx";
import { Read } from "../../ui/read.tsx";
import { Refresh } from "../../ui/refresh.tsx";
import { Badge } from "../../ui/status.tsx";
import { At } from "../../ui/time.tsx";
import { readChain, type AuditVerdict } from "./audit-reads.ts";

export function AuditChain() {
  const query = useQuery(readChain);
  return (
    <Card title="Hash chain" aside={<Refresh query={query} label="Verify again" />}>
      <Read query={query} what="hash chain">
        {({ rows, head, pruned, firstBad }) => {
          if (firstBad === null) return <Intact rows={rows} head={head} pruned={pruned} />;
          return pruned === undefined ? <Broken rows={rows} {...firstBad} /> : <UnexplainedGap {...pruned} />;
        }}
      </Read>
    </Card>
  );
}

const entries = (count: number): string => plural(count, "entry", "entries");

function Intact({ rows, head, pruned }: Pick<AuditVerdict, "rows" | "head" | "pruned">) {
  if (head === null) return <p className="muted">The log has no entries to verify.</p>;
  return (
    <>
      <p>
        <Badge state="ok" label="Intact" /> Verified {entries(rows)}, up to entry {head.seq}.
      </p>
      {pruned !== undefined && (
        <p>
          Pruned: about {entries(pruned.rows)} before <At at={pruned.until} />.
        </p>
      )}
      <details>
        <summary>Head hash</summary>
        <p className="break">
          <span className="mono">{head.hash}</span> <Copy what="head hash" text={head.hash} compact />
        </p>
        <p className="muted">
          Store this hash elsewhere. With it, <code>myrctl audit verify --head</code> also detects entries that were
          removed from the end of the log.
        </p>
      </details>
    </>
  );
}

function UnexplainedGap({ rows, until }: NonNullable<AuditVerdict["pruned"]>) {
  return (
    <Callout tone="fail" role="alert" title="Verification failed at the start">
      <p>
        <code>database.keepAuditFor</code> does not explain the deletion of about {entries(rows)} before{" "}
        <At at={until} />.
      </p>
      <p>
        If an earlier release or limit deleted them, set <code>database.auditPrunedUntil</code> to <code>{until}</code>.
        Otherwise, check who can write to the database.
      </p>
    </Callout>
  );
}

type FirstBad = NonNullable<AuditVerdict["firstBad"]>;
const CAUSES: Record<FirstBad["because"], string> = {
  changed: "The entry was changed after it was written.",
  missing_before: "An entry before it was removed.",
  head_not_found: "Entries were removed from the end of the log.",
};

function Broken({ rows, seq, because }: FirstBad & { rows: number }) {
  const place = seq === null ? "the end" : <Link to={`/audit?row=${seq}`}>entry {seq}</Link>;
  return (
    <Callout tone="fail" role="alert" title={<>Verification failed at {place}</>}>
      <p>
        {CAUSES[because]}{" "}
        {rows === 0 ? "No entry could be verified." : `Only the first ${entries(rows)} can be trusted.`}
      </p>
      <p>Check who can write to the database, and compare the log with an earlier export or backup.</p>
    </Callout>
  );
}
