/** Adds up the counts that a collector sends to its updater, until the next report takes them. */
import { groupKey, SERVICE_LIMITS, serviceName, type ServiceCount, type ServiceGroup } from "./counts.ts";

/** An empty `name` stands for data without any identifying attribute. */
export type Arrival = Pick<ServiceGroup, "signal" | "exporters"> & { name: string; count: number };

type Open = Omit<ServiceGroup, "counts"> & { counts: Map<string, ServiceCount & { atMs: number }> };

/** A name keeps its place for as long as a baseline reaches back, so that a flood of new names hides no known service. */
const KEEP_MS = 7_200_000;
/** A name that came only once is probably an ID, and must not keep a new service out for long. */
const KEEP_SINGLE_MS = 600_000;

export class ServiceTally {
  private readonly groups = new Map<string, Open>();
  /** Until when each name keeps its place. */
  private readonly names = new Map<string, number>();
  private listed = 0;

  /** `atMs` is from a monotonic clock. */
  add(atMs: number, { signal, exporters, name: text, count }: Arrival): void {
    if (count <= 0) return;
    const [key, name] = [groupKey({ signal, exporters }), this.names.has(text) ? text : serviceName(text)];
    if (!this.groups.has(key) && this.groups.size >= 4 * SERVICE_LIMITS.groups) return;
    const group: Open = this.groups.get(key) ?? { signal, exporters, counts: new Map(), unnamed: 0, rest: 0 };
    this.groups.set(key, group);
    const own = group.counts.get(name) ?? { name, count: 0, pauseMs: 0, atMs };
    const isKnown = this.names.has(name);
    const hasRoom = (isKnown || this.names.size < SERVICE_LIMITS.names) && this.listed < SERVICE_LIMITS.counts;
    if (name === "") group.unnamed += count;
    else if (own.count === 0 && !hasRoom) group.rest += count;
    else {
      this.listed += Number(own.count === 0);
      this.names.set(name, atMs + (isKnown ? KEEP_MS : KEEP_SINGLE_MS));
      group.counts.set(name, { name, count: own.count + count, pauseMs: Math.max(own.pauseMs, atMs - own.atMs), atMs });
    }
  }

  /** Closes the window. */
  take(nowMs: number): ServiceGroup[] {
    const taken = [...this.groups.values()].flatMap((group) => {
      const counts = [...group.counts.values()].flatMap(({ atMs: _atMs, ...it }) => (it.count > 0 ? it : []));
      return counts.length + group.unnamed + group.rest > 0 ? { ...group, counts } : [];
    });
    for (const [name, untilMs] of this.names) if (untilMs < nowMs) this.names.delete(name);
    for (const [key, group] of this.groups) {
      const kept = [...group.counts].filter(([name, it]) => this.names.has(name) && nowMs - it.atMs < KEEP_MS);
      const counts = new Map(kept.map(([name, it]) => [name, { ...it, count: 0, pauseMs: 0 }]));
      if (counts.size === 0) this.groups.delete(key);
      else this.groups.set(key, { ...group, counts, unnamed: 0, rest: 0 });
    }
    this.listed = 0;
    return taken.slice(0, SERVICE_LIMITS.groups);
  }
}
