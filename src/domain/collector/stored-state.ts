/** Queues on disk, offsets and consumer groups outlast a restart only if the next collector looks for them by the same name. */
import { isMap } from "../agents/config-compare.ts";
import { canonicalJson } from "../gitops/parse/plain-json.ts";
import { listText } from "../plural.ts";
import { valueAt } from "../value-at.ts";
import type { Common } from "./catalog/columns.ts";
import { QUEUE_STORAGE } from "./catalog/exporters.ts";
import { settingAt, textsAt, usedIds, wiringOf, type Component, type Pipeline } from "./config.ts";
import { currentType, parseId, rowOf, typeOf } from "./id.ts";
import { successorOf, type Outlet } from "./queue-successor.ts";

type Kind = "queue on disk" | "offsets" | NonNullable<Common["keeps"]>[0];
type Place = { section: "receivers" | "exporters"; signal: string; id: string };
/** `key` can contain secrets, so it is only compared. */
type State = { what: Kind; key: string };
/** A receiver or exporter, for one signal. `fromStart`: without state, it reads all that its sources still have. */
export type Keeper = Place & {
  states: State[];
  sources: string[];
  /** The settings by which a receiver leaves out some files of its sources. */
  filters: string[];
  fromStart: boolean;
  isDraining: boolean;
  outlet?: Outlet;
};
/** Stored as JSON. `id` is from before the change. */
export type Abandoned = Place & {
  what: Kind;
  hasHeir: boolean;
  rereads: boolean;
  isDraining?: true;
  /** The exporter through which an updater can send this queue, if the change is a rollback or a revert. */
  successor?: string;
};

/** The pipeline has no input, and exists only so that an exporter sends the rest of its queue on disk. */
export const onlyDrains = (config: unknown, { receivers, exporters }: Pipeline): boolean =>
  receivers.every((id) => rowOf("receivers", id).isIdle) &&
  exporters.some((id) => statesOf(config, { section: "exporters", id }).some(({ what }) => what === "queue on disk"));

export const HOW_TO_DRAIN =
  "to lose nothing, keep the old exporter and its storage in a pipeline whose only receiver is nop, and remove it in a later commit";

export function keepersOf(written: unknown): Keeper[] {
  const wiring = wiringOf(written);
  return [...new Set(wiring.pipelines.map((it) => it.signal))].flatMap((signal) =>
    (["receivers", "exporters"] as const).flatMap((section) =>
      usedIds(wiring, section, signal).map((id) => {
        const at = (path: string): unknown => settingAt(valueAt(wiring.config, [section, id]), path);
        const reads = section === "receivers" ? Object.values(rowOf(section, id).reads) : [];
        const sources = reads.flatMap((it) => it.at).flatMap((path) => textsAt(at(path)));
        const fromStart = at("start_at") === "beginning" || at("initial_offset") === "earliest";
        const own = wiring.pipelines.filter((it) => it.signal === signal && it[section].includes(id));
        const isDraining = section === "exporters" && own.every((it) => onlyDrains(wiring.config, it));
        return {
          section,
          signal,
          id,
          sources,
          filters: section === "receivers" ? filtersOf(at) : [],
          fromStart,
          isDraining,
          states: statesOf(wiring.config, { section, id }),
          ...(section === "exporters" && { outlet: outletOf(wiring.config, { section, signal, id }, own) }),
        };
      }),
    ),
  );
}

function filtersOf(at: (path: string) => unknown): string[] {
  const limits = ["exclude_older_than", "ordering_criteria"].filter((path) => at(path) !== undefined);
  const settings = [...limits, "compression"].map((path) => canonicalJson([path, at(path) ?? ""]));
  return [...textsAt(at("exclude")), ...settings];
}

function outletOf(config: unknown, { section, signal, id }: Place, own: readonly Pipeline[]): Outlet {
  const { sendsTo, blind, queues, storesQueueBy } = rowOf("exporters", id);
  const settings = valueAt(config, [section, id]);
  const storage = settingAt(settings, "sending_queue.enabled") !== false && settingAt(settings, QUEUE_STORAGE);
  const [type, directory] = typeof storage === "string" ? storeOf(config, storage) : [];
  const fed = sendsTo === "log" || sendsTo === "nothing" ? [] : own.filter((it) => !onlyDrains(config, it));
  return {
    signal,
    id,
    pipelines: fed.map((it) => it.id),
    readsQueues: isMap(settings) && !blind.includes("sendsLater") && (queues ?? storesQueueBy === QUEUE_STORAGE),
    ...(type === "filestorage" && typeof directory === "string" && { directory }),
  };
}

/** The identities of the queues on disk. They are hashed, because a storage's settings can contain secrets. */
export const queueFilesOf = (keepers: readonly Keeper[], hash: (algorithm: string, text: string) => string): string[] =>
  keepers.flatMap(({ signal, states }) =>
    states.flatMap(({ what, key }) => (what === "queue on disk" ? hash("sha256", signal + key) : [])),
  );

const outletsOf = (keepers: readonly Keeper[]): Outlet[] => keepers.flatMap((it) => it.outlet ?? []);

const plainPath = (value: unknown): unknown => (typeof value === "string" ? value.replace(/(?<=.)\/$/, "") : value);

function statesOf(config: unknown, { section, id }: Component, name = id): State[] {
  const at = (path: string | undefined): unknown => settingAt(valueAt(config, [section, id]), path);
  const { keeps, hasStableState } = rowOf(section, id);
  const states: State[] = [];
  const own = plainPath(at(keeps?.[1]) ?? keeps?.[2]);
  if (keeps !== undefined && own !== undefined) states.push({ what: keeps[0], key: canonicalJson(own) });
  const storage = at(section === "exporters" ? "sending_queue.storage" : "storage");
  if (typeof storage !== "string" || at("sending_queue.enabled") === false) return states;
  const file = { ...parseId(name), ...(hasStableState && { type: typeOf(name) }) };
  const key = canonicalJson([file, storeOf(config, storage)]);
  return [...states, { what: section === "exporters" ? "queue on disk" : "offsets", key }];
}

/** The extension's own name is no part of it. */
function storeOf(config: unknown, id: string): unknown[] {
  const [settings, { storesAt }] = [valueAt(config, ["extensions", id]) ?? {}, rowOf("extensions", id)];
  if (storesAt === undefined || typeof settings === "string") return [typeOf(id), settings];
  return [
    typeOf(id),
    ...Object.entries(storesAt).map(([path, usual]) => plainPath(settingAt(settings, path) ?? usual)),
  ];
}

/** Whether the next collector reads all sources of each receiver with offsets, and from those offsets. */
export const continuesReading = (before: readonly Keeper[], after: readonly Keeper[]): boolean =>
  before.every(({ states, sources, filters }) =>
    states.every(({ what, key }) => {
      const continued = after
        .filter((it) => it.states.some((one) => one.key === key) && it.filters.every((one) => filters.includes(one)))
        .flatMap((it) => it.sources);
      return what !== "offsets" || sources.every((source) => continued.includes(source));
    }),
  );

/** The offsets of a receiver that nothing replaces are of no use, but a removed exporter's queue still has data. */
export function abandonedState(before: readonly Keeper[], after: readonly Keeper[]): Abandoned[] {
  return before.flatMap((old) =>
    old.states.flatMap(({ what, key }) => {
      const { section, signal, id, isDraining } = old;
      const heirs = heirsOf(old, before, after);
      const keeping = heirs.filter((it) => it.states.some((one) => one.key === key));
      const moved = old.sources.filter((source) => !keeping.some((it) => it.sources.includes(source)));
      const takers = heirs.filter((it) => keeping.length === 0 || it.sources.some((source) => moved.includes(source)));
      if (takers.length === 0 && (heirs.length > 0 || section === "receivers")) return [];
      const rereads = takers.some((it) => it.fromStart);
      const successor =
        what === "queue on disk" && old.outlet && successorOf(old.outlet, outletsOf(before), outletsOf(after));
      const optional = { ...(isDraining && { isDraining }), ...(successor && { successor }) };
      return { section, signal, id, what, hasHeir: heirs.length > 0, rereads, ...optional };
    }),
  );
}

/** The component itself, and those of its type that are new or get one of its sources. */
function heirsOf(
  { section, signal, id, sources }: Keeper,
  before: readonly Keeper[],
  after: readonly Keeper[],
): Keeper[] {
  const alike = (it: Keeper): boolean =>
    it.section === section && it.signal === signal && currentType(section, it.id) === currentType(section, id);
  return after.filter(alike).filter((it) => {
    const had = before.find((one) => one.id === it.id && alike(one))?.sources;
    return it.id === id || had === undefined || it.sources.some((one) => sources.includes(one) && !had.includes(one));
  });
}

/** The object of "abandons". */
export function describeAbandoned({ section, id, what, rereads, isDraining }: Abandoned): string {
  if (isDraining) return `the ${what} of exporter ${id}, which has no input; each host waits until it is empty`;
  if (what === "queue on disk") return `the ${what} of exporter ${id}, which is in use, so its last data is not sent`;
  if (section === "exporters") return `the ${what} of exporter ${id}, so data that is still in it is not sent`;
  return `the ${what} of receiver ${id}, so ${rereads ? "its sources are read again from the beginning" : "data may be skipped or read twice"}`;
}

/** What stays unsent after a rollback or a revert. `canSend`: the host's updater sends abandoned queues. */
export const leftByReturn = (all: readonly Abandoned[], canSend: boolean): Abandoned[] =>
  all.filter(({ successor }) => !canSend || successor === undefined);

/** For the preview of a rollback. Undefined if it abandons no exporter's data. */
export function describeStrandedReturn(all: readonly Abandoned[]): string | undefined {
  const own = new Set(all.flatMap(({ section, id, what }) => (section === "exporters" ? `${what} of ${id}` : [])));
  return own.size === 0
    ? undefined
    : `the previous configuration does not send what is still in the ${listText([...own])}`;
}

/** What a component would abandon under another name of its type. */
export function lostByRename(config: unknown, component: Component, type: string): Kind | undefined {
  const renamed = statesOf(config, component, component.id.replace(parseId(component.id).type, type));
  return statesOf(config, component).find(({ key }) => !renamed.some((it) => it.key === key))?.what;
}
