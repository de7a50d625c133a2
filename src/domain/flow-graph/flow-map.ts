/** How fleets feed each other and the backends. */
import type { FleetFlowGraphs, FlowMap, GraphComponent } from "../api-schemas/flow-graph.ts";
import { sumOf } from "../data-flow/ledger.ts";
import { isLocalExporter } from "../data-flow/components.ts";
import { byVerdict } from "./answer.ts";
import { endsOf, LOOPBACK, namesOf, readsFrom, splitAddress, type MapHost } from "./links.ts";
import { isDeclared, type Declared } from "./reached-fleets.ts";
import { NO_STRUCTURE, type Structure } from "./structure.ts";

/** `ports`: where the fleet's receivers listen. */
export type MapFleet = Pick<FleetFlowGraphs, "answer" | "groups"> &
  Declared & {
    hosts: readonly MapHost[];
    ports: readonly string[];
    /** The configuration of one of its hosts. */
    structure?: Structure;
  };
type Edge = FlowMap["edges"][number];

export function mapFleets(fleets: readonly MapFleet[]): FlowMap {
  const byName = new Map<string, Set<MapFleet>>();
  for (const fleet of fleets)
    for (const name of fleet.hosts.flatMap(namesOf)) byName.set(name, (byName.get(name) ?? new Set()).add(fleet));
  const resolve = (address: string, from: MapFleet): Edge["to"] => {
    const { host, port } = splitAddress(address);
    const names = LOOPBACK.has(host) ? from.groups.map(({ example }) => example.hostName.toLowerCase()) : [host];
    const [only, ...more] = new Set([
      ...names.flatMap((name) => [...(byName.get(name) ?? [])]).filter(({ ports }) => ports.includes(port)),
      ...fleets.filter((it) => isDeclared(from, it, address)),
    ]);
    return only === undefined || more.length > 0
      ? { kind: "backend", name: address }
      : { kind: "fleet", name: only.name };
  };
  return {
    fleets: fleets.map(({ name, hosts, answer, groups }) => {
      const measured = groups.filter((it) => it.hosts.measured > 0).flatMap(({ components }) => components);
      const incoming =
        measured.length === 0 ? null : sumOf(measured, (it) => (it.kind === "receiver" ? (it.outgoing ?? 0) : 0));
      return { name, hosts: hosts.length, incoming, answer };
    }),
    edges: fleets.flatMap((fleet) => edgesOf(fleet, fleets, (address) => resolve(address, fleet))),
  };
}

function readersOf({ id, signal }: GraphComponent, own: Structure, fleets: readonly MapFleet[]): Edge["to"][] {
  const exporter = endsOf(own, "exporter").find((it) => it.id === id && it.signal === signal && it.topics.length > 0);
  return fleets.flatMap(({ name, structure = NO_STRUCTURE }) =>
    exporter !== undefined && endsOf(structure, "receiver").some((it) => readsFrom(it, exporter))
      ? ({ kind: "fleet", name } as const)
      : [],
  );
}

function edgesOf(
  { name: from, groups, structure = NO_STRUCTURE }: MapFleet,
  fleets: readonly MapFleet[],
  resolve: (address: string) => Edge["to"],
): Edge[] {
  const exporters = groups.flatMap(({ components }) =>
    components.filter(({ kind, id }) => kind === "exporter" && !isLocalExporter(id)),
  );
  const all = exporters.flatMap((it) => {
    const readers = readersOf(it, structure, fleets);
    if (readers.length > 0) return readers.map((to): Edge => ({ from, to, rate: it.outgoing, verdict: verdictOf(it) }));
    const found =
      it.addresses.length === 0
        ? [{ kind: "backend", name: `${it.id} of ${from}` } as const]
        : it.addresses.map(resolve);
    const targets = [...new Map(found.map((to) => [JSON.stringify(to), to])).values()];
    // The counters do not say how an exporter's items divide among its addresses.
    return targets.map((to): Edge => ({
      from,
      to,
      rate: targets.length === 1 ? it.outgoing : null,
      verdict: verdictOf(it),
    }));
  });
  return [...Map.groupBy(all, ({ to }) => JSON.stringify(to)).values()].flatMap((same) => {
    const rate = same.every((it) => it.rate === null) ? null : sumOf(same, (it) => it.rate ?? 0);
    return same
      .toSorted(byVerdict)
      .slice(0, 1)
      .map((worst) => ({ ...worst, rate }));
  });
}

const verdictOf = ({ finding, outgoing }: GraphComponent): Edge["verdict"] =>
  finding?.verdict ?? (outgoing === null ? "unknown" : outgoing > 0 ? "delivering" : "idle");
