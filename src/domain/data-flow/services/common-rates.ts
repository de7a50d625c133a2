/**
 * The rates of services on several hosts. A restart moves senders between hosts, so rates may be added up only if they
 * cover the same time, and none of these hosts restarted in it. Stored as JSON.
 */
import { MIN_ITEMS } from "../gate/baseline.ts";
import { sumOf, totalsOf } from "../ledger.ts";
import { findInReport } from "../rules/reports.ts";
import { collectorStartMs, FLOW_TIMING, SIGNALS, type FlowSample, type Signal } from "../summary.ts";
import { rateOf, servicesBaseline } from "./baseline.ts";
import { countedShare } from "../rules/services/counted-share.ts";
import { addServices } from "./counts.ts";
import { serviceKey } from "./result.ts";
import { hasShifted } from "./shift.ts";

/** `hosts`: how many are measured. `longestMs`: for how long. `everyMs`: how often, while no check has news. */
export const COMMON_RATES = { hosts: 100, longestMs: 300_000, everyMs: 30_000 } as const;

/** One service at one exporter. `pauseMs`: see `ServiceHabit`. */
type Rate = { key: string; signal: Signal; exporter: string; rate: number; pauseMs: number | null };
/** `ms`: the shortest time that a host has reported for. `hosts` is keyed by UID. */
export type Reading = {
  ms: number;
  hosts: Record<string, { rates: Rate[]; intake: Partial<Record<Signal, number>> }>;
};

/** Measures up to `toMs`, from `lagMs` after the latest start of a collector. */
export function readTogether(reports: ReadonlyMap<string, readonly FlowSample[]>, toMs: number, lagMs = 0): Reading {
  const counting = [...reports].flatMap(([host, all]) => {
    const last = all.findLast(({ atMs }) => atMs <= toMs);
    return last?.services === undefined || toMs - last.atMs > FLOW_TIMING.staleAfterMs ? [] : { host, all, last };
  });
  const fromMs = lagMs + Math.max(...counting.map(({ last }) => collectorStartMs(last)));
  const measured = counting.map(({ host, all }) => {
    const samples = all.filter((it) => it.services !== undefined && it.atMs <= toMs && it.atMs - it.windowMs >= fromMs);
    return { host, samples, ms: sumOf(samples, (it) => it.windowMs) };
  });
  return {
    ms: measured.length === 0 ? 0 : Math.min(...measured.map(({ ms }) => ms)),
    hosts: Object.fromEntries(
      measured.map(({ host, samples, ms }) => [host, { rates: ratesOf(samples, ms), intake: intakeOf(samples, ms) }]),
    ),
  };
}

function intakeOf(samples: readonly FlowSample[], ms: number): Partial<Record<Signal, number>> {
  const received = samples.flatMap(findInReport).filter(({ site }) => site.kind === "receiver");
  const itemsOf = (signal: Signal): number => sumOf(received, (it) => (it.site.signal === signal ? it.measured : 0));
  return Object.fromEntries(SIGNALS.map((it) => [it, rateOf(itemsOf(it), ms)]));
}

function ratesOf(samples: readonly FlowSample[], ms: number): Rate[] {
  const pauses = new Map(
    servicesBaseline(samples)?.groups.flatMap(({ signal, services }) =>
      services.map(({ name, pauseMs }) => [serviceKey({ signal, name }), pauseMs] as const),
    ),
  );
  const [groups = [], totals] = [addServices(samples.map((it) => it.services))?.groups, totalsOf(samples)];
  const shares = new Map(
    groups.map((it) => [it, it.exporters.map((id) => countedShare(totals, groups, it.signal, [id]))]),
  );
  return [...shares].flatMap(([{ signal, exporters, counts }, counted]) =>
    counts.flatMap(({ name, count }) => {
      const key = serviceKey({ signal, name });
      return exporters.map((exporter, at) => ({
        key,
        signal,
        exporter,
        rate: rateOf(count / (counted[at] ?? 1), ms),
        pauseMs: pauses.get(key) ?? null,
      }));
    }),
  );
}

/** `hosts`: those that had the service at either time. */
export type CommonRate = { key: string; before: number; after: number; isLess: boolean; hosts: number };

/** One burst more or less must not change a rate by much. */
const PAUSES = 4;

/**
 * Compares the hosts that both readings have, at the exporter that keeps the least of each service. Leaves out a signal
 * whose senders are not the same.
 */
export function compareReadings(before: Reading, after: Reading): CommonRate[] {
  const hosts = Object.keys(after.hosts).filter((host) => host in before.hosts);
  const grouped = (of: Reading) =>
    Map.groupBy(
      hosts.flatMap((host) => (of.hosts[host]?.rates ?? []).map((it) => ({ ...it, host }))),
      (it) => `${it.exporter} ${it.key}`,
    );
  const [now, ms] = [grouped(after), Math.min(before.ms, after.ms)];
  const earlier = grouped(before);
  const shifted = SIGNALS.filter((signal) => {
    const intake = (of: Reading): number => sumOf(hosts, (host) => of.hosts[host]?.intake[signal] ?? 0);
    const rateIn = (all: readonly Rate[] = []): number => sumOf(all, (it) => (it.signal === signal ? it.rate : 0));
    const rates = Array.from(new Set([...earlier.keys(), ...now.keys()]), (id) => ({
      before: rateIn(earlier.get(id)),
      after: rateIn(now.get(id)),
    }));
    return hasShifted(intake(before) > 0 ? intake(after) / intake(before) : 1, rates);
  });
  const rows = [...earlier].flatMap(([id, old]): CommonRate | [] => {
    const [own, busiest] = [now.get(id), old.toSorted((a, b) => b.rate - a.rate)[0]];
    if (own === undefined || busiest?.pauseMs == null || PAUSES * busiest.pauseMs > ms) return [];
    if (shifted.includes(busiest.signal)) return [];
    const [was, is] = [sumOf(old, (it) => it.rate), sumOf(own, (it) => it.rate)];
    const least = was * (1 - busiest.pauseMs / ms);
    const isLess = (least * ms) / 1000 >= MIN_ITEMS && is < 0.9 * least;
    return {
      key: busiest.key,
      before: was,
      after: is,
      isLess,
      hosts: new Set([...old, ...own].map((it) => it.host)).size,
    };
  });
  const leastLast = rows.toSorted((a, b) => b.after / b.before - a.after / a.before);
  return [...new Map(leastLast.map((it) => [it.key, it])).values()];
}
