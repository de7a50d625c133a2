/** Checks what the exporters got against a test's expectations. */
import type { PlainMap } from "../gitops/parse/plain-json.ts";
import { pathText, type Path } from "../gitops/parse/yaml-convert.ts";
import { plural } from "../plural.ts";
import { assign, likeness, matches } from "./match.ts";
import type { Problem } from "./problem.ts";
import { listed, marked, NOUNS, patternDiff } from "./record-text.ts";
import { sortedRecords, type Output, type Records } from "./records.ts";
import { DURATION, SIGNALS, type Expectation, type TestSpec } from "./test-schema.ts";
import { durationText, isTime, parseDuration, parseTime, timeText } from "./times.ts";

type Pattern = Record<string, unknown>;
type Got = { exporter: string; noun: string; records: readonly PlainMap[] };

export const checkExpectations = ({ expect = {} }: TestSpec, output: Output): Problem[] =>
  Object.entries(expect).flatMap(([id, it]) => checkExporter(id, it, output.get(id) ?? sortedRecords([])));

function checkExporter(exporter: string, { includes, excludes, ...exact }: Expectation, all: Records): Problem[] {
  const path = ["expect", exporter];
  return SIGNALS.flatMap((signal) => {
    const got = { exporter, noun: NOUNS[signal], records: all[signal] };
    return [
      ...(exact[signal] ? checkList(got, exact[signal], [...path, signal], true) : []),
      ...checkList(got, includes?.[signal] ?? [], [...path, "includes", signal], false),
      ...(excludes?.[signal] ?? []).flatMap((it, k) => checkExcluded(got, it, [...path, "excludes", signal, k])),
      ...(excludes?.text ?? []).flatMap((it, k) => checkText(got, it, [...path, "excludes", "text", k])),
    ];
  });
}

/** Spells times and durations as records do, so that `1500ms` equals `1.5s`. */
export const normalized = (pattern: Pattern): Pattern =>
  Object.fromEntries(
    Object.entries(pattern).map(([key, value]) => {
      if (typeof value !== "string") return [key, value];
      if (key === "duration" && DURATION.test(value)) return [key, durationText(parseDuration(value))];
      return [key, ["time", "startTime"].includes(key) && isTime(value) ? timeText(parseTime(value)) : value];
    }),
  );

function checkList({ exporter, noun, records }: Got, list: readonly Pattern[], at: Path, isExact: boolean): Problem[] {
  const patterns = list.map(normalized);
  const owners = assign(patterns, records);
  const met = new Set(owners.values());
  const spare = new Set(records.filter((_, index) => !owners.has(index)));
  const missing = patterns.flatMap((pattern, index): Problem[] => {
    if (met.has(index)) return [];
    const path = [...at, index];
    const message = `${exporter} did not get this ${noun}. It got ${plural(records.length, noun)}`;
    const [nearest] = [...spare].toSorted((a, b) => likeness(pattern, b) - likeness(pattern, a));
    if (nearest === undefined) return [{ path, message: `${message}.`, diff: marked("-", pattern) }];
    spare.delete(nearest);
    return [{ path, message: `${message}; the closest (- expected, + got):`, diff: patternDiff(pattern, nearest) }];
  });
  if (!isExact || spare.size === 0) return missing;
  const message = `${exporter} got ${plural(spare.size, `unexpected ${noun}`)}:`;
  return [...missing, { path: at, message, diff: listed("+", [...spare]) }];
}

function checkExcluded({ exporter, noun, records }: Got, pattern: Pattern, path: Path): Problem[] {
  const found = records.filter((record) => matches(normalized(pattern), record));
  const message = `${exporter} got ${plural(found.length, `excluded ${noun}`)}:`;
  return found.length === 0 ? [] : [{ path, message, diff: listed("+", found) }];
}

function checkText({ exporter, noun, records }: Got, text: string, path: Path): Problem[] {
  const found = records.filter((record) => placesOf(text, record).length > 0);
  if (found.length === 0) return [];
  const places = [...new Set(found.flatMap((record) => placesOf(text, record)))].join(", ");
  const message = `${exporter} got the excluded text in ${places} of ${plural(found.length, noun)}:`;
  const diff = listed(" ", found).map((line) => (line.includes(text) ? `+${line.slice(1)}` : line));
  return [{ path, message, diff }];
}

/**
 * The paths at which `text` occurs in a value or key. Top-level keys are skipped, because they are our own field names.
 */
export function placesOf(text: string, value: unknown, path: Path = []): string[] {
  if (Array.isArray(value)) return value.flatMap((item, index) => placesOf(text, item, [...path, index]));
  if (typeof value !== "object" || value === null) return String(value).includes(text) ? [pathText(path)] : [];
  return Object.entries(value).flatMap(([key, it]) =>
    path.length > 0 && key.includes(text) ? [pathText([...path, key])] : placesOf(text, it, [...path, key]),
  );
}
