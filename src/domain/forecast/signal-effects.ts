/** What a change does to the exporters, receivers and routes of one signal. */
import type { Wiring } from "../collector/config.ts";
import { rowOf } from "../collector/id.ts";
import { covers } from "../collector/listeners.ts";
import { isLocalExporter } from "../data-flow/components.ts";
import { factEffects, hostsText } from "./fact-effects.ts";
import { pairUp, SAME_PLACE_OR_NAME, terminalsOf, type Terminal } from "./renames.ts";
import { copiesOf, createRouteReader, type Route } from "./receiver-routes.ts";

/** If `message` is a function, it is called with the names of all signals that have this effect. */
export type SignalEffect = { code: string; message: string | ((signals: string) => string) };

type Sides = { before: Terminal[]; after: Terminal[]; pairs: Map<Terminal, Terminal> };

function sidesOf(old: Wiring, now: Wiring, kind: "receivers" | "exporters", signal: string): Sides {
  const read = (wiring: Wiring) =>
    terminalsOf(wiring, kind, signal).filter(({ id }) =>
      kind === "exporters" ? !isLocalExporter(id) : !rowOf(kind, id).isIdle,
    );
  const [before, after] = [read(old), read(now)];
  const pairs = pairUp(before, after, SAME_PLACE_OR_NAME);
  // Equal components can be merged into one.
  for (const it of before) {
    const twin = pairs.has(it) ? undefined : after.find((one) => isTwin(kind, it, one));
    if (twin !== undefined) pairs.set(it, twin);
  }
  return { before, after, pairs };
}

/** Receivers must also have equal settings, because two scrapers without an address can read different things. */
const isTwin = (kind: string, a: Terminal, b: Terminal): boolean =>
  a.identity === b.identity && (kind === "exporters" || a.settings === b.settings);

export function signalEffects(old: Wiring, now: Wiring, signal: string): SignalEffect[] {
  const receivers = sidesOf(old, now, "receivers", signal);
  const exporters = sidesOf(old, now, "exporters", signal);
  const [routesBefore, routesAfter] = [createRouteReader(old), createRouteReader(now)];
  // A connector leads to the exporters of other signals.
  const sides = new Map([[signal, exporters]]);
  const exportersOf = (of: string): Sides => {
    const found = sides.get(of) ?? sidesOf(old, now, "exporters", of);
    sides.set(of, found);
    return found;
  };
  return [
    ...exporterEffects(exporters),
    ...receivers.before.flatMap((it) => {
      const heirs = heirsOf(it, receivers);
      const routes = heirs.flatMap((heir) =>
        routeEffects(heir.id, routesBefore(it.id, signal), routesAfter(heir.id, signal), exportersOf),
      );
      return [...receiverEffects(it, heirs), ...routes];
    }),
  ];
}

function exporterEffects({ before, after, pairs }: Sides): SignalEffect[] {
  const kept = new Set([...pairs.values()].map(({ identity }) => identity));
  const named = ({ id, facts }: Terminal): string => {
    const hosts = hostsText(facts.filter(({ kind }) => kind === "destination"));
    return hosts === undefined ? id : `${id} (${hosts})`;
  };
  return [
    ...before.flatMap((old): SignalEffect[] => {
      const now = pairs.get(old);
      if (now !== undefined) return factEffects(now.id, old.facts, now.facts);
      return [{ code: "exporter_removed", message: (signals) => `${signals} no longer go to ${named(old)}` }];
    }),
    ...after
      .filter(({ identity }) => !kept.has(identity))
      .map((it) => ({ code: "exporter_added", message: (signals: string) => `${signals} now go to ${named(it)}` })),
  ];
}

/** The receivers that do the work of `old` after the change. It may be renamed, split or merged. */
function heirsOf(old: Terminal, { before, after, pairs }: Sides): Terminal[] {
  const paired = pairs.get(old);
  const sources = old.facts.filter(({ kind }) => kind === "destination");
  const takesOver = (it: Terminal): boolean => {
    if (old.listeners.length === 0)
      return paired === undefined && it.facts.some(({ value }) => sources.some((one) => one.value === value));
    const isNew = !before.some(({ id }) => id === it.id);
    return it.listeners.some((now) =>
      old.listeners.some((one) => covers(now, one) || (isNew && paired === undefined && now.protocol === one.protocol)),
    );
  };
  return after.filter((it) => it === paired || (it.type === old.type && takesOver(it)));
}

function receiverEffects(old: Terminal, heirs: readonly Terminal[]): SignalEffect[] {
  const [heir] = heirs;
  if (heir === undefined)
    return [{ code: "receiver_removed", message: (signals) => `receiver ${old.id} no longer collects ${signals}` }];
  const listeners = heirs.flatMap((it) => it.listeners);
  const narrowed = old.listeners
    .filter((one) => !listeners.some((now) => covers(now, one)))
    .map(({ protocol, shown }) => {
      const now = listeners.find((it) => it.protocol === protocol);
      const change =
        now === undefined ? `no longer listens on ${shown}` : `listens on ${now.shown} instead of ${shown}`;
      return { code: "receiver_narrowed", message: `receiver ${heir.id}: ${`${protocol} ${change}`.trim()}` };
    });
  const compared = (all: readonly Terminal[]) =>
    all.flatMap(({ facts }) => facts.filter(({ kind }) => kind === "credentials" || kind === "encoding"));
  const isSameSource = old.listeners.length > 0 || heirs.length === 1;
  return [...narrowed, ...(isSameSource ? factEffects(`receiver ${heir.id}`, compared([old]), compared(heirs)) : [])];
}

/** Compares by destination, because two exporters can have the same one. Added and removed exporters have their own effect. */
function routeEffects(
  receiver: string,
  before: readonly Route[],
  after: readonly Route[],
  exportersOf: (signal: string) => Sides,
): SignalEffect[] {
  return [...new Set([...before, ...after].map(({ signal }) => signal))].flatMap((signal) => {
    const { pairs, after: exporters } = exportersOf(signal);
    const successors = new Map([...pairs].map(([old, now]) => [old.id, now]));
    const current = new Map(exporters.map((it) => [it.id, it]));
    const byDestination = (routes: readonly Route[], known: ReadonlyMap<string, Terminal>) =>
      Map.groupBy(routes, (it) => (it.signal === signal ? known.get(it.exporter)?.identity : undefined));
    const [old, now] = [byDestination(before, successors), byDestination(after, current)];
    const kept = new Set([...successors.values()].map(({ identity }) => identity));
    return [...Map.groupBy(exporters, ({ identity }) => identity)].flatMap(([identity, same]) => {
      const [was, is] = [old.get(identity) ?? [], now.get(identity) ?? []];
      const ids =
        is.length > 0 ? is.map(({ exporter }) => exporter) : was.flatMap((it) => successors.get(it.exporter)?.id ?? []);
      const names = [...new Set(ids)].toSorted().join(" and ");
      return routeEffect({ receiver, names, isShared: same.length > 1, isNew: !kept.has(identity) }, was, is);
    });
  });
}

type RouteEnds = { receiver: string; names: string; isShared: boolean; isNew: boolean };

function routeEffect({ receiver, names, isShared, isNew }: RouteEnds, was: Route[], is: Route[]): SignalEffect[] {
  const effect = (code: string, text: string) => [{ code, message: (of: string) => `${of} from ${receiver} ${text}` }];
  const [before, after] = [copiesOf(was), copiesOf(is)];
  if (after > Math.max(1, before)) {
    const times = after === 2 ? "twice" : `${after} times`;
    return effect("pipeline_doubled", `reach ${isShared ? "the destination of " : ""}${names} ${times}`);
  }
  const lost = was.find(({ madeBy }) => !is.some((it) => it.madeBy === madeBy));
  if (lost !== undefined)
    return effect("route_removed", `no longer reach ${names}${lost.madeBy === "" ? "" : ` through ${lost.madeBy}`}`);
  return before === 0 && after > 0 && !isNew ? effect("route_added", `now also reach ${names}`) : [];
}
