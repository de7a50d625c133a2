/** How a test treats a processor or connector, according to the catalog. */
import { rowOf } from "../collector/id.ts";
import type { Step } from "../collector/catalog/columns.ts";

export const words = (text: string): ReadonlySet<string> => new Set(text.trim().split(/\s+/));

/** It emits on a timer and not at shutdown, so it runs in a separate collector (span-metrics.ts). */
export const isSpanMetrics = (id: string): boolean => rowOf("connectors", id).test === "runsApart";

/** Whether a connector runs, and makes new data. */
export function converts(id: string): boolean {
  const { test, passes } = rowOf("connectors", id);
  return passes === undefined && (test === "runs" || test === "runsApart");
}

const REASONS: Partial<Record<Step["test"], string>> = {
  needsHost: "it uses the network or the host's files",
  emitsLate: "a test cannot tell when it has emitted all its data",
};

export function refusal(kind: "processor" | "connector", id: string): string {
  const reason = REASONS[rowOf(`${kind}s`, id).test] ?? "it is not known to work without the network";
  return `${kind} ${id} cannot run in a test, because ${reason}. To test without it, add stubs: {${id}: {}}`;
}
