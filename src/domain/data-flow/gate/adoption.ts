/**
 * A collector that joins a fleet with another configuration gets a change that nobody has reviewed. So it waits for a
 * confirmation if the fleet's configuration lacks a receiver, exporter or connector that has traffic.
 */
import { compareConfig, type Masks } from "../../agents/config-compare.ts";
import { typeOf } from "../../collector/id.ts";
import { valueAt } from "../../value-at.ts";
import { connectionOf, isLocalExporter } from "../components.ts";
import { streamKey } from "../streams.ts";
import type { Signal } from "../summary.ts";
import { topologyOf } from "../topology.ts";
import { REMOVAL_MS } from "./carriers.ts";
import { drainingIn, pairOf, type Exemptions, type FlowChange } from "./flow-change.ts";
import { allowanceFor, type Allowance } from "./flow-policy.ts";
import { CONNECTOR_ONLY } from "./touched-streams.ts";

/** Stored as JSON. A connector has no counters, so its `id` is that of the exporter that it feeds. */
export type Removed = {
  what: "receiver" | "exporter" | "connector";
  signal: Signal;
  id: string;
  /** A scraper always has traffic, although its first scrape may come after the host's first reports. */
  isScraper?: true;
  /** The exporters that a receiver fed. */
  feeds?: string[];
};

type Named = { id: string; signal: Signal };
type Section = "receivers" | "exporters";

/** An effective configuration expands references and adds defaults, so only what `after` sets is compared. */
function hasSameConnection(
  section: Section,
  [before, old]: [unknown, string],
  [after, id]: [unknown, string],
  masks: Masks = "differ",
): boolean {
  const settings = valueAt(after, [section, id]);
  const alone = (value: unknown) => ({ [section]: { [id]: value ?? null } });
  const { projection } = compareConfig(alone(settings), alone(valueAt(before, [section, old])), masks);
  const connection = (value: unknown): string => connectionOf(id, value, valueAt(after, ["extensions"]));
  return typeOf(old) === typeOf(id) && connection(settings) === connection(valueAt(projection, [section, id]));
}

/** Unlike in a commit, a new component replaces another only if it is the same under another ID. */
export function removedByAdoption(before: unknown, after: unknown): Removed[] {
  const [old, next] = [topologyOf(before), topologyOf(after)];
  const backends = old.outputs.filter(({ id }) => !isLocalExporter(id));
  if (backends.length === 0) return [];
  const stays = (section: Section, { id, signal }: Named, all: readonly Named[]): boolean =>
    all.some(
      (it) => it.signal === signal && (it.id === id || hasSameConnection(section, [before, id], [after, it.id])),
    );
  return [
    ...old.inputs.flatMap(({ id, signal, everyMs }): Removed[] => {
      if (stays("receivers", { id, signal }, next.inputs)) return [];
      const feeds = old.outputs.flatMap((it) => (it.signal === signal && it.inputs.includes(id) ? it.id : []));
      return [{ what: "receiver", signal, id, feeds, ...(everyMs > 0 && { isScraper: true }) }];
    }),
    ...backends.flatMap(({ id, signal, isDerived }): Removed[] => {
      if (!stays("exporters", { id, signal }, next.outputs)) return [{ what: "exporter", signal, id }];
      const isStillDerived = next.outputs.some((it) => it.signal === signal && it.isDerived);
      return isDerived && !isStillDerived ? [{ what: "connector", signal, id }] : [];
    }),
  ];
}

/** The check of an adopted host assumes the new components on both sides. This adds those that it had instead. */
export function withRemoved(change: FlowChange, removed: readonly Removed[]): FlowChange {
  const gone = removed.filter((it) => it.what === "receiver" && pairOf(change.inputs, it.signal, it.id) === undefined);
  const outputs = change.outputs.map(({ before, ...it }) => {
    if (before === null) return { ...it, before };
    const fed = gone.flatMap(({ id, signal, feeds }) => (signal === it.signal && feeds?.includes(before.id) ? id : []));
    const wasDerived = removed.some(
      ({ what, signal, id }) => what === "connector" && signal === it.signal && id === before.id,
    );
    return {
      ...it,
      before: { ...before, inputs: [...before.inputs, ...fed], isDerived: before.isDerived || wasDerived },
    };
  });
  const inputs = gone.map(({ id, signal }) => ({ signal, before: { id, everyMs: 0 }, after: null, isChanged: true }));
  return { ...change, inputs: [...change.inputs, ...inputs], outputs };
}

/** As `exemptionsOf`, for a host that runs its own configuration. */
export function exemptionsOfAdoption(effective: unknown, after: unknown): Exemptions {
  const [{ outputs, keepers }, next] = [topologyOf(effective), topologyOf(after).outputs];
  const keyOf = ({ signal, id }: Named): string => streamKey("out", signal, id);
  // In doubt the backend stays, so that the host waits for its queue.
  const keepsBackend = ({ id, signal }: Named): boolean =>
    next.some(
      (it) => it.signal === signal && hasSameConnection("exporters", [effective, id], [after, it.id], "unknown"),
    );
  return {
    redirected: outputs.filter((it) => !keepsBackend(it)).map(keyOf),
    persistent: [...outputs.filter((it) => it.isPersistent).map(keyOf), ...drainingIn(keepers)],
  };
}

/** `active`: when each stream last had traffic, in epoch seconds, as of the report at `atMs`. */
export type Adoption = {
  removed: Removed[];
  active: Readonly<Record<string, number>>;
  atMs: number;
  allowances: Allowance[];
};

/** What a user grants by confirming the removal. It also keeps the check after the restart from reverting the host. */
export const allowanceOfRemoved = ({ what, signal, id }: Removed): Allowance => ({
  of: what === "receiver" ? "rate" : "delivery",
  signal,
  component: id,
  drop: what === "connector" ? CONNECTOR_ONLY : 1,
});

/** The removals that keep the host from its first configuration. */
export function unconfirmedRemovals(host: Adoption | null): Removed[] {
  if (host === null) return [];
  return host.removed.filter((it) => {
    const seconds = host.active[streamKey(it.what === "receiver" ? "in" : "out", it.signal, it.id)];
    const hasTraffic = it.isScraper === true || (seconds !== undefined && host.atMs - seconds * 1000 <= REMOVAL_MS);
    const { of, drop } = allowanceOfRemoved(it);
    return hasTraffic && allowanceFor(host, of, it.signal, [it.id]) < drop;
  });
}
