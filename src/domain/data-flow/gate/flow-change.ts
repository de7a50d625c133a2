/** What a change does to each receiver and exporter, according to the two configurations. Stored as JSON, without settings. */
import { mergedSeries, type Merged } from "../../collector/merged-series.ts";
import { abandonedState, type Abandoned, type Keeper } from "../../collector/stored-state.ts";
import { isStillRead } from "../../collector/topics.ts";
import { typeOf } from "../components.ts";
import { streamKey } from "../streams.ts";
import { SIGNALS, type Signal } from "../summary.ts";
import type { Input, Output, Topology } from "../topology.ts";
import { isLocalExporter } from "../components.ts";

type Stored<T> = Omit<T, "connection" | "own" | "selection" | "steps" | "signal">;

/**
 * A component of either configuration. `before` is null for a new component, and `after` for a removed one. A renamed
 * component has both.
 */
export type Pair<T> = {
  signal: Signal;
  before: Stored<T> | null;
  after: Stored<T> | null;
  /** The change alters the component's source, destination or credentials, or the meaning of its counters. */
  isChanged: boolean;
  /** The change edits a filter or sampler that precedes this exporter, or which files this receiver finds. */
  selectsOtherwise?: boolean;
  /** The change edits any setting of the component, or anything in its pipelines. */
  isTouched?: boolean;
  /** The change adds, removes or edits the component itself. */
  isEdited?: boolean;
  /** No receiver reads one of its topics any more. The value is the share by which the number of its topics falls. */
  leavesTopics?: number;
};
/**
 * An exporter's data reaches this receiver of another host. `isAssumed`: it only may. Trouble that begins after
 * `untilMs` is not the sender's.
 */
export type Link = {
  signal: Signal;
  exporter: string;
  receiver: string;
  isAssumed?: true;
  untilMs?: number | undefined;
};
/** `running` has the host's configuration on both sides. `alike`: further hosts, which are checked once they look worse. */
export type NextHost = { host: string; links: Link[]; running: FlowChange; alike?: string[] };

export type FlowChange = {
  inputs: Pair<Input>[];
  outputs: Pair<Output>[];
  /** The share that each sampler of the new configuration is set to keep. */
  sampled?: { id: string; kept: number }[];
  /** The processors that both configurations have with the same settings. */
  sameProcessors?: string[];
  /** The other processors of the new configuration. */
  editedProcessors?: string[];
  /** It adds, edits or removes a processor that mentions `service.name`, and so may merge one service into another. */
  editsNames?: true;
  abandoned?: Abandoned[];
  /** What a return to the earlier configuration would abandon. */
  abandonedByReturn?: Abandoned[];
  /** The streams of the exporters that only sent the rest of their queues before the change. */
  draining?: string[];
  merged?: Merged[];
  /** The hosts that get the touched data, and the exporters whose new topic loses a reader. Set on a few hosts of a wave. */
  next?: NextHost[];
  /** Equal for the hosts that send to the same hosts and topics. */
  route?: number;
  unread?: Omit<Link, "receiver">[];
  /** Those that were `unread` at first, and whose readers may have followed since. Never stored. */
  followed?: Omit<Link, "receiver">[];
  /** Only a sender has changed. Never stored. */
  hasOtherData?: true;
  turnsMetricsOff: boolean;
  /** Both configurations are known and the version is unchanged, so the pairs describe the entire change. */
  isComplete?: boolean;
};

/** An unlisted component, such as one from the host's local configuration files, is checked by its counters alone. */
export const UNKNOWN_CHANGE: FlowChange = { inputs: [], outputs: [], turnsMetricsOff: false };

/**
 * `before` is undefined if Myriarch did not send the earlier configuration. Then only the timing of the new one is
 * known.
 */
export function changeBetween(before: Topology | undefined, after: Topology, keepsVersion: boolean): FlowChange {
  const { inputs, outputs, processors } = before ?? after;
  const sameProcessors = after.processors.flatMap(({ id, settings }) =>
    processors.some((it) => it.id === id && it.settings === settings) ? id : [],
  );
  return {
    inputs: pair(inputs, after.inputs).map((it) => withLeftTopics(it, before?.topics ?? [], after.topics)),
    outputs: pair(outputs, after.outputs),
    sampled: after.processors.flatMap(({ id, kept }) => (kept === undefined ? [] : { id, kept })),
    sameProcessors,
    editedProcessors: after.processors.flatMap(({ id }) => (sameProcessors.includes(id) ? [] : id)),
    ...(namingOf(processors) !== namingOf(after.processors) && { editsNames: true }),
    abandoned: abandonedState(before?.keepers ?? [], after.keepers),
    ...(before !== undefined && { abandonedByReturn: abandonedState(after.keepers, before.keepers) }),
    route: after.route,
    merged: mergedSeries(before?.series ?? [], after.series),
    draining: drainingIn(before?.keepers ?? []),
    turnsMetricsOff: !after.hasMetrics && before?.hasMetrics !== false,
    isComplete: keepsVersion && before !== undefined,
  };
}

function withLeftTopics(input: Pair<Input>, before: Topology["topics"], after: Topology["topics"]): Pair<Input> {
  const old = before.filter(({ id, signal }) => id === input.before?.id && signal === input.signal);
  const left = old.filter((it) => !isStillRead(it, after));
  const added = after.filter((it) => it.signal === input.signal && !isStillRead(it, before));
  return left.length === 0 ? input : { ...input, leavesTopics: Math.max(0, left.length - added.length) / old.length };
}

export const drainingIn = (keepers: readonly Keeper[]): string[] =>
  SIGNALS.flatMap((signal) =>
    keepers.flatMap((it) => (it.isDraining && it.signal === signal ? streamKey("out", signal, it.id) : [])),
  );

const namingOf = (all: Topology["processors"]): string =>
  all.flatMap(({ settings }) => (settings.includes("service.name") ? settings : [])).join();

type Comparable = Pick<Input, "id" | "signal" | "connection" | "own" | "steps"> &
  Partial<Pick<Output, "selection" | "blind">>;

function pair<T extends Comparable>(before: readonly T[], after: readonly T[]): Pair<T>[] {
  const stored = ({
    connection: _connection,
    own: _own,
    selection: _selection,
    steps: _steps,
    signal: _signal,
    ...rest
  }: T) => rest;
  const namesake = (all: readonly T[], { id, signal }: T) => all.find((it) => it.id === id && it.signal === signal);
  const added = new Set(after.filter((it) => namesake(before, it) === undefined));
  const kept = before.map((old): Pair<T> => {
    const { signal, connection } = old;
    const now = namesake(after, old) ?? [...added].find((it) => it.signal === signal && it.connection === connection);
    if (now !== undefined) added.delete(now);
    return {
      signal,
      before: stored(old),
      after: now === undefined ? null : stored(now),
      isChanged: now?.connection !== connection || now.blind !== old.blind,
      ...(now?.selection?.join() !== old.selection?.join() && { selectsOtherwise: true }),
      isEdited: now?.connection !== connection || now.own !== old.own,
      isTouched: now?.connection !== connection || now.steps.toSorted().join() !== old.steps.toSorted().join(),
    };
  });
  return [
    ...kept,
    ...[...added].map((it) => ({
      signal: it.signal,
      before: null,
      after: stored(it),
      isChanged: true,
      isEdited: true,
      isTouched: true,
    })),
  ];
}

type AnyPair = Pair<Input> | Pair<Output>;

export const pairOf = <P extends AnyPair>(pairs: readonly P[], signal: Signal, id: string): P | undefined =>
  pairs.find((it) => it.signal === signal && it.before?.id === id);

/** The components that the change adds for a signal. They may replace a removed one. */
export const addedTo = <P extends AnyPair>(pairs: readonly P[], signal: Signal): NonNullable<P["after"]>[] =>
  pairs.flatMap((it) => (it.signal === signal && it.before === null && it.after !== null ? [it.after] : []));

/** The exporters that take over from the given exporter after the change. */
export function successorsOf(
  { outputs }: FlowChange,
  { signal, before, after }: Pair<Output>,
): NonNullable<Pair<Output>["after"]>[] {
  if (after !== null) return [after];
  return addedTo(outputs, signal).filter(({ id }) => isLocalExporter(before?.id ?? "") || !isLocalExporter(id));
}

/**
 * The receivers that take over from the given receiver. A changed one may be split, and a removed one replaced or
 * merged into another.
 */
export function replacementsOf({ inputs }: FlowChange, { signal, after, isChanged }: Pair<Input>): string[] {
  const added = isChanged ? addedTo(inputs, signal).map(({ id }) => id) : [];
  if (after !== null) return [after.id, ...added.filter((id) => typeOf(id) === typeOf(after.id))];
  if (added.length > 0) return added;
  return inputs.flatMap((it) => (it.signal === signal && it.isChanged && it.after !== null ? it.after.id : []));
}

/** The exporters to which a receiver sent its own signal before the change, except for `debug`. */
export const exportersFedBy = ({ outputs }: FlowChange, signal: Signal, id: string): string[] =>
  outputs.flatMap(({ before, ...it }) =>
    it.signal === signal && before?.inputs.includes(id) === true && !isLocalExporter(before.id) ? before.id : [],
  );

/** A change with the same configuration before and after, as on a comparison host. */
export function withoutChange({ inputs, outputs, draining = [] }: FlowChange, side: "before" | "after"): FlowChange {
  const same = <T>(pairs: readonly Pair<T>[]): Pair<T>[] =>
    pairs.flatMap(({ signal, [side]: it }) => (it === null ? [] : { signal, before: it, after: it, isChanged: false }));
  return { inputs: same(inputs), outputs: same(outputs), draining, turnsMetricsOff: false };
}

/**
 * The keys of the streams whose queue is no reason to wait. `redirected`: the change edits their destination or
 * credentials, which may be their repair. `persistent`: a restart loses nothing.
 */
export type Exemptions = Record<"redirected" | "persistent", string[]>;
