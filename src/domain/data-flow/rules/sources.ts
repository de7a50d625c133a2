/** Maps each receiver of the baseline to its successors after the change. */
import { isHostBound, readsLines, typeOf } from "../components.ts";
import type { Site } from "../finding.ts";
import type { Baseline, ReceiverBaseline, SignalBaseline } from "../gate/baseline.ts";
import { addedTo, exportersFedBy, pairOf, replacementsOf, type FlowChange, type Pair } from "../gate/flow-change.ts";
import { allowanceFor, isRetired } from "../gate/flow-policy.ts";
import { remoteSenders } from "../gate/offered-baseline.ts";
import { acceptedBy, ratio, sumOf, totalsOf } from "../ledger.ts";
import type { PortUse } from "../offered.ts";
import { perSecond, type FlowSample, type Signal } from "../summary.ts";
import type { Input } from "../topology.ts";
import { lineCountOf, type LineCount, type Setting } from "./line-count.ts";

/**
 * The receivers `ids` take over from the receiver `before`. If `ids` is null, all receivers of the signal are compared
 * as one.
 */
export type Source = {
  of: SignalBaseline;
  before: ReceiverBaseline;
  ids: string[] | null;
  /** Items per second that the receivers `ids` already accepted from other senders before the change. */
  otherRate: number;
  isChanged: boolean;
  /** Its traffic cannot move to another host. */
  isBound?: boolean;
  /** The scrape intervals before and after the change; 0 if it does not scrape. */
  wasEveryMs: number;
  everyMs: number;
  /** The largest factor by which the interval of one of its jobs has grown. */
  slowdown?: number;
  /** Set if the lines of its files are counted, which replaces the tests of its rate. */
  lines?: LineCount | undefined;
  /** Senders have left although the host still listens for them, as behind a balancer. */
  hasMoved?: boolean;
  /** The host may stay silent here once another changed host has delivered this traffic. */
  isOptional?: boolean;
  /** Set if hosts share the source. `before` is then their sum, and this is the host's own part. */
  own?: ReceiverBaseline;
};

export type Given = Setting & {
  /** A comparison host's components are tested although the change has not edited them there. */
  isComparison: boolean;
  comparisonHosts?: readonly { baseline: Baseline; samples: readonly FlowSample[] }[];
};

function haveSendersMoved({ offered }: Baseline, last: FlowSample | undefined): boolean {
  const ports = last?.offered?.ports;
  if (ports === undefined || remoteSenders(ports) >= (offered?.staying ?? 0)) return false;
  return (offered?.senders ?? []).every((it) => whyCutOff(it, ports) === undefined);
}

/**
 * Behind a local proxy, senders look local. They have moved if a receiver gets nothing, and other hosts get its traffic.
 * That is `firm` if the gain is beyond their usual variation, and not far more than is missing.
 */
function takenOver(signal: Signal, own: ReceiverBaseline, given: Given): "firm" | "likely" | undefined {
  const [{ id, rate }, { baseline, ledger, policy, comparisonHosts = [] }] = [own, given];
  const [{ total }, ports = []] = [ledger.window(policy.windowMs), ledger.samples.at(-1)?.offered?.ports];
  if (total.ms === 0 || total.signals[signal].refused + acceptedBy(total.signals[signal], [id]) > 0) return undefined;
  if (baseline.offered?.senders?.every((it) => whyCutOff(it, ports) === undefined) !== true) return undefined;
  const gains = comparisonHosts.flatMap((it) => {
    const now = totalsOf(it.samples.filter(({ atMs }) => atMs > total.endMs - total.ms));
    const receivers = it.baseline.signals.find((one) => one.signal === signal)?.receivers;
    const { rate: usual = 0, minRate = 0 } = receivers?.find((one) => one.id === id) ?? {};
    // A host that was changed minutes ago has too short a past, so it is assumed to vary as this one does.
    const noise = usual - Math.max(minRate, usual * ratio(own.minRate, rate));
    return now.ms === 0 ? [] : { rate: perSecond(acceptedBy(now.signals[signal], [id]), now.ms) - usual, noise };
  });
  const gain = sumOf(gains, (it) => it.rate);
  if (gain < rate / 2) return undefined;
  return gain <= 2 * rate && sumOf(gains, (it) => Math.max(0, it.rate - it.noise)) >= rate / 2 ? "firm" : "likely";
}

export function whyCutOff({ port, remote }: PortUse, ports: readonly PortUse[]): "closed" | "localhost" | undefined {
  const now = ports.find((it) => it.port === port);
  return now === undefined ? "closed" : remote > 0 && now.isLoopback ? "localhost" : undefined;
}

export const siteOfSource = ({ of: { signal }, before, ids }: Source): Site =>
  ids === null
    ? { kind: "receiver", signal, id: null }
    : { kind: "receiver", signal, id: ids[0] ?? before.id, was: before.id };

/** A signal that only connectors feed has no source, because their output restarts with the collector. */
export function sourcesOf(of: SignalBaseline, setting: Given): Source[] {
  const { baseline, change, policy, ledger } = setting;
  const { signal, receivers } = of;
  const allowed = allowanceFor(policy, "rate", signal);
  if (of.isDerived || allowed >= 1) return [];
  const pairs = change.inputs.filter((it) => it.signal === signal);
  const slowest = (side: "before" | "after", ids: readonly string[] | null): number =>
    Math.max(0, ...pairs.map(({ [side]: it }) => (it !== null && (ids?.includes(it.id) ?? true) ? it.everyMs : 0)));
  // An intended drop is a share of the signal, which may be all of one receiver.
  if (receivers === undefined || allowed > 0) {
    const times = { wasEveryMs: slowest("before", null), everyMs: slowest("after", null) };
    const before = { ...of, id: "", perBusyMinute: (of.minRate * times.wasEveryMs) / 1000 };
    return [{ of, before, ids: null, otherRate: 0, isChanged: pairs.some((it) => it.isChanged), ...times }];
  }
  const listed = [...ledger.total.signals[signal].receivers.keys()];
  const last = ledger.samples.at(-1);
  // A comparison host answers for the rate, because the checked host may have nothing else.
  const lines = signal === "logs" && !setting.isComparison ? lineCountOf(setting) : undefined;
  return receivers.flatMap((before) => {
    const pair = pairOf(pairs, signal, before.id);
    const unknown = listed.includes(before.id) ? [] : listed.filter((id) => !receivers.some((it) => it.id === id));
    const ids = pair === undefined ? [before.id, ...unknown] : successorsIn(change, pair);
    if (allowanceFor(policy, "rate", signal, [before.id, ...ids]) >= 1) return [];
    if (ids.length === 0 && isRetired(policy, signal, exportersFedBy(change, signal, before.id))) return [];
    const otherRate = sumOf(receivers, (it) => (it !== before && ids.includes(it.id) ? it.rate : 0));
    const times = { wasEveryMs: pair?.before?.everyMs ?? 0, everyMs: pair?.after?.everyMs ?? slowest("after", ids) };
    const canMove = !(pair?.before?.isBound ?? isHostBound(before.id));
    const isSame = change.isComplete === true && pair?.isChanged === false;
    const move =
      canMove && haveSendersMoved(baseline, last)
        ? "firm"
        : canMove && isSame
          ? takenOver(signal, before, setting)
          : undefined;
    return {
      lines: readsLines(before.id) && lines?.isComplete === true ? lines : undefined,
      hasMoved: move !== undefined,
      isOptional: move === "firm" && isSame,
      of,
      ...(before.shared !== undefined && ids.includes(before.id) && !setting.isComparison
        ? { before: before.shared, own: before }
        : { before }),
      ids,
      otherRate,
      isChanged: pair?.isChanged ?? false,
      isBound: pair?.before?.isBound === true,
      slowdown: slowdownOf(pair),
      ...times,
    };
  });
}

/** Senders may move to a new receiver of the same type, although their old one is unchanged. */
function successorsIn(change: FlowChange, pair: Pair<Input>): string[] {
  const { signal, after, isChanged } = pair;
  const added = isChanged || after === null || after.isBound === true ? [] : addedTo(change.inputs, signal);
  return [
    ...replacementsOf(change, pair),
    ...added.flatMap(({ id }) => (typeOf(id) === typeOf(after?.id ?? "") ? id : [])),
  ];
}

const slowdownOf = (pair: Pair<Input> | undefined): number =>
  Math.max(1, ...(pair?.after?.jobsMs ?? []).map((ms, at) => ratio(ms, pair?.before?.jobsMs?.[at] ?? ms)));
