/** Which fleets are behind an endpoint that names no host, such as that of a load balancer or a Kubernetes Service. */
import { plainHost } from "../collector/addresses.ts";
import { isWithin } from "../fleet/fleet-patterns.ts";
import type { Fleet } from "../gitops/kinds.ts";
import { SHARED } from "../teams/ownership.ts";
import { endsOf, LOOPBACK, receiversAt, splitAddress, type End, type Reach } from "./links.ts";
import type { Structure } from "./structure.ts";

export type Declared = Pick<Fleet["spec"], "addresses" | "sendsTo"> & { name: string; team?: string | undefined };
/** `names`: those of all its hosts. `structure`: the configuration of one. */
export type KnownFleet = Declared & { size: number; names: ReadonlySet<string>; structure: Structure };

/** Any team can write any address, so another team's fleet needs the sender's consent. */
const trusts = (from: Declared, to: Declared): boolean =>
  to.name !== from.name && (to.team === from.team || to.team === SHARED || isWithin(from.sendsTo ?? [], to.name));

export function isDeclared(from: Declared, to: Declared, address: string): boolean {
  const { host, port } = splitAddress(address);
  const fits = (it: { host: string; port: string }): boolean =>
    isWithin([plainHost(it.host)], plainHost(host)) && ["", port].includes(it.port);
  return trusts(from, to) && (to.addresses ?? []).map(splitAddress).some(fits);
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
/** Each of its hosts would have to be read, on a guess. */
const LARGEST_ASSUMED = 1_000;

const accepts = ({ structure }: KnownFleet, exporter: End, port?: string): boolean =>
  receiversAt(structure, exporter, (it) => it.host !== "localhost" && it.port === (port ?? it.port)).length > 0;

/** Agents listen on the same ports as gateways. Where each could send to the other, the larger fleet is the sender. */
const probablySendsTo = (from: KnownFleet, to: KnownFleet): boolean =>
  from.size > to.size &&
  endsOf(from.structure, "exporter").some((it) =>
    it.endpoints.some((address) => accepts(to, it, splitAddress(address).port)),
  );

const sendsTo = (from: KnownFleet, to: KnownFleet): boolean =>
  endsOf(from.structure, "exporter").some((exporter) =>
    exporter.endpoints.some((address) => {
      const { host } = splitAddress(address);
      return hasHost(to, address) || isDeclared(from, to, address) || isNamedLike(to, host);
    }),
  );

/** `isOpen`: no fleet is known to be there, although one could be. */
export type Endpoint = Reach & { fleets: string[]; isOpen: boolean };

function resolve(from: KnownFleet, all: readonly KnownFleet[], exporter: End, address: string): Endpoint {
  const { host, port } = splitAddress(address);
  const known = { exporter: exporter.id, signal: exporter.signal, port, isAssumed: false, isOpen: false };
  const declared = all.flatMap((it) => (isDeclared(from, it, address) ? it.name : []));
  const trusted = all.filter((it) => trusts(from, it));
  const [own = ""] = from.names;
  const direct = LOOPBACK.has(host) ? `${own}:${port}` : address;
  if (declared.length > 0 || [from, ...trusted].some((it) => hasHost(it, direct)))
    return { ...known, fleets: declared };
  const isFellowSender = ({ structure }: KnownFleet): boolean =>
    structure.parts.some((it) => it.endpoints.includes(address));
  const possible = trusted.filter((it) => it.addresses?.length !== 0 && !isFellowSender(it) && !sendsTo(it, from));
  const guessed = possible.filter(
    (it) => it.addresses === undefined && it.size <= LARGEST_ASSUMED && !LOOPBACK.has(host),
  );
  const named = guessed.filter((it) => accepts(it, exporter) && isNamedLike(it, host));
  const assumed =
    named.length > 0 || WEB_PORTS.has(port)
      ? named
      : guessed.filter((it) => accepts(it, exporter, port) && !probablySendsTo(it, from));
  const couldBe = (it: KnownFleet): boolean =>
    LOOPBACK.has(host) ? receiversAt(it.structure, exporter, () => true).length > 0 : accepts(it, exporter);
  const isOpen = assumed.length === 0 && !all.some((it) => hasHost(it, direct)) && possible.some(couldBe);
  return { ...known, isAssumed: true, isOpen, fleets: assumed.map(({ name }) => name) };
}

export const endpointsOf = (from: KnownFleet, all: readonly KnownFleet[]): Endpoint[] =>
  endsOf(from.structure, "exporter").flatMap((exporter) =>
    exporter.topics.length > 0 ? [] : exporter.endpoints.map((address) => resolve(from, all, exporter, address)),
  );

/** For `plan`. It names no other fleet, and no address, which may be secret. */
export const linkWarnings = (endpoints: readonly Endpoint[]): string[] =>
  endpoints.flatMap(({ exporter, isOpen }) =>
    isOpen
      ? `the endpoint of ${exporter} is linked to no fleet, so a loss behind it holds nothing; if a fleet is there, list the endpoint in its addresses`
      : [],
  );
