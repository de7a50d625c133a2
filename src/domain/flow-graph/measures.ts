/** The findings of a group of hosts, added up for each component. Amounts are items per second. */
import { siteKey, type Details } from "../data-flow/finding.ts";
import type { Baseline } from "../data-flow/gate/baseline.ts";
import { findInReport, type Reported } from "../data-flow/rules/reports.ts";
import { perSecond, type FlowSample } from "../data-flow/summary.ts";

type Added = Pick<Reported, "site" | "offered" | "measured">;
export type Counts = Added &
  Pick<Details, "queueFill" | "error" | "maybeLost"> & {
    /** Only the ratio of the amounts is known. */
    isRelative?: true;
    /** The hosts that lose items there, whose queue is stuck, and whose queue may be. A name can be empty. */
    losing: string[];
    stuck: string[];
    queueing: string[];
  };
/** `isComplete`: a receiver or exporter without counts has moved nothing. `windowMs`: the longest of any host. */
export type Measures = { hosts: number; isComplete: boolean; windowMs: number; counts: Map<string, Counts> };

function add(counts: Measures["counts"], { site, offered, measured }: Added, details: Details = {}, host = ""): Counts {
  const sum = counts.get(siteKey(site)) ?? { site, offered: 0, measured: 0, losing: [], stuck: [], queueing: [] };
  sum.offered += offered;
  sum.measured += measured;
  sum.error ??= details.error;
  sum.maybeLost ||= details.maybeLost ?? 0;
  if (details.queueFill !== undefined) sum.queueFill = Math.max(sum.queueFill ?? 0, details.queueFill);
  if (offered > measured) sum.losing.push(host);
  counts.set(siteKey(site), sum);
  return sum;
}

export type HostSample = FlowSample & { hostName?: string };

/** `samples` has one sample of each host. */
export function measureSamples(samples: readonly HostSample[]): Measures {
  const counts = new Map<string, Counts>();
  for (const sample of samples)
    for (const { site, offered, measured, forMs, details, delay } of findInReport(sample)) {
      const rates = { site, offered: perSecond(offered, forMs), measured: perSecond(measured, forMs) };
      const { stuck, queueing } = add(counts, rates, details, sample.hostName);
      if (delay === "stuck") stuck.push(sample.hostName ?? "");
      if (delay === "possible" && measured > 0) queueing.push(sample.hostName ?? "");
    }
  const windowMs = samples.reduce((ms, it) => Math.max(ms, it.windowMs), 0);
  return { hosts: samples.length, isComplete: samples.length > 0, windowMs, counts };
}

/** The figures with which the gate compares. A baseline leaves out components with too little traffic. */
export function measureBaselines(baselines: readonly Baseline[]): Measures {
  const counts = new Map<string, Counts>();
  for (const { signal, rate, receivers = [], processors = [], exporters } of baselines.flatMap((it) => it.signals)) {
    const at = (kind: Added["site"]["kind"], id: string, measured: number, lost = 0, fill?: number | null): Counts =>
      add(counts, { site: { kind, signal, id }, offered: measured + lost, measured }, { queueFill: fill ?? undefined });
    for (const it of receivers) at("receiver", it.id, it.rate);
    for (const { id, dropped } of processors)
      at("processor", id, rate * (1 - dropped.mean), rate * dropped.mean).isRelative = true;
    for (const it of exporters) at("exporter", it.id, it.sentRate, it.failedShare * rate, it.fill);
  }
  const windowMs = baselines.reduce((ms, it) => Math.max(ms, it.ms), 0);
  return { hosts: baselines.filter(({ ms }) => ms > 0).length, isComplete: false, windowMs, counts };
}
