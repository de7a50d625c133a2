/** Which hosts test a change, and which one keeps the old state until that has happened. */
import { describeMerged } from "../../collector/merged-series.ts";
import { describeSplit, maySplit } from "../../collector/split-traces.ts";
import { describeAbandoned } from "../../collector/stored-state.ts";
import { FLOW_TIMING } from "../summary.ts";
import { printableName } from "../../explain/describe-headline.ts";
import { plural } from "../../plural.ts";
import type { GateVerdict } from "../../rollout/verdict.ts";
import { BASELINE_MS } from "./baseline.ts";
import { allowanceFor, type Allowance, type FlowPolicy } from "./flow-policy.ts";
import { describeStreams, remains, unconfirmedRemoval, type TouchedStream } from "./touched-streams.ts";
import { isService } from "./service-streams.ts";

/** A stream in one rollout. */
export type StreamState = TouchedStream & {
  /** A changed host has delivered this stream. */
  isTested: boolean;
  /** The highest number of hosts that carried this stream at the start of any wave. */
  hosts: number;
};
/** `active`: when each stream last had traffic, in epoch seconds. */
export type UnchangedHost = { host: string; active: Readonly<Record<string, number>> };
/** The unchanged hosts of a rollout, and those of them that carry each stream that is not tested yet. */
export type Traffic = { unchanged: number; hasChanged: boolean; streams: (StreamState & { carriers: string[] })[] };

/** How far back traffic counts for a removed stream: one day, to include nightly jobs. */
export const REMOVAL_MS = 86_400_000;

/** Senders move, so hosts that had traffic earlier count only if none has it now. */
export function carriersOf(stream: TouchedStream, hosts: readonly UnchangedHost[], nowMs: number): string[] {
  const within = (ms: number): string[] =>
    hosts.flatMap(({ host, active }) => (nowMs - (active[stream.key] ?? 0) * 1000 <= ms ? host : []));
  const current = within(FLOW_TIMING.staleAfterMs);
  return current.length > 0 ? current : within(remains(stream) ? BASELINE_MS : REMOVAL_MS);
}

/** The traffic before the first wave, when no stream is tested yet. */
export const trafficOf = (
  streams: readonly TouchedStream[],
  hosts: readonly UnchangedHost[],
  nowMs: number,
): Traffic => ({
  unchanged: hosts.length,
  hasChanged: false,
  streams: streams.map((it) => {
    const carriers = carriersOf(it, hosts, nowMs);
    return { ...it, carriers, hosts: carriers.length, isTested: false };
  }),
});

/**
 * Whether a stream's last unchanged carrier must wait. A sole carrier tests the stream itself, unless its traffic could
 * move to a changed host that has not delivered it yet.
 */
const mustWait = (it: StreamState, hasChanged: boolean): boolean =>
  mayKeep(it) && (it.isBound ? it.hosts > 1 : hasChanged);

/** A service that stays on its hosts is checked on each of them, and a revert restores it. One that has moved on would stay lost. */
const mayKeep = (it: StreamState): boolean => remains(it) && !(isService(it) && it.isBound);

/** For each host, the keys of the streams that it would test. */
export function testsByHost({ streams, hasChanged }: Traffic): Map<string, string[]> {
  const tests = new Map<string, string[]>();
  for (const stream of streams.filter(remains))
    if (stream.carriers.length > 1 || !mustWait(stream, hasChanged))
      for (const host of stream.carriers) tests.set(host, [...(tests.get(host) ?? []), stream.key]);
  return tests;
}

/**
 * For each stream, the host of this wave that waits until a changed host has delivered it. `wave`: in the order of the
 * offers. A host waits only for hosts before it, or for one that does not wait, so two never wait for each other.
 */
export function hostsToKeep({ streams, hasChanged, unchanged }: Traffic, wave: readonly string[]): Map<string, string> {
  const [open, inWave] = [streams.filter(mayKeep), new Set(wave)];
  const kept = new Map<string, string>();
  const lone = new Set(open.flatMap(({ carriers }) => (carriers.length === 1 ? carriers : [])));
  const busy = new Set(open.flatMap(({ carriers }) => carriers));
  // A host to keep unchanged, so that the senders of a sole carrier can move to it.
  const spare = wave.findLast((host, at) => (at === wave.length - 1 ? !lone.has(host) : !busy.has(host)));
  for (const stream of open) {
    const carriers = new Set(stream.carriers);
    if (!stream.carriers.every((host) => inWave.has(host)) || carriers.size === 0) continue;
    const host =
      carriers.size > 1 || mustWait(stream, hasChanged)
        ? wave.findLast((it) => carriers.has(it))
        : stream.isBound || unchanged > wave.length
          ? undefined
          : spare;
    if (host !== undefined) kept.set(stream.key, host);
  }
  return kept;
}

const pendingRemoval = (it: StreamState, policy: FlowPolicy): Allowance[] =>
  it.hosts > 0 ? [unconfirmedRemoval(it, policy) ?? []].flat() : [];

/** Exporters' state has its own hold. Offsets need a confirmation even without traffic, because an idle file is read again too. */
function pendingState({ side, signal, id, abandons }: StreamState, policy: FlowPolicy): Allowance[] {
  if (abandons === undefined || side === "out") return [];
  return allowanceFor(policy, "offsets", signal, [id]) > 0 ? [] : [{ of: "offsets", signal, component: id, drop: 1 }];
}

const pendingMerge = ({ signal, id, merges, hosts }: StreamState, policy: FlowPolicy): Allowance[] =>
  merges === undefined || hosts === 0 || allowanceFor(policy, "series", signal, [id]) > 0
    ? []
    : [{ of: "series", signal, component: id, drop: 1 }];

const pendingSplit = ({ signal, id, splits, hosts }: StreamState, policy: FlowPolicy): Allowance[] =>
  splits === undefined || !maySplit(splits, hosts) || allowanceFor(policy, "split", signal, [id]) > 0
    ? []
    : [{ of: "split", signal, component: id, drop: 1 }];

/** The removals of streams with traffic, and the effects that no canary shows, that wait for a confirmation. */
export const pendingRemovals = (streams: readonly StreamState[], policy: FlowPolicy): Allowance[] =>
  streams.flatMap((it) => [pendingRemoval, pendingState, pendingMerge, pendingSplit].flatMap((of) => of(it, policy)));

/** No host is changed before a user has confirmed what the change removes. */
export function decideOnRemovals(streams: readonly StreamState[], policy: FlowPolicy): GateVerdict {
  const removed = streams.filter((it) => pendingRemoval(it, policy).length > 0);
  const abandoning = streams.filter((it) => pendingState(it, policy).length > 0);
  const effects = new Set([
    ...(removed.length === 0 ? [] : [describeRemovals(removed)]),
    ...abandoning.flatMap(({ abandons }) => (abandons === undefined ? [] : `abandons ${describeAbandoned(abandons)}`)),
    ...streams.flatMap((it) => (it.merges && pendingMerge(it, policy).length > 0 ? describeMerged(it.merges) : [])),
    ...streams.flatMap((it) => (it.splits && pendingSplit(it, policy).length > 0 ? describeSplit(it.splits) : [])),
  ]);
  if (effects.size === 0) return { is: "pass" };
  const hosts = Math.max(0, ...removed.map((it) => it.hosts));
  const traffic = hosts === 0 ? "" : `; ${plural(hosts, "host")} had that traffic in the last day`;
  const reason = `the change ${[...effects].join(", and ")}${traffic}; a resume would accept that loss`;
  return { is: "hold", flow: "removal", reason };
}

function describeRemovals(removed: readonly StreamState[]): string {
  const whole = describeStreams(
    removed.filter(({ removal }) => removal?.what === "receiver" || removal?.what === "exporter"),
  );
  const connectors = describeStreams(removed.filter(({ removal }) => removal?.what === "connector"));
  const topics = new Set(
    removed.flatMap(({ id, removal }) => (removal?.what === "topic" ? `a topic from receiver ${id}` : [])),
  );
  const what = [...whole, ...topics, ...connectors.map((it) => `the connector that produces ${it}`)].join(", ");
  const cuts = removed.flatMap(({ id, cut }) => (cut === undefined ? [] : `${id} (port ${cut.port} ${cut.why})`));
  const effects = [
    ...(what === "" ? [] : [`would remove ${what}`]),
    ...(cuts.length === 0 ? [] : [`would cut off the senders of ${[...new Set(cuts)].join(", ")}`]),
  ];
  return effects.join(" and ");
}

/** Most configurations have idle pipelines. They matter only for an edit that no other signal of the component tests. */
export function untestedOf(streams: readonly StreamState[]): string[] {
  const busy = streams.filter((it) => it.isEdited && (it.isTested || it.hosts > 0));
  const matters = ({ hosts, isEdited, side, id }: StreamState): boolean =>
    hosts > 0 || (isEdited === true && !busy.some((it) => it.side === side && it.id === id));
  return describeStreams(streams.filter((it) => !it.isTested && remains(it) && matters(it)));
}

/** `kept`: the streams for which a connected host waits. `working`: the wave's connected hosts that are pending or in flight. */
export function decideOnKept(
  kept: readonly (TouchedStream & { hostName: string; host: string })[],
  working: number,
): GateVerdict {
  const [first] = kept;
  if (first === undefined || working > new Set(kept.map(({ host }) => host)).size) return { is: "pass" };
  const what = describeStreams(kept.filter(({ host }) => host === first.host)).join(", ");
  const last = `${printableName(first.hostName)} is the last host without the change that can deliver them`;
  return { is: "hold", flow: "untested", reason: `no changed host has passed its check with ${what}, and ${last}` };
}
