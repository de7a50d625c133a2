/** How many items of each service a collector passed to its exporters in one window. */
import type { Signal } from "../signal.ts";

/**
 * `name` is the `service.name`, or else `attribute=value` for the first of the fleet's other identifying attributes. It
 * comes from the data and is untrusted text. `pauseMs`: the longest time without its items that ended in the window.
 */
export type ServiceCount = { name: string; count: number; pauseMs: number };

/** The end of the pipelines that have these exporters. `rest` is the sum of the services beyond the limits. */
export type ServiceGroup = {
  signal: Signal;
  exporters: readonly string[];
  counts: readonly ServiceCount[];
  unnamed: number;
  rest: number;
};

/** `attributes`: the fleet's other identifying attributes. A service or group without items is not listed. */
export type ServiceCounts = { attributes: readonly string[]; groups: readonly ServiceGroup[] };

export const SERVICE_LIMITS = {
  /** Of one host. */
  names: 500,
  nameChars: 128,
  /** Pairs of service and group. */
  counts: 1_500,
  groups: 32,
  exporters: 16,
  attributes: 4,
} as const;

/** A name that is safe to store and to print. A long one keeps both ends, which usually tell it from others. */
export function serviceName(text: string): string {
  const half = SERVICE_LIMITS.nameChars / 2;
  const short = text.length > 2 * half ? `${text.slice(0, half)}…${text.slice(1 - half)}` : text;
  return short.replaceAll(/[\p{C}\p{Zl}\p{Zp}]/gu, "\uFFFD");
}

export const groupKey = ({ signal, exporters }: Pick<ServiceGroup, "signal" | "exporters">): string =>
  `${signal} ${exporters.join(" ")}`;

export const itemsIn = ({ counts, unnamed, rest }: ServiceGroup): number =>
  counts.reduce((sum, it) => sum + it.count, unnamed + rest);

/** Undefined if the last window has no counts. Names that came first keep their place within the limits. */
export function addServices(windows: readonly (ServiceCounts | undefined)[]): ServiceCounts | undefined {
  const attributes = windows.at(-1)?.attributes;
  if (attributes === undefined) return undefined;
  const all = windows.flatMap((it) => it?.groups ?? []);
  return {
    attributes,
    groups: [...Map.groupBy(all, groupKey).values()].slice(0, SERVICE_LIMITS.groups).flatMap(addGroups),
  };
}

function addGroups(groups: readonly ServiceGroup[]): ServiceGroup[] {
  const sums = new Map<string, ServiceCount>();
  let [unnamed, rest] = [0, 0];
  for (const group of groups) {
    unnamed += group.unnamed;
    rest += group.rest;
    for (const { name, count, pauseMs } of group.counts) {
      const sum = sums.get(name);
      if (sum === undefined && sums.size >= 2 * SERVICE_LIMITS.names) rest += count;
      else sums.set(name, { name, count: count + (sum?.count ?? 0), pauseMs: Math.max(pauseMs, sum?.pauseMs ?? 0) });
    }
  }
  return groups.slice(0, 1).map((it) => ({ ...it, counts: [...sums.values()], unnamed, rest }));
}
