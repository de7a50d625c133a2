/** What the gate cannot see: traffic that has not come, exporters that prove no delivery, and missing metrics. */
import { COLLECTOR } from "../finding.ts";
import { FEWEST_ITEMS, type Baseline } from "../gate/baseline.ts";
import { exportedOn, keptShare, siteOfRoute, type Route } from "../gate/routes.ts";
import { LONGEST_WAIT_MS, rareWaitMs, verdictWaitMs } from "../gate/timing.ts";
import { acceptedBy } from "../ledger.ts";
import { streamOf } from "../streams.ts";
import { FLOW_TIMING } from "../summary.ts";
import type { Gap } from "./rule.ts";
import type { HostScene, Scene } from "./scene.ts";
import { siteOfSource, type Source } from "./sources.ts";

type Stream = Pick<Gap, "site" | "details"> & {
  /** Its items since the change. */
  items: number;
  /** Silence that lasts this long is no longer a pause in the traffic. */
  quietMs: number;
  /** Its traffic comes often enough to be waited for. */
  isUsual: boolean;
  /** Its senders may have moved to other hosts, so it is awaited only until one changed host has delivered it. */
  isOptional: boolean;
};

/** The accepted probability that a pause is mistaken for a loss. */
const FALSE_ALARM = 0.001;

/** The longest normal pause for a share of minutes with traffic. One idle minute is added, as a baseline may be short. */
function longestPauseMs(activeShare: number, baseline: Baseline): number {
  const minutes = Math.max(1, baseline.ms / 60_000);
  return (60_000 * Math.log(FALSE_ALARM)) / Math.log(1 - (activeShare * minutes) / (minutes + 1));
}

function inputOf(source: Source, { baseline, policy, ledger }: Scene): Stream {
  const { of, own: before = source.before, ids, isChanged, everyMs } = source;
  const pauseMs = everyMs > 0 ? 0 : longestPauseMs(before.activeShare, baseline);
  let idle = 0;
  const pauses = (before.history ?? []).map((it) => (idle = it > 0 ? 0 : idle + 1));
  const seenMs = everyMs > 0 ? 0 : 2 * 60_000 * Math.max(0, ...pauses);
  // A changed receiver must show that it works, however rare its traffic is.
  const usualMs = isChanged ? Math.min(seenMs, rareWaitMs(policy)) : Math.max(seenMs, pauseMs);
  return {
    site: siteOfSource(source),
    details: { rateBefore: before.rate, because: source.hasMoved === true ? "senders_left" : undefined },
    items: acceptedBy(ledger.total.signals[of.signal], ids),
    quietMs: Math.max(policy.maxWaitMs, 2 * everyMs, usualMs),
    isUsual: Number.isFinite(pauseMs) && everyMs <= LONGEST_WAIT_MS / 2,
    isOptional: source.isOptional === true || source.own !== undefined || policy.maxRateDrop >= 1,
  };
}

function outputOf(route: Route, inputs: readonly Stream[], { baseline, policy, ledger }: Scene): Stream | [] {
  const { of, before } = route;
  if (before?.wasFailing !== false || keptShare(route, policy) === 0) return [];
  const [gapMs, lagMs] = [1000 / (before.sentRate * keptShare(route, policy)), route.delayMs + route.warmUpMs];
  const sources = inputs.filter((it) => of.isDerived || it.site.signal === of.signal);
  const pauseMs = Math.max(-Math.log(FALSE_ALARM) * gapMs, longestPauseMs(of.activeShare, baseline));
  const hasLeft = sources.every((it) => it.items === 0) && sources.some((it) => it.details?.because === "senders_left");
  return {
    site: siteOfRoute(route),
    details: { rateBefore: before.sentRate, because: hasLeft ? "senders_left" : undefined },
    items: exportedOn(route, ledger.total).sent,
    quietMs: Math.max(policy.maxWaitMs, pauseMs, 2 * lagMs, ...sources.map((it) => it.quietMs)),
    isUsual: Math.max((FEWEST_ITEMS / 2) * gapMs, 2 * lagMs) <= LONGEST_WAIT_MS && sources.every((it) => it.isUsual),
    isOptional: sources.some((it) => it.isOptional),
  };
}

/** If other traffic shows that data flows, rare traffic is awaited only until one changed host has delivered it. */
export function silences(host: HostScene): Gap[] {
  const { check, untested, policy, nowMs } = host;
  const [inputs, waitMs] = [host.sources.map((it) => inputOf(it, host)), verdictWaitMs(host)];
  return [...inputs, ...host.routes.flatMap((it) => outputOf(it, inputs, host))].flatMap((it): Gap | [] => {
    const { site, details } = it;
    if (it.items > 0 || check.heard?.includes(streamOf(site)) === true) return [];
    const isNeeded = it.isUsual && (untested === "all" || untested.includes(streamOf(site)));
    const quietMs = Math.min(it.quietMs, isNeeded ? Math.max(waitMs, rareWaitMs(policy)) : Infinity);
    if ((it.isOptional && !isNeeded) || quietMs > LONGEST_WAIT_MS) return { site, details, action: "none" };
    const untilMs = (check.fromMs ?? nowMs) + quietMs;
    return { site, details, untilMs, action: isNeeded || quietMs <= waitMs ? "await" : "none" };
  });
}

export const blindExporters = ({ routes, changedMs }: HostScene): Gap[] =>
  routes.flatMap((it): Gap | [] => {
    if (it.before === null || it.blind === null) return [];
    const untilMs = it.isChanged ? changedMs : undefined;
    return { site: siteOfRoute(it), details: { text: it.blind }, untilMs, action: "none" };
  });

/** If the host reported metrics before, their absence is a bad sign. */
export function missingMetrics({ baseline, change, check, policy, ledger, nowMs }: HostScene): Gap[] {
  if (ledger.isCurrent(nowMs)) return [];
  const fromMs = check.fromMs ?? nowMs;
  const gap: Gap = { site: COLLECTOR, details: ledger.total.ms > 0 ? { because: "stopped" } : {}, action: "none" };
  if (check.state === "no_evidence" && baseline.ms === 0) return [gap];
  if (change.turnsMetricsOff && nowMs - fromMs >= policy.windowMs)
    return [{ ...gap, details: { because: "turned_off" }, untilMs: nowMs }];
  // A host without traffic was not asked to report often.
  if (check.state === "no_evidence" && nowMs - fromMs < FLOW_TIMING.staleAfterMs) return [gap];
  const untilMs = check.state === "unconfirmed" ? nowMs : (check.waitsFromMs ?? nowMs) + policy.maxWaitMs;
  return [{ ...gap, untilMs, action: "suspect" }];
}
