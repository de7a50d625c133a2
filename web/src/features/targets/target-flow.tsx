/** The data flow check of one host: its rates before and after the change. */
import type { Target } from "../../api/api-types.ts";
import { bytes } from "../../format/bytes.ts";
import { labelOf, capitalize } from "../../format/labels.ts";
import { perSecond } from "../../format/rates.ts";
import { Card } from "../../ui/card.tsx";
import { DataTable, type Column } from "../../ui/data-table.tsx";
import { Badge } from "../../ui/status.tsx";
import { Since } from "../../ui/time.tsx";

type Flow = NonNullable<Target["dataFlow"]>;
type Figures = NonNullable<Flow["before"]>;
type Measure = { label: string; of: (figures: Figures) => number | null; format: (value: number) => string };

const BADGES: Record<Flow["state"], { state: string; label: string }> = {
  checking: { state: "running", label: "Checking" },
  passed: { state: "ok", label: "Passed" },
  suspect: { state: "warning", label: "Suspect" },
  backend: { state: "warning", label: "Other hosts are affected too" },
  unconfirmed: { state: "warning", label: "Not passed" },
  no_evidence: { state: "none", label: "Unchecked" },
  regressed: { state: "failed", label: "Regressed" },
  unfinished: { state: "skipped", label: "Unfinished" },
};

const MEASURES: readonly Measure[] = [
  ...(["traces", "metrics", "logs"] as const).flatMap((signal) =>
    (["accepted", "sent", "failed"] as const).map((outcome): Measure => ({
      label: `${labelOf(signal)} ${outcome}`,
      of: (it) => it[signal][outcome],
      format: perSecond,
    })),
  ),
  { label: "Fullest queue", of: (it) => it.queueFill, format: (fill) => `${Math.ceil(fill * 100)}%` },
  { label: "Memory", of: (it) => it.memoryBytes, format: bytes },
];

export function TargetFlow({ flow: { state, says, before, after, measuredAt } }: { flow: Flow }) {
  const badge = state === "passed" && says !== "" ? { state: "warning", label: "Partly checked" } : BADGES[state];
  const measures = MEASURES.filter(({ of }) => [before, after].some((it) => it !== null && (of(it) ?? 0) > 0));
  const column = (title: string, figures: Figures | null): Column<Measure> => ({
    title,
    right: true,
    cell: ({ of, format }) => {
      const value = figures === null ? null : of(figures);
      return value === null ? "Unknown" : format(value);
    },
  });
  const columns = [
    { title: "Measure", cell: ({ label }: Measure) => label },
    column("Before", before),
    column("After", after),
  ];
  return (
    <Card id="data-flow" title="Data flow check" aside={<Badge {...badge} />}>
      {says !== "" && <p className="break">{capitalize(says)}</p>}
      {measures.length === 0 ? (
        <p className="muted">No rates to compare.</p>
      ) : (
        <DataTable
          caption="Data flow before and after"
          columns={columns}
          rows={measures}
          keyOf={({ label }) => label}
        />
      )}
      {measuredAt !== undefined && (
        <p className="muted">
          Measured <Since at={measuredAt} seconds />
        </p>
      )}
    </Card>
  );
}
