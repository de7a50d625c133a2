/** Compares two rollout policies. The tables list every field, so a new field does not compile without a rule. */
import { SIGNALS } from "../data-flow/summary.ts";
import type { RolloutPolicy } from "../gitops/kinds.ts";
import {
  DEFAULT_FORECAST_MARGIN,
  DEFAULT_MAX_GROWTH,
  DEFAULT_MAX_STEP,
  DEFAULT_RETURN_AFTER,
  gateOf,
  keyOfDeclaration,
  returnAfterMsOf,
  type DataFlowSpec,
  type Declaration,
} from "../gitops/kinds/data-flow.ts";
import { durationMs } from "../gitops/duration.ts";
import { allowDown, type Share } from "../gitops/share.ts";
import { capOf } from "../rollout/offer-queues.ts";
import { freezePolicy, type FrozenPolicy } from "../rollout/policy.ts";
import { changed, ifHigher, ifLaxer, ifShorter, removed, weakened, type GateChange } from "./gate-change.ts";
import { compareFreezes, compareWindows } from "./time-gates.ts";
import { compareWaves, sizeWaves, type Labels } from "./wave-gates.ts";
import { lossText } from "../data-flow/gate/forecasts.ts";

type Spec = RolloutPolicy["spec"];
/** Both sides list the same hosts, each with the labels that its revision gives them. */
export type PolicySide = { spec: Spec; hosts: readonly Labels[] };

export function comparePolicies(before: PolicySide, after: PolicySide, nowMs: number): GateChange[] {
  const [was, is] = [freezePolicy("", before.spec), freezePolicy("", after.spec)];
  const hosts = after.hosts.length;
  const waves = sizeWaves(is.waves, after.hosts);
  const perWave = (share: Share): number[] => waves.flatMap(({ size }) => (size === 0 ? [] : allowDown(share, size)));
  const byField: Record<keyof Spec, GateChange[]> = {
    waves: compareWaves(sizeWaves(was.waves, before.hosts), waves),
    freezes: compareFreezes(before.spec.freezes ?? [], after.spec.freezes ?? [], nowMs),
    maintenanceWindows: compareWindows(was.windows, is.windows, nowMs),
    finishInWindow:
      is.windows.length === 0
        ? []
        : ifLaxer("finishInWindow", was.finishInWindow === true, is.finishInWindow === true, [false, true]),
    dataFlow: compareDataFlow(gateOf(before.spec), gateOf(after.spec)),
    failureThreshold: [
      ...ifHigher("failureThreshold.wave", was.threshold.wave, is.threshold.wave, perWave),
      ...ifHigher("failureThreshold.rollout", was.threshold.rollout, is.threshold.rollout, (share) => [
        allowDown(share, hosts),
      ]),
    ],
    onThreshold: ifLaxer("onThreshold", was.onThreshold, is.onThreshold, ["pause", "abort", "rollback"]),
    maxConcurrent: ifHigher("maxConcurrent", was.maxConcurrent, is.maxConcurrent, (share) => [capOf(share, hosts)]),
    failureDomain: compareDomains(was.failureDomain, is.failureDomain),
    healthWait: ifShorter("healthWait", was.healthWaitMs, is.healthWaitMs),
    spacing: ifShorter("spacing", was.spacingMs, is.spacingMs),
    offline: compareOffline(was.offline, is.offline),
    // These fields cannot weaken a gate, whatever their values.
    targetTimeout: [],
    targetMaxTime: [],
    approvalTimeout: [],
    onNewChange: [],
  };
  return Object.values(byField).flat();
}

function compareDomains(was: string | undefined, is: string | undefined): GateChange[] {
  if (was === undefined || was === is) return [];
  return is === undefined
    ? removed("failureDomain")
    : changed("failureDomain", `failureDomain changes from ${was} to ${is}`);
}

const compareOffline = (was: FrozenPolicy["offline"], is: FrozenPolicy["offline"]): GateChange[] =>
  was.action === "skip" && is.action === "skip"
    ? ifShorter("offline.after", was.afterMs ?? 0, is.afterMs ?? 0)
    : ifLaxer("offline.action", was.action, is.action, ["skip", "wait"]);

function compareDataFlow(was: DataFlowSpec | undefined, is: DataFlowSpec | undefined): GateChange[] {
  if (was === undefined) return [];
  if (is === undefined) return removed("dataFlow", "the data flow gate");
  const tolerance = (field: string, old = "0%", next = "0%"): GateChange[] =>
    Number.parseFloat(next) > Number.parseFloat(old)
      ? weakened(`dataFlow.${field}`, `dataFlow.${field} rises from ${old} to ${next}`)
      : [];
  const byField: Record<keyof DataFlowSpec, GateChange[]> = {
    onNoEvidence: ifLaxer("dataFlow.onNoEvidence", was.onNoEvidence, is.onNoEvidence, ["continue", "hold"]),
    window: ifShorter("dataFlow.window", durationMs(was.window), durationMs(is.window)),
    maxWait: ifShorter("dataFlow.maxWait", durationMs(was.maxWait), durationMs(is.maxWait)),
    returnAfter: compareReturns(was, is),
    maxDeliveryDrop: tolerance("maxDeliveryDrop", was.maxDeliveryDrop, is.maxDeliveryDrop),
    maxRateDrop: tolerance("maxRateDrop", was.maxRateDrop, is.maxRateDrop),
    maxStep: tolerance("maxStep", was.maxStep ?? DEFAULT_MAX_STEP, is.maxStep ?? DEFAULT_MAX_STEP),
    maxGrowth: tolerance("maxGrowth", was.maxGrowth ?? DEFAULT_MAX_GROWTH, is.maxGrowth ?? DEFAULT_MAX_GROWTH),
    expected: (is.expected ?? [])
      .filter((it) => !was.expected?.some((old) => keyOfDeclaration(old) === keyOfDeclaration(it)))
      .flatMap(compareDeclaration),
    maxQueueGrowth: tolerance("maxQueueGrowth", was.maxQueueGrowth, is.maxQueueGrowth),
    maxMemoryGrowth: tolerance("maxMemoryGrowth", was.maxMemoryGrowth, is.maxMemoryGrowth),
    expectedDrops: SIGNALS.flatMap((signal) =>
      tolerance(`expectedDrops.${signal}`, was.expectedDrops?.[signal], is.expectedDrops?.[signal]),
    ),
  };
  return Object.values(byField).flat();
}

/** In percentage points. */
const WIDE_MARGIN = 20;
const LARGE_LOSS = 50;

/** The canary must match a forecast, but anyone can write one. So a forecast is a risk if it allows a large loss. */
function compareDeclaration({
  exporter,
  receiver,
  service,
  signal,
  drop,
  growth,
  abandonState,
  mergeSeries,
  splitTraces,
  forecast,
}: Declaration): GateChange[] {
  const [gate, component] = ["dataFlow.expected", exporter ?? receiver ?? `service ${service ?? ""}`];
  if (forecast === undefined) {
    const amounts = [
      drop && `a drop of ${drop}`,
      growth && `growth of ${growth}`,
      abandonState && "abandoning stored state",
      mergeSeries && "merging series",
      splitTraces && "sampling parts of traces",
    ]
      .filter(Boolean)
      .join(" and ");
    return weakened(gate, `${gate} allows ${amounts} at ${component} for one change`);
  }
  const { items, margin = DEFAULT_FORECAST_MARGIN, lostServices } = forecast;
  const subject = `the forecast of ${items} for ${signal ?? ""} to ${component}`;
  const points = Number.parseFloat(margin);
  if (lostServices !== undefined)
    return weakened(
      gate,
      `${lossText(lostServices, signal ?? "data")}${subject} accepts that, with a margin of ${points} points`,
    );
  if (points > WIDE_MARGIN) return weakened(gate, `${subject} has a wide margin of ${points} points`);
  const loss = Math.min(100, points - Number.parseFloat(items));
  return loss >= LARGE_LOSS ? changed(gate, `${subject} allows a loss of up to ${loss}% for one change`) : [];
}

function compareReturns(was: DataFlowSpec, is: DataFlowSpec): GateChange[] {
  const gate = "dataFlow.returnAfter";
  const [from, to] = [was.returnAfter ?? DEFAULT_RETURN_AFTER, is.returnAfter ?? DEFAULT_RETURN_AFTER];
  const isLater = (returnAfterMsOf(is) ?? Infinity) > (returnAfterMsOf(was) ?? Infinity);
  return isLater ? weakened(gate, `${gate} rises from ${from} to ${to}`) : [];
}
