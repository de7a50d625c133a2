/** The streams that a change touches. Each needs evidence from a changed host that carries it. Stored as JSON. */
import type { Merged } from "../../collector/merged-series.ts";
import { splitTraces, type Split } from "../../collector/split-traces.ts";
import type { Abandoned } from "../../collector/stored-state.ts";
import { activeStreams, streamKey, sendersKey } from "../streams.ts";
import { SIGNALS, type FlowSample, type Signal } from "../summary.ts";
import type { Input, Output } from "../topology.ts";
import { exportersFedBy, pairOf, replacementsOf, successorsOf, type FlowChange, type Pair } from "./flow-change.ts";
import {
  allowanceFor,
  ALMOST_ALL,
  isRetired,
  removableShare,
  type Allowance,
  type FlowPolicy,
  cutAllowance,
  mayCutOff,
  measuredDrop,
} from "./flow-policy.ts";
import type { Scene } from "../rules/scene.ts";
import { acceptedOn, allowedDrop, keptShare, removalOf } from "./routes.ts";
import { isLocalExporter } from "../components.ts";
import { whyClosed } from "../entrances.ts";
import { quoteName } from "../../plural.ts";

export type TouchedStream = {
  /** The key uses the component's ID from before the change, as unchanged hosts report it. */
  key: string;
  side: "in" | "out" | "service";
  signal: Signal;
  id: string;
  /** The stream's traffic originates on the host, and cannot move to another one. */
  isBound: boolean;
  /** The change adds or edits the component itself, or a filter in front of it. */
  isEdited?: true;
  /** A restart has moved this service to another host. */
  hasMoved?: true;
  /** What the change removes. `exporters`: those that a removed receiver fed. */
  removal?: { what: "receiver" | "exporter" | "connector" | "senders" | "topic"; drop: number; exporters: string[] };
  /** Set if the change cuts off the senders at one of the receiver's ports. */
  cut?: { port: number; why: string };
  abandons?: Abandoned;
  merges?: Merged;
  splits?: Split;
};

/** No canary shows these effects, so they are confirmed before any restart. */
export const hasUnseenEffect = (it: TouchedStream): boolean => (it.abandons ?? it.merges ?? it.splits) !== undefined;

/**
 * The allowance for a removed connector. Any value above 0 permits the removal, and this one is too small to hide a
 * loss of the exporter's other data.
 */
export const CONNECTOR_ONLY = 0.01;

const MAX_STREAMS = 400;

/**
 * The streams that the change touches on any of a rollout's hosts. A removal counts even if other hosts keep the
 * stream.
 */
export function streamsOf(changes: readonly FlowChange[]): TouchedStream[] {
  const all = changes.flatMap(touchedStreams).toSorted((a, b) => (a.removal?.drop ?? 0) - (b.removal?.drop ?? 0));
  const streams = new Map(all.map((it) => [it.key, it]));
  for (const it of [abandoningStreams, mergingStreams, splittingStreams].flatMap((of) => changes.flatMap(of)))
    streams.set(it.key, { ...it, ...streams.get(it.key) });
  return [...streams.values()].filter((it, at) => at < MAX_STREAMS || hasUnseenEffect(it));
}

const abandoningStreams = (change: FlowChange): TouchedStream[] =>
  (change.abandoned ?? []).flatMap((abandons) => {
    const isOwn = (it: Pair<Input> | Pair<Output>): boolean =>
      it.signal === abandons.signal && it.before?.id === abandons.id;
    return abandons.section === "receivers"
      ? change.inputs.filter(isOwn).map((it) => ({ ...ofInput(it, change), abandons }))
      : change.outputs.filter(isOwn).map((it) => ({ ...ofOutput(it, change), abandons }));
  });

const mergingStreams = (change: FlowChange): TouchedStream[] =>
  (change.merged ?? []).flatMap((merges) => {
    const pair = pairOf(change.outputs, "metrics", merges.exporter);
    return pair === undefined ? [] : { ...ofOutput(pair, change), merges };
  });

export function splitsOf({ outputs }: FlowChange): Split[] {
  const on = (side: "before" | "after") => outputs.flatMap((it) => (it.signal === "traces" && it[side]) || []);
  return splitTraces(on("before"), on("after"));
}

const splittingStreams = (change: FlowChange): TouchedStream[] =>
  splitsOf(change).flatMap((splits) => {
    const pair = pairOf(change.outputs, "traces", splits.exporter);
    return pair === undefined ? [] : { ...ofOutput(pair, change), splits };
  });

/** A new version touches everything. So does a change outside the pipelines, because it restarts them all. */
function touchedStreams(change: FlowChange): TouchedStream[] {
  const { inputs, outputs, isComplete = false } = change;
  const isAll = !isComplete || ![...inputs, ...outputs].some((it) => it.isTouched === true);
  const hasBackend = (signal: Signal): boolean =>
    outputs.some((it) => it.signal === signal && !isLocalExporter((it.before ?? it.after)?.id ?? ""));
  return [
    ...inputs.flatMap((it) => (isAll || it.isTouched === true ? ofInput(it, change) : [])),
    ...inputs.flatMap((it) => cutSenders(it, change)),
    ...outputs
      .flatMap((it) => (isAll || it.isTouched === true ? ofOutput(it, change) : []))
      .filter(({ id, signal }) => !isLocalExporter(id) || !hasBackend(signal)),
  ];
}

const editOf = (it: Pair<Input> | Pair<Output>): Pick<TouchedStream, "isEdited"> =>
  it.isEdited === true || it.selectsOtherwise === true ? { isEdited: true } : {};

function ofInput(pair: Pair<Input>, change: FlowChange): TouchedStream {
  const [{ signal }, { id = "", isBound = false }] = [pair, pair.before ?? pair.after ?? {}];
  const stream = { key: streamKey("in", signal, id), side: "in", signal, id, isBound, ...editOf(pair) } as const;
  if (replacementsOf(change, pair).length === 0)
    return { ...stream, removal: { what: "receiver", drop: 1, exporters: exportersFedBy(change, signal, id) } };
  if (pair.leavesTopics === undefined) return stream;
  // The unchanged hosts of a group take a topic over, so no canary shows its loss. No counter has a topic's share, so
  // topics count as equal, and a larger drop is held with its measured amount.
  const drop = Math.min(ALMOST_ALL, measuredDrop(1 - pair.leavesTopics, 1));
  return { ...stream, removal: { what: "topic", drop, exporters: [] } };
}

/** A receiver that is removed without a replacement has a removal of its own. */
function cutSenders(pair: Pair<Input>, change: FlowChange): TouchedStream[] {
  const { signal, before, isChanged } = pair;
  if (before === null || !isChanged || replacementsOf(change, pair).length === 0) return [];
  const after = change.inputs.filter((it) => it.after !== null);
  // A receiver of an unknown type may listen anywhere.
  if (after.some((it) => it.isChanged && it.after?.isBound !== true && it.after?.entrances?.length === 0)) return [];
  const now = after.flatMap((it) => it.after?.entrances ?? []);
  const stream = { side: "in", signal, id: before.id, isBound: false } as const;
  return (before.entrances ?? []).flatMap((old) =>
    old.origins.flatMap((origin): TouchedStream[] => {
      const [{ port }, why] = [old, whyClosed(old, origin, now)];
      if (port === null || why === undefined) return [];
      const removal = { what: "senders" as const, drop: 1, exporters: [] };
      return [{ ...stream, key: sendersKey(origin, port), removal, cut: { port, why } }];
    }),
  );
}

function ofOutput(pair: Pair<Output>, change: FlowChange): TouchedStream {
  const { id = "", inputs = [], isDerived = false } = pair.before ?? pair.after ?? {};
  const isBound =
    !isDerived && inputs.every((input) => pairOf(change.inputs, pair.signal, input)?.before?.isBound === true);
  const stream = {
    key: streamKey("out", pair.signal, id),
    side: "out",
    signal: pair.signal,
    id,
    isBound,
    ...editOf(pair),
  } as const;
  const what = removalOf(pair, change);
  if (what === null) return stream;
  const drop = what === "connector" && (pair.after?.inputs.length ?? 0) > 0 ? CONNECTOR_ONLY : 1;
  return { ...stream, removal: { what, drop, exporters: [] } };
}

/** Whether any of the stream's traffic remains after the change, and so needs a test. */
export const remains = ({ removal }: TouchedStream): boolean => removal === undefined || removal.drop < 1;

/**
 * The allowance that a user grants by confirming the stream's removal. Undefined if the stream stays, or the policy
 * allows its removal.
 */
export function unconfirmedRemoval(stream: TouchedStream, policy: FlowPolicy): Allowance | undefined {
  const { side, signal, id, removal } = stream;
  if (removal === undefined || isRetired(policy, signal, removal.exporters)) return undefined;
  if (stream.cut !== undefined)
    return mayCutOff(policy, stream.cut.port, [id]) ? undefined : cutAllowance(stream.cut.port);
  const of = side === "in" ? "rate" : "delivery";
  const allowed = side === "in" ? allowanceFor(policy, of, signal, [id]) : removableShare(policy, signal, id);
  // A topic's share is unknown here, so any declared drop stands for it.
  return allowed >= removal.drop || (removal.what === "topic" && allowed > 0)
    ? undefined
    : { of, signal, component: id, drop: removal.drop };
}

/** The keys of the streams that the policy ends. No host will ever deliver them, so they work without a delivery. */
export const emptiedStreams = ({ routes, change, policy, ledger }: Scene): string[] => [
  ...routes.flatMap((it) => {
    const hadInput = it.of.isDerived || allowedDrop(it, policy) < 1 || acceptedOn(it, ledger.recent) > 0;
    return hadInput && keptShare(it, policy) === 0 ? it.ids.map((id) => streamKey("out", it.of.signal, id)) : [];
  }),
  ...change.inputs.flatMap(({ signal, after }) =>
    after !== null && allowanceFor(policy, "rate", signal, [after.id]) >= 1 ? streamKey("in", signal, after.id) : [],
  ),
];

/** The keys of the streams that a changed host's latest reports show to work. A renamed one has both of its keys. */
export function deliveredStreams(change: FlowChange, samples: readonly FlowSample[], emptied: string[] = []): string[] {
  const active = new Set([...samples.flatMap((it) => activeStreams(it)), ...emptied]);
  const sends = (signal: Signal, id: string): boolean => active.has(streamKey("out", signal, id));
  const keys = [...active].filter((key) => key.startsWith("out "));
  const isAnySent = keys.length > 0;
  const works = (signal: Signal, id: string): boolean => {
    const fed = change.outputs.flatMap((it) =>
      it.signal === signal && it.after?.inputs.includes(id) === true ? it.after.id : [],
    );
    return (
      active.has(streamKey("in", signal, id)) && (fed.length === 0 ? isAnySent : fed.some((it) => sends(signal, it)))
    );
  };
  for (const pair of change.outputs)
    if (pair.before !== null && successorsOf(change, pair).some(({ id }) => sends(pair.signal, id)))
      keys.push(streamKey("out", pair.signal, pair.before.id));
  for (const pair of change.inputs)
    if (replacementsOf(change, pair).some((id) => works(pair.signal, id)))
      keys.push(streamKey("in", pair.signal, (pair.before ?? pair.after)?.id ?? ""));
  // The host may run a configuration of its own.
  return change.inputs.length === 0 && isAnySent ? [...active] : keys;
}

/** Such as "logs from otlp to otlp_http", for each signal. */
export const describeStreams = (streams: readonly TouchedStream[]): string[] =>
  SIGNALS.flatMap((signal) => {
    const names = (side: TouchedStream["side"], word: string): string => {
      const ids = streams.flatMap((it) => (it.signal === signal && it.side === side ? quoteName(it.id) : []));
      const more = ids.length > MAX_NAMES ? ` and ${ids.length - MAX_NAMES} more` : "";
      return ids.length === 0 ? "" : ` ${word} ${ids.slice(0, MAX_NAMES).join(", ")}${more}`;
    };
    const text = names("in", "from") + names("out", "to") || names("service", "of");
    return text === "" ? [] : `${signal}${text}`;
  });

const MAX_NAMES = 3;
