/** Which fleets are behind an endpoint that names no host, such as that of a load balancer or a Kubernetes Service. */
import { plainHost } from "../collector/addresses.ts";
import { isVendor } from "../collector/catalog/vendors.ts";
import { rowOf } from "../collector/id.ts";
import { isWithin } from "../fleet/fleet-patterns.ts";
import type { Fleet } from "../gitops/kinds.ts";
import { SHARED } from "../teams/ownership.ts";
import { endsOf, LOOPBACK, readsFrom, receiversAt, splitAddress, type End, type Reach } from "./links.ts";
import type { Structure } from "./structure.ts";

export type Declared = Pick<Fleet["spec"], "addresses" | "sendsTo"> & { name: string; team?: string | undefined };
/** `names`: those of all its hosts. `structure`: the configuration of one. */
export type KnownFleet = Declared & { size: number; names: ReadonlySet<string>; structure: Structure };

/** Another team's fleet is neither presumed nor believed to be behind an address without the sender's consent. */
export const trusts = (from: Declared, to: Declared): boolean =>
  to.name !== from.name && (to.team === from.team || to.team === SHARED || isWithin(from.sendsTo ?? [], to.name));

/**
 * Which of the hosts that have the name or read the topic in a sender's exporter count for it. Another team's host does,
 * unless `sendsTo` leaves it out.
 */
export function linkable<T extends { fleet: string }>(
  sender: string,
  hosts: readonly T[],
  all: readonly Declared[],
): Record<"trusted" | "foreign", T[]> {
  const from = all.find(({ name }) => name === sender);
  const names = new Set([sender, ...all.flatMap((it) => (from !== undefined && trusts(from, it) ? it.name : []))]);
  const { trusted = [], foreign = [] } = Object.groupBy(hosts, (it) => (names.has(it.fleet) ? "trusted" : "foreign"));
  return { trusted, foreign: from?.sendsTo === undefined ? foreign : [] };
}

export const isDeclared = (from: Declared, to: Declared, address: string): boolean =>
  trusts(from, to) && listsAddress(to, address);

function listsAddress(to: Declared, address: string): boolean {
  const { host, port } = splitAddress(address);
  const fits = (it: { host: string; port: string }): boolean =>
    isWithin([plainHost(it.host)], plainHost(host)) && ["", port].includes(it.port);
  return (to.addresses ?? []).map(splitAddress).some(fits);
}

const hasHost = ({ names, structure }: KnownFleet, address: string): boolean => {
  const { host, port } = splitAddress(address);
  return names.has(host) && endsOf(structure, "receiver").some(({ ports }) => ports.includes(port));
};

const stemOf = (host: string): string => host.replace(/\..*/, "").replace(/(?:-(?:collector|headless|svc|lb))+$/, "");

/** A Service is usually named after its workload, and a host may be known with or without its domain. */
function isNamedLike({ name, names }: KnownFleet, host: string): boolean {
  const stem = stemOf(host);
  return /^[a-z]/.test(stem) && [name, ...names].some((it) => it.startsWith(stem) && stemOf(it) === stem);
}

/** Vendors use these too. */
const WEB_PORTS = new Set(["80", "443"]);
/** For one endpoint. Each of these hosts has to be read, on a guess. */
const MOST_PRESUMED = { fleets: 20, hosts: 1_000 };

const accepts = ({ structure }: KnownFleet, exporter: End, port?: string): boolean =>
  receiversAt(structure, exporter, (it) => it.host !== "localhost" && it.port === (port ?? it.port)).length > 0;

const sendsTo = (from: KnownFleet, to: KnownFleet): boolean =>
  endsOf(from.structure, "exporter").some((exporter) =>
    exporter.endpoints.some((address) => {
      const { host } = splitAddress(address);
      return hasHost(to, address) || isDeclared(from, to, address) || isNamedLike(to, host);
    }),
  );

/**
 * `presumed`: neither a name nor a port suggests its `fleets`. `open`: a fleet that could be there is not checked.
 * `claimed`: a fleet without the sender's consent says that it is there. `foreign`: such a fleet is checked.
 */
export type Endpoint = Reach & { fleets: string[]; doubt: keyof typeof WARNINGS | undefined };

/** A proxy on the same machine also reaches a receiver that listens only on localhost. */
const couldBeAt = (to: KnownFleet, exporter: End, host: string): boolean =>
  LOOPBACK.has(host) || host.startsWith("127.") || to.names.has(host)
    ? receiversAt(to.structure, exporter, () => true).length > 0
    : accepts(to, exporter);

/** Gateways come first: they read nothing on their own hosts, and are fewer than their senders. */
function likeliest(all: readonly KnownFleet[], { signal }: End, isLikely: (it: KnownFleet) => boolean): KnownFleet[] {
  const isAgent = ({ structure }: KnownFleet): boolean =>
    endsOf(structure, "receiver").some((it) => it.signal === signal && rowOf("receivers", it.id).isHostBound);
  const ranked = all.map((it) => ({ it, rank: 2 * Number(!isLikely(it)) + Number(isAgent(it)) }));
  const chosen: KnownFleet[] = [];
  for (const { it } of ranked.toSorted((a, b) => a.rank - b.rank || a.it.size - b.it.size)) {
    const hosts = chosen.reduce((sum, { size }) => sum + size, it.size);
    if (chosen.length < MOST_PRESUMED.fleets && hosts <= MOST_PRESUMED.hosts) chosen.push(it);
  }
  return chosen;
}

function resolve(from: KnownFleet, all: readonly KnownFleet[], exporter: End, address: string): Endpoint {
  const { host, port } = splitAddress(address);
  const known = { exporter: exporter.id, signal: exporter.signal, port, isAssumed: false, doubt: undefined };
  const { trusted = [], foreign = [] } = Object.groupBy(
    all.filter(({ name }) => name !== from.name),
    (it) => (trusts(from, it) ? "trusted" : "foreign"),
  );
  if (exporter.topics.length > 0) {
    const isRead = foreign.some((it) => endsOf(it.structure, "receiver").some((one) => readsFrom(one, exporter)));
    const doubt = from.sendsTo === undefined ? "foreign" : "claimed";
    return { ...known, fleets: [], doubt: isRead ? doubt : undefined };
  }
  const declared = trusted.flatMap((it) => (listsAddress(it, address) ? it.name : []));
  const [own = ""] = from.names;
  const direct = LOOPBACK.has(host) ? `${own}:${port}` : address;
  if (declared.length > 0 || isVendor(host) || [from, ...trusted].some((it) => hasHost(it, direct)))
    return { ...known, fleets: declared };
  // A variable may lead elsewhere on another fleet's hosts.
  const isFellowSender = ({ structure }: KnownFleet): boolean =>
    !address.includes("${") && structure.parts.some((it) => it.endpoints.includes(address));
  const possible = trusted
    .filter((it) => isWithin(from.sendsTo ?? null, it.name) && it.addresses?.length !== 0)
    .filter((it) => couldBeAt(it, exporter, host) && !isFellowSender(it) && !sendsTo(it, from));
  const isUndeclared = (it: KnownFleet): boolean => it.addresses === undefined || from.sendsTo !== undefined;
  const hasPort = (it: KnownFleet): boolean => !WEB_PORTS.has(port) && accepts(it, exporter, port);
  const isLikely = (it: KnownFleet): boolean => hasPort(it) || isNamedLike(it, host);
  // The name alone may be that of the load balancer's own machine.
  const named = possible.filter((it) => isUndeclared(it) && hasPort(it) && isNamedLike(it, host));
  const candidates = named.length > 0 ? named : possible.filter(isUndeclared);
  const chosen = likeliest(candidates, exporter, isLikely);
  const doubts = {
    claimed: foreign.some((it) =>
      hasHost(it, direct) ? from.sendsTo !== undefined || LOOPBACK.has(host) : listsAddress(it, address),
    ),
    foreign: foreign.some((it) => hasHost(it, direct)),
    open: chosen.length < candidates.length || (chosen.length === 0 && possible.length > 0),
    presumed: from.sendsTo === undefined && !chosen.every(isLikely),
  };
  const doubt = (["claimed", "foreign", "open", "presumed"] as const).find((it) => doubts[it]);
  return { ...known, isAssumed: true, doubt, fleets: chosen.map(({ name }) => name) };
}

export const endpointsOf = (from: KnownFleet, all: readonly KnownFleet[]): Endpoint[] =>
  endsOf(from.structure, "exporter").flatMap((exporter) =>
    (exporter.topics.length > 0 ? [""] : exporter.endpoints).map((address) => resolve(from, all, exporter, address)),
  );

const WARNINGS = {
  claimed: (id: string) =>
    `another team's fleet may get the data of ${id}, and a loss there holds nothing unless this fleet's sendsTo lists that fleet`,
  foreign: (id: string) =>
    `another team's fleet has the host name or reads the topic in ${id}, so a new loss there holds the rollout; set sendsTo to the fleets that may do that, or to []`,
  open: (id: string) =>
    `a fleet that could be behind the endpoint of ${id} is not checked, so a loss there holds nothing; if a fleet is there, list the endpoint in its addresses`,
  presumed: (id: string) =>
    `the endpoint of ${id} names no fleet, so a new loss in any fleet that could be behind it holds the rollout; set sendsTo to the fleets that are, or to []`,
};

/** For `plan`. It names no other fleet, and no address, which may be secret. */
export const linkWarnings = (endpoints: readonly Endpoint[]): string[] =>
  endpoints.flatMap(({ exporter, doubt }) => (doubt === undefined ? [] : WARNINGS[doubt](exporter)));
