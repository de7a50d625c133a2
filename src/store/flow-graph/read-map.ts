/** The flow of all fleets. It decodes every host's report, so all viewers share a result for a few seconds. */
import { mapFleets, type MapFleet } from "../../domain/flow-graph/flow-map.ts";
import type { FlowMap } from "../../domain/api-schemas/flow-graph.ts";
import { isWithin, type FleetLimit } from "../../domain/fleet/fleet-patterns.ts";
import { createRecent } from "../commit/recent.ts";
import type { Pool } from "../database.ts";
import { readDeclared, readGraphHosts, readMapHosts } from "./graph-hosts.ts";
import { drawFleet, readLive } from "./live-graphs.ts";

const recent = createRecent<MapFleet[]>();
const SHARED_MS = 5_000;

/** An address in a fleet that the caller cannot see stays an address. */
export async function readFlowMap(pool: Pool, visible: FleetLimit, now: Date): Promise<FlowMap> {
  const entry = { key: "", version: String(Math.floor(now.getTime() / SHARED_MS)), keep: 1 };
  return mapFleets((await recent(pool, entry, () => readFleets(pool))).filter(({ name }) => isWithin(visible, name)));
}

async function readFleets(pool: Pool): Promise<MapFleet[]> {
  const members = Map.groupBy(await readMapHosts(pool), ({ fleet }) => fleet);
  const names = [...members.keys()].toSorted();
  const live = await readLive(pool, names);
  const byFleet = Map.groupBy(await readGraphHosts(pool, { fleets: names }), ({ fleet }) => fleet);
  const declared = await readDeclared(pool);
  const fleets: MapFleet[] = [];
  for (const name of names) {
    const hosts = byFleet.get(name) ?? [];
    const drawn = await drawFleet(live, name, hosts);
    const ports = drawn.groups
      .flatMap(({ components }) => components)
      .flatMap(({ kind, addresses }) => (kind === "receiver" ? addresses : []));
    fleets.push({
      ...drawn,
      ...declared.find((it) => it.name === name),
      name,
      hosts: members.get(name) ?? [],
      structure: await live.structureOf(
        hosts.find(({ host }) => host === drawn.groups[0]?.example.uid)?.config ?? null,
      ),
      ports: ports.map((it) => it.slice(it.lastIndexOf(":") + 1)),
    });
  }
  return fleets;
}
