/** Finds the hosts that get a checked host's data, and those that share its sources. */
import { isVendor } from "../../domain/collector/catalog/vendors.ts";
import { UNKNOWN_CHANGE, type FlowChange } from "../../domain/data-flow/gate/flow-change.ts";
import { chooseNextHosts, LINK_LIMITS, touches } from "../../domain/data-flow/gate/next-hosts.ts";
import {
  endsOf,
  hasTopics,
  linksBetween,
  mayLoseData,
  namesOf,
  placesOf,
  sharedReceivers,
  unreadAfter,
} from "../../domain/flow-graph/links.ts";
import { endpointsOf, linkable, type Declared, type KnownFleet } from "../../domain/flow-graph/reached-fleets.ts";
import type { Db, Pool } from "../database.ts";
import { readDeclared, readMapHosts, type FleetHost } from "../flow-graph/graph-hosts.ts";
import { structureReader, type ReadStructure } from "../flow-graph/structures.ts";
import { ITS_TARGET } from "../rollout/counts.ts";
import type { WaveName } from "./comparison-hosts.ts";
import { readFlowChanges } from "./flow-changes.ts";

/** Counts the checks of a wave that have run for hosts with this route and an offer since `fromMs`, up to the limit. */
export async function countStarted(db: Db, { fleet, n, k }: WaveName, route: number, fromMs: number): Promise<number> {
  const { rowCount } = await db.query(
    `select from flow_checks where (fleet, n, wave) = ($1, $2, $3) and offered_at >= $4
        and change is not null and coalesce((change->'route')::int, 0) = $5 limit ${LINK_LIMITS.senders}`,
    [fleet, n, k, new Date(fromMs), route],
  );
  return rowCount ?? 0;
}

export type Directory = { pool: Pool; hosts: FleetHost[]; structureOf: ReadStructure };

export const readDirectory = async (pool: Pool, fleet?: string): Promise<Directory> => ({
  pool,
  hosts: await readMapHosts(pool, fleet),
  structureOf: await structureReader(pool),
});

type Side = "config" | "desired";

export async function describeFleets(
  { hosts, structureOf }: Omit<Directory, "pool">,
  declared: readonly Declared[],
  side: Side = "config",
): Promise<KnownFleet[]> {
  const [found, byFleet] = [[] as KnownFleet[], Map.groupBy(hosts, ({ fleet }) => fleet)];
  for (const it of declared) {
    const members = byFleet.get(it.name) ?? [];
    const structure = await structureOf(members.find((one) => one[side] !== null)?.[side] ?? null);
    found.push({ ...it, structure, size: members.length, names: new Set(members.flatMap(namesOf)) });
  }
  return found;
}

export type Network = Directory & { fleets: KnownFleet[]; byName: Map<string, { it: FleetHost }[]> };

export async function readNetwork(pool: Pool, side?: Side): Promise<Network> {
  const directory = await readDirectory(pool);
  const names = directory.hosts.flatMap((it) => namesOf(it).map((name) => ({ name, it })));
  return {
    ...directory,
    fleets: await describeFleets(directory, await readDeclared(pool), side),
    byName: Map.groupBy(names, ({ name }) => name),
  };
}

/** Beyond the limit, a host is taken to have the configuration of its fleet's first one. */
const withFewConfigs = (hosts: Iterable<FleetHost>): FleetHost[] =>
  [...Map.groupBy(hosts, ({ fleet }) => fleet).values()].flatMap((members) => {
    const configs = [...new Set(members.flatMap(({ config }) => config ?? []))].slice(0, LINK_LIMITS.perFleet);
    return members.map((it) =>
      it.config === null || configs.includes(it.config) ? it : { ...it, config: configs[0] ?? null },
    );
  });

/** Each host may have its own configuration, and parsing is slow. So one host tells whether its fleet reads topics. */
export async function topicReaders({ hosts: all, fleets, structureOf }: Network, sender: string): Promise<FleetHost[]> {
  const [hosts, found] = [Object.values(linkable(sender, all, fleets)).flat(), [] as FleetHost[]];
  for (const members of Map.groupBy(hosts, ({ fleet }) => fleet).values()) {
    const { config = null, desired = null } = members.find((it) => it.config !== null) ?? members[0] ?? {};
    const structures = [await structureOf(config), await structureOf(desired)];
    if (structures.some((it) => hasTopics(it, "receiver"))) found.push(...members);
  }
  return found;
}

type Sender = { host: string; before: string | null; after: string | null; change: FlowChange };

export async function findNextHosts(
  directory: Network,
  { host, change, ...configs }: Sender,
  known: readonly string[],
): Promise<Pick<FlowChange, "next" | "unread">> {
  const { pool, hosts, fleets, byName, structureOf } = directory;
  const [own, structure] = [hosts.find((it) => it.host === host), await structureOf(configs.after)];
  if (own === undefined) return {};
  const exporters = endsOf(structure, "exporter");
  const readers = hasTopics(structure, "exporter") ? await topicReaders(directory, own.fleet) : [];
  const named = exporters
    .flatMap((it) => placesOf(it, own))
    .flatMap((place) => {
      const { trusted, foreign } = linkable(
        own.fleet,
        (byName.get(place.host) ?? []).map(({ it }) => it),
        fleets,
      );
      // A team gains nothing by reporting the name of a trusted host, or of a vendor.
      return trusted.length > 0 || isVendor(place.host) ? trusted : foreign;
    });
  const from = fleets.find(({ name }) => name === own.fleet);
  const endpoints = from === undefined ? [] : endpointsOf({ ...from, structure }, fleets);
  const reachesOf = ({ fleet }: FleetHost) => endpoints.filter((it) => it.fleets.includes(fleet));
  const behind = hosts.filter((it) => reachesOf(it).length > 0);
  const linked = [];
  for (const it of withFewConfigs(new Set([...named, ...behind, ...readers]))) {
    const all = linksBetween({ ...own, structure }, { ...it, structure: await structureOf(it.config) }, reachesOf(it));
    const links = all.filter((link) => it.host !== host && touches(change, link));
    if (links.length > 0) linked.push({ ...it, links });
  }
  const found = chooseNextHosts(linked, known);
  const running = await readFlowChanges(
    pool,
    found.map(({ config }) => ({ before: config, after: config, keepsVersion: true })),
  );
  return {
    next: found.map((it, at) => ({
      host: it.host,
      links: it.links,
      alike: it.alike,
      running: running[at] ?? UNKNOWN_CHANGE,
    })),
    unread: await findUnread(directory, readers, configs),
  };
}

export async function findUnread(
  { structureOf }: Directory,
  readers: readonly FleetHost[],
  { before, after }: Pick<Sender, "before" | "after">,
): Promise<NonNullable<FlowChange["unread"]>> {
  const unread = [];
  for (const members of Map.groupBy(readers, ({ fleet }) => fleet).values()) {
    const read = await Promise.all(
      [...new Set(members.slice(0, LINK_LIMITS.perFleet).flatMap((it) => [it.config, it.desired]))].map(structureOf),
    );
    unread.push(...unreadAfter(await structureOf(before), await structureOf(after), read));
  }
  return unread;
}

/** When each of these hosts first got a change of its own since `fromMs` that may explain a loss. */
export async function readOwnChanges(
  pool: Pool,
  hosts: readonly string[],
  fromMs: number,
): Promise<Map<string, number>> {
  const { rows } = await pool.query<Omit<Sender, "change"> & { at: Date; isUpgrade: boolean }>(
    `select a.host, a.offered_at as at, t.to_version is not null as "isUpgrade",
        encode(t.from_config_hash, 'hex') as before, encode(t.to_config_hash, 'hex') as after
       from unnest($1::uuid[]) h(host)
         cross join lateral (select * from attempts where host = h.host and offered_at >= $2 offset 0) a ${ITS_TARGET}
      order by a.offered_at desc`,
    [hosts, new Date(fromMs)],
  );
  const found = new Map<string, number>();
  if (rows.length === 0) return found;
  const structureOf = await structureReader(pool);
  for (const { host, at, isUpgrade, before, after } of rows)
    if (isUpgrade || mayLoseData(await structureOf(before), await structureOf(after))) found.set(host, at.getTime());
  return found;
}

/** `directory` has the host's fleet. `candidates`: see `chooseSharers`. */
export async function findSharers(
  { hosts, structureOf }: Directory,
  candidates: readonly FleetHost[],
  host: string,
  before: string | null,
): Promise<{ host: string; receivers: string[] }[]> {
  if (candidates.length === 0) return [];
  const own = [await structureOf(before), await structureOf(hosts.find((it) => it.host === host)?.config ?? null)];
  const found = [];
  for (const it of candidates)
    found.push({ host: it.host, receivers: sharedReceivers(own, await structureOf(it.config)) });
  return found.filter((it) => it.host !== host && it.receivers.length > 0);
}
