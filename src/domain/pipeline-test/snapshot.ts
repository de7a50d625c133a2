/** The whole output of a test in a stable form, and the differences between two of them. */
import { diffArrays } from "diff";
import { canonicalJson, compareText, isPlainMap, type Plain, type PlainMap } from "../gitops/parse/plain-json.ts";
import type { Path } from "../gitops/parse/yaml-convert.ts";
import { plural } from "../plural.ts";
import { likeness } from "./match.ts";
import { mapAt, mapsAt } from "./otlp.ts";
import type { Problem } from "./problem.ts";
import { marked, NOUNS, yamlOf } from "./record-text.ts";
import { sorted, type Output } from "./records.ts";
import { SIGNALS } from "./test-schema.ts";

const MAX_SHOWN = 20;

/** Returns sorted records, keyed by exporter and then by signal. Values of the fields in `ignore` become "ignored". */
export function snapshotOf(output: Output, ignore: readonly string[] = []): PlainMap {
  const blank = (value: Plain): Plain => {
    if (Array.isArray(value)) return value.map(blank);
    if (!isPlainMap(value)) return value;
    return Object.fromEntries(Object.entries(value).map(([k, it]) => [k, ignore.includes(k) ? "ignored" : blank(it)]));
  };
  const exporters = [...output].map(([exporter, records]): [string, PlainMap] => {
    const signals = SIGNALS.filter((signal) => records[signal].length > 0);
    return [exporter, Object.fromEntries(signals.map((signal) => [signal, sorted(mapsAt(blank(records[signal])))]))];
  });
  return Object.fromEntries(exporters.toSorted(([a], [b]) => compareText(a, b)));
}

/** `label` names where `before` comes from. */
export const compareSnapshots = (before: Plain, after: PlainMap, label: string, path: Path): Problem[] =>
  Object.keys({ ...mapAt(before), ...after }).flatMap((exporter) =>
    SIGNALS.flatMap((signal) => {
      const [was, is] = [mapsAt(before, exporter, signal), mapsAt(after, exporter, signal)];
      const diff = recordsDiff(subtract(was, is), subtract(is, was));
      const noun = NOUNS[signal];
      const got =
        was.length === is.length ? `different ${noun}s` : `${plural(is.length, noun)} instead of ${was.length}`;
      return diff.length === 0 ? [] : [{ path, message: `${exporter} got ${got} (- ${label}, + now):`, diff }];
    }),
  );

function subtract(records: readonly PlainMap[], others: readonly PlainMap[]): PlainMap[] {
  const left = Map.groupBy(others, canonicalJson);
  return records.filter((record) => left.get(canonicalJson(record))?.pop() === undefined);
}

/** Pairs the records that are most alike, so that a changed record shows as its changed lines. */
function recordsDiff(allRemoved: readonly PlainMap[], allAdded: readonly PlainMap[]): string[] {
  const [removed, added] = [new Set(allRemoved.slice(0, MAX_SHOWN)), new Set(allAdded.slice(0, MAX_SHOWN))];
  const hidden = Math.max(allRemoved.length, allAdded.length) - MAX_SHOWN;
  const pairs = [...removed].flatMap((was) => [...added].map((is) => ({ was, is, score: likeness(was, is) })));
  const blocks: string[][] = [];
  for (const { was, is } of pairs.toSorted((a, b) => b.score - a.score)) {
    if (!removed.has(was) || !added.has(is)) continue;
    removed.delete(was);
    added.delete(is);
    blocks.push(linesDiff(was, is));
  }
  blocks.push(...[...removed].map((it) => marked("-", it)), ...[...added].map((it) => marked("+", it)));
  if (hidden > 0) blocks.push([`  … and ${hidden} more`]);
  return blocks.flatMap((block) => ["", ...block]).slice(1);
}

const linesOf = (record: PlainMap): string[] => yamlOf(record).trimEnd().split("\n");

const linesDiff = (was: PlainMap, is: PlainMap): string[] =>
  diffArrays(linesOf(was), linesOf(is)).flatMap(({ added, removed, value }) =>
    value.map((line) => `${added ? "+" : removed ? "-" : " "} ${line}`),
  );
