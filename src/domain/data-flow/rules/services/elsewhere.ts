/** What the comparison hosts show of a service that a changed host no longer has. */
import type { HostScene } from "../scene.ts";
import type { ComparisonSamples } from "../../gate/comparison-hosts.ts";
import { covers, sumOf } from "../../ledger.ts";
import { perSecond, SIGNALS, type FlowSample, type Signal } from "../../summary.ts";
import { countsIn } from "./outlets.ts";
import { serviceKey } from "../../services/result.ts";

export type Elsewhere = {
  /** It sends on a host where it did not before. */
  hasAppeared: boolean;
  /** Items per second above the baselines, without the rise that all services have there. */
  gainedRate: number;
  /** Items per second above its busiest minutes, on the hosts where it was steady. */
  surplusRate: number;
  /** Some host had it before the change. */
  wasKnown: boolean;
  /** The hosts have reported for less than a window since the change, so a gain may be chance. */
  isBrief: boolean;
  /** For how long it has been silent on all unchanged hosts where it was regular; 0 if there is no such host. */
  silentMs: number;
};

/** A restart moves such senders to other hosts. */
export const hasRemoteSenders = ({ baseline }: Pick<HostScene, "baseline">): boolean =>
  baseline.offered?.senders?.some(({ remote }) => remote > 0) === true;

/** Reads the reports only when it is first asked, because most checks miss no service. */
export function createElsewhere(
  others: readonly ComparisonSamples[],
  host: HostScene,
): (signal: Signal, name: string) => Elsewhere {
  const known = new Map<Signal, ReturnType<typeof hostsOf>>();
  return (signal, name) => {
    const hosts = known.get(signal) ?? hostsOf(others, signal, host.check.fromMs ?? host.changedMs);
    known.set(signal, hosts);
    const regular = hosts.filter((it) => !it.isChanged && it.habits.get(name)?.some(({ pauseMs }) => pauseMs !== null));
    const isSilent = regular.length > 0 && hosts.every((it) => !it.counts.has(name));
    return {
      hasAppeared: hosts.some((it) => it.counts.has(name) && !it.habits.has(name)),
      gainedRate: gainOf(name, hosts, departedRate(signal, host)),
      surplusRate: sumOf(hosts, (it) => surplusOf(name, it)),
      wasKnown: hosts.some((it) => it.habits.has(name)),
      isBrief: hosts.length > 0 && !hosts.some(({ ms }) => covers(ms, host.policy.windowMs)),
      silentMs: isSilent ? Math.max(...regular.map(({ ms }) => ms)) : 0,
    };
  };
}

/** A load balancer's chance, or more traffic, raises every service on the other hosts. Only what has left this host is a move. */
function gainOf(name: string, hosts: ReturnType<typeof hostsOf>, departed: number): number {
  const now = sumOf(hosts, (it) => perSecond(it.counts.get(name) ?? 0, it.ms));
  const before = sumOf(hosts, (it) => sumOf(it.habits.get(name) ?? [], ({ rate }) => rate));
  const [restNow, restBefore] = [sumOf(hosts, (it) => it.rate) - now, sumOf(hosts, (it) => it.usualRate) - before];
  // The rise of a smaller rest says little about this service.
  const gain = now - before * (restBefore > before ? Math.max(1, (restNow - departed) / restBefore) : 1);
  // With a sparse service or many hosts, chance alone gives a gain of one host's share.
  const variance = sumOf(hosts, (it) =>
    perSecond(
      sumOf(it.habits.get(name) ?? [], ({ rate }) => rate),
      it.ms,
    ),
  );
  return gain > 3 * Math.sqrt(variance) ? gain : 0;
}

function surplusOf(name: string, { habits, counts, ms }: ReturnType<typeof hostsOf>[number]): number {
  const own = habits.get(name) ?? [];
  const above = perSecond(counts.get(name) ?? 0, ms) - sumOf(own, (it) => it.peakRate);
  return own.every((it) => it.isEven) ? Math.max(0, above) : 0;
}

/** The items per second that the changed host no longer receives. */
function departedRate(signal: Signal, { baseline, ledger: { total } }: HostScene): number {
  const before = baseline.signals.find((it) => it.signal === signal)?.rate ?? 0;
  return Math.max(0, before - perSecond(total.signals[signal].accepted, total.ms));
}

const hostsOf = (others: readonly ComparisonSamples[], signal: Signal, fromMs: number) =>
  others.flatMap(({ baseline, samples, isChanged }) => {
    const since = samples.filter((it) => it.atMs - it.windowMs >= fromMs && it.services !== undefined);
    const groups = since.flatMap((it) => it.services?.groups ?? []);
    const isBroken = groups.length === 0 && since.some((it) => it.exporters.some(({ sent }) => sent > 0));
    if (baseline.services === undefined || since.length === 0 || isBroken) return [];
    const habits = baseline.services.groups.flatMap((it) => (it.signal === signal ? it.services : []));
    const counts = countsIn(groups.filter((it) => it.signal === signal));
    const ms = sumOf(since, (it) => it.windowMs);
    const [rate, usualRate] = [perSecond(sumOf([...counts.values()], Number), ms), sumOf(habits, (it) => it.rate)];
    return { isChanged, ms, rate, usualRate, counts, habits: Map.groupBy(habits, (it) => it.name) };
  });

/**
 * By the key of a service, its rate on the hosts that lacked it before. `ends`: each host's report before the change,
 * and its latest.
 */
export function arrivedRates(ends: Iterable<readonly FlowSample[]>): Map<string, number> {
  const rates = new Map<string, number>();
  for (const [before, latest] of ends) {
    if (before?.services === undefined || latest === undefined || before.windowMs < 30_000) continue;
    for (const signal of SIGNALS) {
      const [was, is] = [before, latest].map((it) =>
        countsIn(it.services?.groups.filter((one) => one.signal === signal) ?? []),
      );
      for (const [name, count] of is ?? []) {
        const key = serviceKey({ signal, name });
        if (was?.has(name) === false) rates.set(key, (rates.get(key) ?? 0) + perSecond(count, latest.windowMs));
      }
    }
  }
  return rates;
}
