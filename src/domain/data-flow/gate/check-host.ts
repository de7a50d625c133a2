/**
 * The data flow check of one updated host, from the start of its health wait to the end of its rollout. Each run enters
 * the new reports into the ledger, applies the rules to it, and turns their findings into a verdict.
 */
import { isTrouble } from "../finding.ts";
import { addSamples, inOrder, Ledger, periodsOf, totalsOf } from "../ledger.ts";
import { countForecasts } from "../rules/forecast.ts";
import { sceneOf, type HostScene } from "../rules/scene.ts";
import { RULES } from "../rules/table.ts";
import { collectorStartMs, FLOW_TIMING, type FlowSample } from "../summary.ts";
import { applyRules } from "./apply-rules.ts";
import type { Baseline } from "./baseline.ts";
import { CURRENT_FOR_MS } from "./choose-baseline.ts";
import type { ComparisonSamples } from "./comparison-hosts.ts";
import { decide } from "./decide.ts";
import { figuresOf, type Figures } from "./figures.ts";
import type { FlowChange } from "./flow-change.ts";
import { hasResult, isInOutage, isSettled, isUndecided, type FlowCheck } from "./flow-check.ts";
import type { GateFinding, NoReturn } from "./flow-check.ts";
import { reportEveryMs, type FlowPolicy } from "./flow-policy.ts";
import { isSameStream } from "./forecasts.ts";
import { findingsOf } from "./released-checks.ts";
import { wouldLoseQueue } from "./return-obstacles.ts";
import { LATE_MS, lookbackMs, verdictWaitMs } from "./timing.ts";
import { deliveredStreams, emptiedStreams, streamsOf } from "./touched-streams.ts";
import { returnIfUnanswered } from "./unanswered.ts";
import { compareServices, type KnownServices } from "../rules/services/compare.ts";
import { policyFor } from "./own-allowances.ts";

export type HostFacts = KnownServices & {
  check: FlowCheck;
  baseline: Baseline;
  change: FlowChange;
  offeredMs: number;
  /** When the host's health wait began. */
  changedMs: number;
  /** When this check should have run. */
  dueMs?: number;
  samples: readonly FlowSample[];
  comparisonHosts: readonly ComparisonSamples[];
  /** A user has overridden this wave's hold. */
  isWaived: boolean;
  wave?: number;
  /** The keys of the touched streams that no changed host has delivered. If absent, none has been delivered. */
  untested?: readonly string[];
  /** Since when the gate has held the rollout. */
  heldMs?: number | undefined;
  /** See `obstacleOnHost`. */
  obstacle?: NoReturn | undefined;
  policy: FlowPolicy;
  nowMs: number;
};
export type Checked = {
  check: FlowCheck;
  after: Figures | null;
  /** The time of the latest report in `after`. */
  afterMs: number | null;
  /** The time that `after` covers at most. */
  shownMs: number;
  /** The host and its comparison hosts should report often. */
  isWatched: boolean;
  /** When the host's next report is due. */
  nextMs: number;
};

export function checkHost(facts: HostFacts, rules = RULES): Checked {
  const started = startClocks(facts);
  const ledger = ledgerOf(facts, started);
  const scene = hostSceneOf(
    { ...facts, policy: policyFor(facts.policy, facts.baseline, facts.change) },
    started,
    ledger,
  );
  const countsServices = rules.some(({ rule }) => rule === "service_silent");
  const services = countsServices ? compareServices(scene, facts.comparisonHosts, facts) : undefined;
  const host = services === undefined ? scene : { ...scene, services, check: { ...scene.check, services } };
  const findings = applyRules(rules, host, facts.comparisonHosts);
  const verdict = decide({ ...host, findings, isWaived: facts.isWaived });
  const obstacle = facts.obstacle ?? (wouldLoseQueue(findings, facts.change, ledger) ? "queue" : undefined);
  const check = {
    ...returnIfUnanswered(verdict, { ...facts, obstacle }),
    strands: strandedByReturn(findings, facts.change),
  };
  return { ...withFigures(check, host), ...scheduleNext(check, host) };
}

/** An exporter that holds data on disk, in a queue that the earlier configuration would not read. */
const strandedByReturn = (
  findings: readonly GateFinding[],
  { abandonedByReturn = [] }: FlowChange,
): string | undefined =>
  abandonedByReturn.find(
    ({ section, signal, id }) =>
      section === "exporters" &&
      findings.some(({ result, site }) => result === "delayed" && site.signal === signal && site.id === id),
  )?.id;

/** Time in which no worker ran the check does not count as waiting, because the server may have got no reports either. */
function startClocks(facts: HostFacts): FlowCheck {
  const { check, changedMs, offeredMs, nowMs, dueMs = nowMs } = facts;
  if (check.fromMs === null)
    return { ...check, fromMs: changedMs, waitsFromMs: isUndecided(check.state) ? nowMs : null };
  const isLate = isSettled(check.state) && nowMs - offeredMs > Math.max(LATE_MS, 2 * verdictWaitMs(facts));
  const wasIdle = check.waitsFromMs !== null && nowMs - dueMs > FLOW_TIMING.restEveryMs;
  return { ...check, ...(isLate && { isLate }), ...(wasIdle && { waitsFromMs: nowMs }) };
}

/** Leaves out the reports of the old collector. Keeps all those of a collector that started after the offer. */
function ledgerOf(
  { samples, baseline, offeredMs, changedMs }: HostFacts,
  { fromMs: from, accounts }: FlowCheck,
): Ledger {
  const fromMs = from ?? changedMs;
  const isNew = (it: FlowSample): boolean =>
    it.atMs > fromMs && it.run !== baseline.run && collectorStartMs(it) >= offeredMs;
  const newRuns = new Set(fromMs === changedMs ? samples.filter(isNew).map(({ run }) => run) : []);
  const isOld = (it: FlowSample): boolean =>
    it.atMs - it.windowMs < fromMs || (newRuns.size > 0 && it.run === baseline.run);
  const own = inOrder(samples, (it) => newRuns.has(it.run) || !isOld(it));
  return new Ledger(own.samples, addSamples(accounts?.sum, own.arrived), accounts?.sum.windowMs);
}

/** An outage or a firm failure ends by its own test, so no sum counts it again. It excuses no failures from before it. */
function excusedSum({ findings = [], accounts }: FlowCheck): FlowSample | undefined {
  const failures = findings.filter((it) => it.action === "outage" || (it.rule === "export_fails" && it.recovery));
  const [first] = failures.toSorted((a, b) => a.sinceMs - b.sinceMs);
  return first === undefined || first.test === "sum" ? accounts?.excused : accounts?.sum;
}

function hostSceneOf(facts: HostFacts, started: FlowCheck, ledger: Ledger): HostScene {
  const { baseline, change, offeredMs, changedMs, nowMs } = facts;
  const isOld = offeredMs - (baseline.takenMs ?? nowMs) > CURRENT_FOR_MS;
  const age = isOld ? "old" : started.isLate === true ? "dated" : "current";
  const excused = excusedSum(started);
  const scene = sceneOf({ ...facts, ledger, age, excused: excused && totalsOf([excused]), isComparison: false });
  const working = deliveredStreams(change, ledger.samples, emptiedStreams(scene));
  const check = {
    ...started,
    findings: findingsOf(started, scene),
    accounts: ledger.sum && { sum: ledger.sum, faults: [], excused },
    delivered: [...new Set([...(started.delivered ?? []), ...working])],
  };
  // Without a known configuration, any stream may be touched.
  const untested = facts.untested ?? (change.isComplete === true ? streamsOf([change]).map(({ key }) => key) : "all");
  return { ...scene, check, untested, others: facts.comparisonHosts.length, changedMs, nowMs };
}

/** The figures are those of the deciding window. A host that goes idle keeps its earlier counts for the forecasts. */
function withFigures(check: FlowCheck, host: HostScene): Pick<Checked, "check" | "after" | "afterMs" | "shownMs"> {
  const { policy, baseline, change, ledger } = host;
  const windowMs = check.findings?.find((it) => isTrouble(it) && it.test !== "sum")?.forMs || undefined;
  const shownMs = windowMs ?? lookbackMs(policy, baseline, change);
  const shown = periodsOf(ledger.samples, shownMs, 1).flat();
  const counts = [...countForecasts(host, shown), ...(check.forecasts ?? [])];
  const forecasts = counts.filter((it) => counts.find((other) => isSameStream(it, other)) === it);
  const verdictWindow = windowMs !== undefined && hasResult(check) ? addSamples(undefined, shown) : undefined;
  return {
    check: { ...check, verdictWindow, ...(forecasts.length > 0 && { forecasts }) },
    shownMs,
    after: figuresOf(shown),
    afterMs: shown.at(-1)?.atMs ?? null,
  };
}

function scheduleNext(check: FlowCheck, { ledger, policy, nowMs }: HostScene): Pick<Checked, "isWatched" | "nextMs"> {
  const [{ state, waitsFromMs, returnsMs = 0 }, { restEveryMs }] = [check, FLOW_TIMING];
  const last = ledger.isCurrent(nowMs) ? ledger.samples.at(-1) : undefined;
  // Short reports leave little room for items that are only late, and show a recovery sooner.
  const isUnclear = ({ action, recovery: it }: GateFinding): boolean =>
    action === "recheck" || (!!it?.windowMs && it.afterMs < ledger.recent.endMs && nowMs - it.afterMs < LATE_MS);
  const isOpen = isInOutage(check) || waitsFromMs !== null || check.findings?.some(isUnclear) === true;
  // A silent host is checked as rarely as an idle one, so that a wave of silent hosts adds no load.
  const isWatched =
    state === "checking" || (isOpen && (last !== undefined || nowMs - (waitsFromMs ?? 0) < restEveryMs));
  const reportMs = last === undefined ? nowMs + restEveryMs : last.atMs + Math.min(restEveryMs, last.windowMs);
  const dueMs = !isWatched && reportMs > nowMs ? reportMs + 1_000 : nowMs + reportEveryMs(policy) / (isWatched ? 2 : 1);
  return { isWatched, nextMs: Math.min(dueMs, returnsMs > nowMs ? returnsMs : Infinity) };
}
