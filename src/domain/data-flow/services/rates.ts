/** The services of a fleet, from one window of each host. */
import { perSecond, SIGNALS, type FlowSummary, type Signal } from "../summary.ts";
import type { ServiceGroup } from "./counts.ts";

/** `name` is null for the items without a name, and those beyond a host's limits. */
export type ServiceRate = { name: string | null; hosts: number } & Record<Signal, number>;

/** An item that several exporters get counts once, so each service is read at the exporter that gets most of it. */
function countsOf(groups: readonly ServiceGroup[]): Map<string | null, number> {
  const most = new Map<string | null, number>();
  for (const id of new Set(groups.flatMap((it) => it.exporters))) {
    const sums = new Map<string | null, number>();
    for (const { counts, unnamed, rest } of groups.filter((it) => it.exporters.includes(id)))
      for (const { name, count } of [...counts, { name: null, count: unnamed + rest }])
        sums.set(name, count + (sums.get(name) ?? 0));
    for (const [name, count] of sums) if (count > (most.get(name) ?? 0)) most.set(name, count);
  }
  return most;
}

/** The busiest comes first. */
export function serviceRates(windows: readonly Pick<FlowSummary, "windowMs" | "services">[]): ServiceRate[] {
  const rows = new Map<string | null, ServiceRate>();
  for (const { windowMs, services } of windows) {
    const own = new Set<ServiceRate>();
    for (const signal of SIGNALS)
      for (const [name, count] of countsOf(services?.groups.filter((it) => it.signal === signal) ?? [])) {
        const row = rows.get(name) ?? { name, hosts: 0, traces: 0, metrics: 0, logs: 0 };
        row[signal] += perSecond(count, windowMs);
        rows.set(name, row);
        own.add(row);
      }
    for (const row of own) row.hosts += 1;
  }
  const total = (it: ServiceRate): number => it.traces + it.metrics + it.logs;
  return [...rows.values()].toSorted((a, b) => total(b) - total(a));
}
