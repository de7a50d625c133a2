/** Runs a test on the comparison hosts, which this wave has not changed, to learn whether they have the same trouble. */
import { covers, Ledger, PERIODS, sumOf, totalsOf, type Totals } from "../ledger.ts";
import type { Poll } from "../finding.ts";
import { sceneOf, type HostScene } from "../rules/scene.ts";
import { isError, RULES } from "../rules/table.ts";
import { isSum, probesOf, read, readPeriod, type Probe } from "../rules/tests.ts";
import { perSecond, type FlowSample } from "../summary.ts";
import { hadTraffic, intakeOf, type Baseline } from "./baseline.ts";
import { withoutChange } from "./flow-change.ts";
import { reportEveryMs } from "./flow-policy.ts";

/** `isChanged`: the host has the change, and is used as no others are left. `isPeer`: its baseline is older than that. */
export type ComparisonSamples = {
  isChanged: boolean;
  isPeer?: boolean;
  baseline: Baseline;
  samples: readonly FlowSample[];
};

/** A third of the hosts is enough, because a fleet may send to several backends and holding is the safe mistake. */
export const isShared = ({ affected, unaffected }: Poll): boolean => affected > 0 && affected * 2 >= unaffected;

/** One state outweighs the later ones. A host is `doubtful` while its trouble has only just begun. */
const STATES = ["affected", "doubtful", "unaffected", "unknown"] as const;
type Answer = { is: (typeof STATES)[number]; gainedRate: number };

/** `sinceMs`: samples from before the trouble began are irrelevant. */
export function poll(probe: Probe, sinceMs: number, others: readonly ComparisonSamples[], host: HostScene): Poll {
  const answers = others.flatMap((it) => ask(it, probe, sinceMs, host).map((answer) => ({ ...answer, ...it })));
  const affected = answers.filter(({ is }) => is === "affected");
  return {
    asked: answers.length,
    affected: affected.length,
    unaffected: answers.filter(({ is }) => is === "unaffected").length,
    among: affected.some((it) => !it.isChanged) ? "unchanged" : "changed",
    gainedRate: sumOf(answers, (it) => it.gainedRate),
  };
}

/** One outage makes some hosts fail and others queue, so any of these answers for another. */
const AT_EXPORTER = new Set(["export_fails", "queue_grows", "output_fell"]);

/** Empty if this host cannot give a result, so that it is not waited for. */
function ask(other: ComparisonSamples, probe: Probe, sinceMs: number, host: HostScene): Answer[] {
  const [{ baseline, isChanged }, { policy, age }, { site }] = [other, host, probe];
  const all = new Ledger(other.samples);
  if (!all.isCurrent(host.nowMs) || (isSum(probe) && (isChanged || !hadTraffic(baseline)))) return [];
  // Hosts of a fleet have similar configurations, so the checked host's configuration stands in for this one's.
  const change = other.isPeer === true ? host.change : withoutChange(host.change, isChanged ? "after" : "before");
  const ledger = isSum(probe) ? all.after(host.check.fromMs ?? 0) : all;
  const rows = RULES.filter(({ rule, test, over }) =>
    AT_EXPORTER.has(probe.rule) && !isSum(probe)
      ? AT_EXPORTER.has(rule) && over === "window"
      : rule === probe.rule && test === probe.test,
  );
  const scene = sceneOf({ baseline, change, policy, age, ledger, isComparison: true });
  const alike = probesOf(rows, scene).filter((it) => it.site.signal === site.signal && it.site.status === site.status);
  const same = alike.filter((it) => (it.site.was ?? it.site.id) === (site.was ?? site.id));
  if (isSum(probe))
    return [{ is: same.some((it) => read(it, ledger.total) === "bad") ? "affected" : "unaffected", gainedRate: 0 }];
  const earliestMs = sinceMs - reportEveryMs(policy);
  const during = totalsOf(all.samples.filter((it) => it.atMs > sinceMs && it.atMs - it.windowMs >= earliestMs));
  const gainedRate = probe.test === "floor" && during.ms > 0 ? gainOf(baseline, probe, during) : 0;
  // An idle host has no rate to lose, but senders may move to it.
  if (alike.length === 0) return gainedRate > 0 ? [{ is: "unaffected", gainedRate }] : [];
  const states = during.ms === 0 ? [] : (same.length > 0 ? same : alike).map((it) => stateOf(it, during));
  return [{ is: STATES.find((it) => states.includes(it)) ?? "unknown", gainedRate }];
}

function gainOf({ signals }: Baseline, { site: { signal } }: Probe, total: Totals): number {
  if (signal === null) return 0;
  const before = signals.find((it) => it.signal === signal) ?? { signal, isDerived: false, rate: 0 };
  return perSecond(intakeOf(before, total), total.ms) - before.rate;
}

function stateOf(probe: Probe, total: Totals): Answer["is"] {
  const reading = read(probe, total);
  const otherwise = reading === "good" ? "unaffected" : reading === "bad" ? "doubtful" : "unknown";
  // A scraper is silent in most reports.
  if (probe.evidence === "rate" || probe.effect === "hold")
    return reading === "bad" && covers(total.ms, probe.windowMs / PERIODS) ? "affected" : otherwise;
  const periods = total.samples.map((it) => totalsOf([it]));
  const readings = periods.map((it) => readPeriod(probe, it));
  const bad = periods.filter((_, at) => readings[at] === "bad");
  // A comparison host that has just recovered has caught up, while the updated host may still be waiting to retry.
  const hadErrors = isError(probe.rule) && bad.filter((it) => read({ ...probe, least: 0 }, it) === "bad").length >= 2;
  // One short report may only lack a batch that is on its way.
  const least = probe.rule === "output_fell" || probe.rule === "queue_grows" ? 2 : 1;
  const hasLasted = hadErrors || (reading === "bad" && bad.length >= least && readings.slice(0, -1).includes("bad"));
  return hasLasted && bad.length >= readings.filter((it) => it === "good").length ? "affected" : otherwise;
}
