/** The `dataFlow` settings as a rollout freezes them. Tolerances are fractions. */
import { FLOW_TIMING, SIGNALS, type Signal } from "../summary.ts";
import type { Amounts, Result, Site } from "../finding.ts";
import { FLOW_LIMITS } from "../wire.ts";
import { durationMs } from "../../gitops/duration.ts";
import {
  DEFAULT_MAX_GROWTH,
  DEFAULT_MAX_STEP,
  keyOfDeclaration,
  returnAfterMsOf,
  type DataFlowSpec,
  type Declaration,
} from "../../gitops/kinds/data-flow.ts";
import { serviceName } from "../services/counts.ts";

/** The relative change in what an exporter sends per accepted item: -0.38 is 38% less. */
export type Effect = { items: number; bytes?: number };
export type Forecast = Effect & {
  /** The exporter's ID after the change. A removed exporter has its old ID. */
  exporter: string;
  signal: Signal;
  margin: number;
  /** The services whose total loss a user has accepted. */
  lostServices?: string[];
  /** The first wave that has measured this forecast. Absent until a later wave starts. */
  canaryWave?: number;
};

/**
 * An intended change: a larger tolerance for one comparison. An allowance for memory has no signal, and turns the
 * memory check off.
 */
export type Allowance = {
  /**
   * `delivery` and `growth` concern exporters; `rate` and `surge`, receivers. `forecast`: an exporter may miss its
   * forecast. `senders`: the port `component` may be closed to its senders. `queue` and `offsets`: an exporter or a
   * receiver may abandon its stored state. `complaints`: the component's warnings and errors are accepted.
   * `next_fleet`: so is trouble in the fleet that gets the exporter's data. `service`: the service `component` may lose
   * that much. With 1, it may also lose its name. `series`: an exporter's series may merge.
   * `split`: its traces may be sampled in parts. `endpoint`: an exporter may send where the next fleet does not receive.
   * `lines`: a restart may drop the log lines that wait for room in the exporter's queue. `backlog`: it may
   * discard the exporter's queue in memory.
   */
  of:
    | "delivery"
    | "growth"
    | "rate"
    | "surge"
    | "forecast"
    | "memory"
    | "senders"
    | "queue"
    | "offsets"
    | "lines"
    | "backlog"
    | "series"
    | "split"
    | "endpoint"
    | "complaints"
    | "service"
    | "next_fleet";
  signal: Signal | null;
  /** If absent, the allowance applies to all components of the signal. */
  component?: string;
  /** The allowed drop, as a fraction. For `growth` and `surge`, the allowed rise. */
  drop: number;
  /**
   * The user who accepted the amount. Absent if Git declares it. Either way it expires with its rollout, except for the
   * hosts that missed that rollout.
   */
  by?: string;
};
/** The largest allowance for a partial drop. It is below 1, so that a host that delivers nothing still fails. */
export const ALMOST_ALL = 0.99;

/** What accepting a fall from `usual` to `left` allows, in whole percent. Each test adds its own tolerance. */
export function measuredDrop(left: number, usual: number): number {
  const percent = usual > left ? Math.ceil(Number((100 - (100 * left) / usual).toFixed(6))) : 1;
  return left === 0 ? 1 : Math.min(ALMOST_ALL, percent / 100);
}

/** What a user grants by accepting the measured amount at a receiver or exporter. */
export function allowanceAt(site: Site, result: Result, { measured, expected }: Omit<Amounts, "offered">): Allowance[] {
  const [less, more] = site.kind === "receiver" ? (["rate", "surge"] as const) : (["delivery", "growth"] as const);
  const at = { signal: site.signal, ...(site.id !== null && { component: site.was ?? site.id }) };
  if (result === "grown") return [{ ...at, of: more, drop: measured / Math.max(1, expected) - 1 }];
  return [{ ...at, of: less, drop: measuredDrop(measured, expected) }];
}

export const isAccepted = (policy: FlowPolicy, all: readonly Allowance[] = []): boolean =>
  all.length > 0 && all.every((it) => allowanceFor(policy, it.of, it.signal, [it.component ?? ""]) >= it.drop);

export type FlowPolicy = {
  windowMs: number;
  maxWaitMs: number;
  maxDeliveryDrop: number;
  maxRateDrop: number;
  maxQueueGrowth: number;
  maxMemoryGrowth: number;
  maxStep?: number;
  maxGrowth?: number;
  /** Absent for `never`. */
  returnAfterMs?: number | undefined;
  onNoEvidence: "hold" | "continue";
  /**
   * The entries of `dataFlow.expected`. They become allowances when the rollout starts, unless an earlier rollout has
   * used them.
   */
  declared?: readonly Declaration[];
  /** The `configurationKey` of the rollout's snapshot. Absent unless the fleet has a forecast. */
  configuration?: string;
  /** The declared forecasts that apply to this rollout. Absent until the first wave starts. */
  forecasts?: readonly Forecast[];
  /** Declared in the policy, or accepted by `resume`. */
  allowances: readonly Allowance[];
};

export const fractionOf = (percent: string): number => Number.parseFloat(percent) / 100;

export const freezeFlowPolicy = (spec: DataFlowSpec): FlowPolicy => ({
  windowMs: durationMs(spec.window),
  maxWaitMs: durationMs(spec.maxWait),
  maxDeliveryDrop: fractionOf(spec.maxDeliveryDrop),
  maxRateDrop: fractionOf(spec.maxRateDrop),
  maxQueueGrowth: fractionOf(spec.maxQueueGrowth),
  maxMemoryGrowth: fractionOf(spec.maxMemoryGrowth),
  ...(spec.maxStep !== undefined && { maxStep: fractionOf(spec.maxStep) }),
  ...(spec.maxGrowth !== undefined && { maxGrowth: fractionOf(spec.maxGrowth) }),
  ...(spec.expected !== undefined && { declared: spec.expected }),
  returnAfterMs: returnAfterMsOf(spec),
  onNoEvidence: spec.onNoEvidence,
  allowances: SIGNALS.flatMap((signal) => {
    const drop = spec.expectedDrops?.[signal];
    if (drop === undefined) return [];
    return (["delivery", "rate"] as const).map((of) => ({ of, signal, drop: fractionOf(drop) }));
  }),
});

export const maxStepOf = ({ maxStep }: FlowPolicy): number => maxStep ?? fractionOf(DEFAULT_MAX_STEP);
export const maxGrowthOf = ({ maxGrowth }: FlowPolicy): number => maxGrowth ?? fractionOf(DEFAULT_MAX_GROWTH);

/** Exact counts get this part of `maxDeliveryDrop` as their tolerance: 1% by default. */
export const exactTolerance = ({ maxDeliveryDrop }: FlowPolicy): number => maxDeliveryDrop / 10;
/** The share that a collector turned away before depends on the load, so it may double. */
export const mostDiscarded = (policy: FlowPolicy, usual: number): number => 2 * usual + exactTolerance(policy);

/** `used`: the declarations of the fleet's latest successful rollout. */
export function unusedOf({ declared = [] }: FlowPolicy, fleet: string, used: readonly Declaration[]): Declaration[] {
  const spent = new Set(used.map(keyOfDeclaration));
  return declared.filter((it) => (it.fleet ?? fleet) === fleet && !spent.has(keyOfDeclaration(it)));
}

export function declaredAllowances(policy: FlowPolicy, fleet: string, used: readonly Declaration[]): Allowance[] {
  return unusedOf(policy, fleet, used).flatMap((it) => {
    const { exporter, receiver, service, signal: only, drop, growth, abandonState } = it;
    const component = exporter ?? receiver ?? serviceName(service ?? "");
    const [down, up, state] =
      exporter === undefined ? (["rate", "surge", "offsets"] as const) : (["delivery", "growth", "queue"] as const);
    return (only === undefined ? SIGNALS : [only]).flatMap((signal): Allowance[] => [
      ...(drop === undefined
        ? []
        : [{ of: service === undefined ? down : ("service" as const), signal, component, drop: fractionOf(drop) }]),
      ...(growth === undefined ? [] : [{ of: up, signal, component, drop: fractionOf(growth) }]),
      ...(it.mergeSeries === true && signal === "metrics"
        ? [{ of: "series" as const, signal, component, drop: 1 }]
        : []),
      ...(it.splitTraces === true && signal === "traces" ? [{ of: "split" as const, signal, component, drop: 1 }] : []),
      ...(abandonState === true ? [{ of: state, signal, component, drop: 1 }] : []),
    ]);
  });
}

type Granted = Pick<FlowPolicy, "allowances" | "forecasts">;

/** The largest allowance for the whole signal or for any of these components; 0 without one. */
export function allowanceFor(
  { allowances }: Granted,
  of: Allowance["of"],
  signal: Signal | null,
  ids: readonly string[] = [],
): number {
  const own = allowances.filter(
    (it) => it.of === of && it.signal === signal && (it.component === undefined || ids.includes(it.component)),
  );
  return Math.max(0, ...own.map(({ drop }) => drop));
}

/** The share of an exporter's items that a change may remove. */
export function removableShare(policy: Granted, signal: Signal, id: string): number {
  const forecast = policy.forecasts?.find((it) => it.signal === signal && it.exporter === id);
  return Math.max(allowanceFor(policy, "delivery", signal, [id]), -(forecast?.items ?? 0));
}

/** The share that a service may lose at these exporters. Only an entry with its name counts. */
export function serviceDrop(
  policy: Granted,
  { signal, name }: { signal: Signal; name: string },
  ids: readonly string[],
): number {
  const own = policy.forecasts?.filter((it) => it.signal === signal && ids.includes(it.exporter)) ?? [];
  return own.some((it) => it.lostServices?.map(serviceName).includes(name))
    ? 1
    : allowanceFor(policy, "service", signal, [name]);
}

/** A receiver may be removed together with all of its `exporters`. */
export const isRetired = (policy: FlowPolicy, signal: Signal, exporters: readonly string[]): boolean =>
  exporters.length > 0 && exporters.every((id) => removableShare(policy, signal, id) >= 1);

/** Whoever confirms that an exporter delivers nothing more gives up its queue too. */
export const mayStrand = (policy: Granted, signal: Signal, id: string): boolean =>
  allowanceFor(policy, "queue", signal, [id]) > 0 || removableShare(policy, signal, id) >= 1;

export const cutAllowance = (port: number): Allowance => ({
  of: "senders",
  signal: null,
  component: String(port),
  drop: 1,
});

/** A declared drop at one of the port's `receivers` covers its senders too. */
export const mayCutOff = (policy: FlowPolicy, port: number, receivers: readonly string[]): boolean =>
  allowanceFor(policy, "senders", null, [String(port)]) > 0 ||
  SIGNALS.some((signal) => allowanceFor(policy, "rate", signal, receivers) > 0);

/** Keeps only the largest allowance for each kind, signal and component. */
export const largest = (allowances: readonly Allowance[]): Allowance[] => [
  ...new Map(
    allowances.toSorted((a, b) => a.drop - b.drop).map((it) => [[it.of, it.signal, it.component].join(" "), it]),
  ).values(),
];

/** How often a host reports while it is checked: twice in each third of the window. */
export const reportEveryMs = ({ windowMs }: FlowPolicy): number =>
  Math.round(Math.min(FLOW_TIMING.fastEveryMs, Math.max(FLOW_LIMITS.minEveryMs, windowMs / 6)));

export function describeAllowance({ of, signal, component, drop }: Allowance): string {
  if (of === "memory") return "higher memory use";
  if (of === "complaints") return `the warnings and errors of ${component ?? ""}`;
  if (of === "next_fleet") return `that the next fleet may lose the ${signal ?? ""} of ${component ?? ""}`;
  if (of === "endpoint") return `that ${component ?? ""} sends ${signal ?? ""} where the next fleet does not receive`;
  if (of === "series") return `that metric series may merge at ${component ?? ""}`;
  if (of === "split") return `that the traces of ${component ?? ""} may be sampled in parts`;
  if (of === "senders") return `cutting off the senders at port ${component ?? ""}`;
  if (of === "queue" || of === "offsets") return `abandoning the ${of} of ${component ?? ""} for ${signal ?? ""}`;
  if (of === "backlog") return `discarding the ${signal ?? ""} that ${component ?? ""} has queued in memory`;
  if (of === "lines")
    return `dropping or repeating the log lines that wait for room in the queue of ${component ?? ""}`;
  if (of === "forecast") return `a result outside the forecast for ${signal ?? ""} to ${component ?? ""}`;
  const isRise = of === "growth" || of === "surge";
  const amount = !isRise && drop >= 1 ? "no" : `${Math.round(drop * 100)}% ${isRise ? "more" : "fewer"}`;
  if (of === "service") return `${amount} ${signal ?? ""} under the name ${component ?? ""}`;
  const verb = of === "rate" || of === "surge" ? "received" : "delivered";
  return `${amount} ${signal ?? ""} ${verb}${component === undefined ? "" : ` by ${component}`}${of === "growth" ? " (in count or size)" : ""}`;
}
