/**
 * A host's accounts: what each step of its pipelines has moved since the change. Counts are added up, so that bursts
 * cancel and rare traffic counts too. Stored as JSON.
 */
import type { FlowSample } from "../../summary.ts";
import { type Allowance, allowanceFor, type FlowPolicy } from "../flow-policy.ts";
import type { Setting } from "../probe.ts";
import type { Totals } from "../totals.ts";
import { FLOW_LIMITS } from "../../wire.ts";
import { addOffered, type Offered } from "../../offered.ts";
import { fileRecords } from "../offered-baseline.ts";

/** `rate`: only a rate shows the fault, so chance may explain it on a few hosts of many. */
export type Fault = { key: string; says: string; allowances: Allowance[]; evidence: "count" | "rate" };
/**
 * The result of one step. `open`: it looks faulty, but needs more items. A step without a result is unknown, and keeps
 * its earlier result.
 */
export type Step =
  | { is: "proved"; key: string }
  | { is: "open"; key: string; says: string }
  | ({ is: "faulty" } & Fault);

export type Books = {
  /** The totals since the change. `checkedMs` of their time was covered by the previous check. */
  total: Totals;
  offered: Offered;
  checkedMs: number;
  /** The latest samples, oldest first. */
  recent: readonly FlowSample[];
};

/** Exact counts get this part of `maxDeliveryDrop` as their tolerance: 1% by default. */
export const exactTolerance = ({ maxDeliveryDrop }: FlowPolicy): number => maxDeliveryDrop / 10;

/** A source of evidence. It also runs on comparison hosts, to find the faults that they share. */
export type Evidence = (setting: Setting, books: Books) => Step[];

/** `sum` has the form of one long sample. `open` describes an open step. */
export type Accounts = { sum: FlowSample; faults: Fault[]; open?: string | undefined };

/** Adds the samples that `sum` does not have yet. Gauges, such as a queue's size, are those of the latest sample. */
export function addSamples(sum: FlowSample | undefined, samples: readonly FlowSample[]): FlowSample | undefined {
  const all = [...(sum === undefined ? [] : [sum]), ...samples.filter(({ atMs }) => atMs > (sum?.atMs ?? -Infinity))];
  const last = all.at(-1);
  if (last === undefined) return undefined;
  return {
    ...last,
    ...(all.some((it) => it.offered !== undefined) && {
      offered: addOffered(all.map((it) => (it === sum ? (it.offered ?? {}) : offeredIn(it)))),
    }),
    windowMs: all.reduce((ms, it) => ms + it.windowMs, 0),
    receivers: addUp(
      all.flatMap((it) => it.receivers),
      ["accepted", "refused"],
    ),
    processors: addUp(
      all.flatMap((it) => it.processors),
      ["incoming", "outgoing"],
    ),
    exporters: addUp(
      all.flatMap((it) => it.exporters).map(({ error: _error, bytes: _bytes, maybeRejected: _maybe, ...it }) => it),
      ["sent", "failed"],
    ),
  };
}

/** A record shows that an unsure line was read. If a window has no count, any of its records may have had a line. */
function offeredIn(sample: FlowSample): Offered {
  const [{ offered = {} }, records] = [sample, fileRecords(sample)];
  const { files } = offered;
  if (files === undefined)
    return records === 0 ? offered : { ...offered, files: { lines: 0, unsure: records, forMs: 0, moved: [] } };
  const read = Math.min(files.unsure, Math.max(0, records - files.lines));
  return { ...offered, files: { ...files, lines: files.lines + read, unsure: files.unsure - read } };
}

function addUp<K extends string, C extends { id: string; signal: string } & Record<K, number>>(
  components: readonly C[],
  counters: readonly K[],
): C[] {
  const sums = new Map<string, C>();
  for (const it of components) {
    const key = `${it.signal} ${it.id}`;
    const added = counters.map((name) => [name, it[name] + (sums.get(key)?.[name] ?? 0)] as const);
    sums.set(key, { ...it, ...Object.fromEntries(added) });
  }
  // IDs come from the host, which could send new ones with each report.
  return [...sums.values()].slice(0, FLOW_LIMITS.components);
}

/** A fault stays until its step is proved, or a user accepts it. A pause in the traffic does not end it. */
export function openFaults(earlier: readonly Fault[], steps: readonly Step[], policy: FlowPolicy): Fault[] {
  const kept = earlier.filter(({ key }) => !steps.some((it) => it.key === key && it.is !== "open"));
  const found = steps.flatMap((it): Fault[] =>
    it.is === "faulty" ? [{ key: it.key, says: it.says, allowances: it.allowances, evidence: it.evidence }] : [],
  );
  const isAllowed = ({ of, signal, component = "", drop }: Allowance): boolean =>
    allowanceFor(policy, of, signal, [component]) >= drop;
  return [...kept, ...found]
    .filter(({ allowances }) => allowances.length === 0 || !allowances.every(isAllowed))
    .toSorted((a, b) => a.evidence.localeCompare(b.evidence, "en"));
}
