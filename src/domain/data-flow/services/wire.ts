/** The JSON form of `ServiceCounts`. Each name appears once, and a group has three numbers for each of its services. */
import { isCount, SIGNALS } from "../summary.ts";
import { SERVICE_LIMITS, serviceName, type ServiceCount, type ServiceCounts, type ServiceGroup } from "./counts.ts";

export function encodeServices({ attributes, groups }: ServiceCounts): unknown[] {
  const places = new Map<string, number>();
  const placeOf = (name: string): number => places.get(name) ?? places.set(name, places.size).size - 1;
  const rows = groups.map(({ signal, exporters, unnamed, rest, counts }) => [
    signal,
    exporters.slice(0, SERVICE_LIMITS.exporters),
    unnamed,
    rest,
    counts.flatMap((it) => [placeOf(it.name), it.count, Math.ceil(it.pauseMs / 1000)]),
  ]);
  return [attributes, [...places.keys()], rows];
}

type Check<T> = (value: unknown) => value is T;
const isListOf = <T>(value: unknown, most: number, is: Check<T>): value is T[] =>
  Array.isArray(value) && value.length <= most && value.every(is);
const isName = (value: unknown): value is string => typeof value === "string" && value !== "";

/** Invalid counts become empty ones. The report still counts, and the gate sees that the counting does not work. */
export function decodeServices([attributes, texts, rows]: readonly unknown[], isId: Check<string>): ServiceCounts {
  const broken = { attributes: [], groups: [] };
  if (!isListOf(attributes, SERVICE_LIMITS.attributes, isId) || !isListOf(texts, SERVICE_LIMITS.names, isName))
    return broken;
  if (!isListOf<unknown[]>(rows, SERVICE_LIMITS.groups, Array.isArray)) return broken;
  const names = texts.map(serviceName);
  const groups = rows.flatMap((row) => decodeGroup(row, names, isId) ?? []);
  return groups.reduce((sum, it) => sum + it.counts.length, 0) > SERVICE_LIMITS.counts
    ? broken
    : { attributes, groups };
}

function decodeGroup(row: readonly unknown[], names: readonly string[], isId: Check<string>): ServiceGroup | undefined {
  const [named, exporters, unnamed, rest, numbers] = row;
  const signal = SIGNALS.find((it) => it === named);
  if (signal === undefined || !isCount(unnamed) || !isCount(rest)) return undefined;
  if (!isListOf(exporters, SERVICE_LIMITS.exporters, isId) || !isListOf(numbers, 3 * names.length, isCount))
    return undefined;
  const counts: ServiceCount[] = [];
  for (let at = 0; at < numbers.length; at += 3) {
    const [name, count = 0, seconds] = [names[numbers[at] ?? -1], numbers[at + 1], numbers[at + 2]];
    if (name === undefined || count === 0 || seconds === undefined) return undefined;
    counts.push({ name, count, pauseMs: seconds * 1000 });
  }
  return { signal, exporters, counts, unnamed, rest };
}
