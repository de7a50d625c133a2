/** Addresses that a download must not be redirected to: loopback, private and link-local. */
import { BlockList, isIP } from "node:net";
import { lookup, type LookupAddress, type LookupOptions } from "node:dns";
import { setTimeout as sleep } from "node:timers/promises";
import { failure } from "../../domain/errors.ts";
import { hostOf, isProxied } from "../../net/proxy-settings.ts";

const PRIVATE = new BlockList();
for (const [net, bits] of [
  ["0.0.0.0", 8],
  ["10.0.0.0", 8],
  ["100.64.0.0", 10],
  ["127.0.0.0", 8],
  ["169.254.0.0", 16],
  ["172.16.0.0", 12],
  ["192.0.0.0", 24],
  ["192.168.0.0", 16],
  ["198.18.0.0", 15],
  ["224.0.0.0", 3],
] as const)
  PRIVATE.addSubnet(net, bits, "ipv4");
for (const [net, bits] of [
  ["::", 127],
  ["64:ff9b::", 96],
  ["fc00::", 7],
  ["fe80::", 10],
  ["ff00::", 8],
] as const)
  PRIVATE.addSubnet(net, bits, "ipv6");

const MAPPED = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i;

/** Whether an IP address is in a blocked range. Fails closed: a string that is not an IP address counts as private. */
export function isPrivateAddress(address: string): boolean {
  const mapped = MAPPED.exec(address)?.[1];
  if (mapped !== undefined) return isPrivateAddress(mapped);
  const family = isIP(address);
  return family === 0 || PRIVATE.check(address, family === 6 ? "ipv6" : "ipv4") || /^::ffff:/i.test(address);
}

const bare = (hostname: string): string => hostname.replace(/^\[|\]$/g, "");

/** Whether a host is, or resolves to, a private address. */
async function isPrivateHost(hostname: string): Promise<boolean> {
  const host = bare(hostname);
  if (isIP(host) !== 0) return isPrivateAddress(host);
  const found = await new Promise<LookupAddress[]>((resolve, reject) => {
    lookup(host, { all: true }, (error, addresses) => (error ? reject(error) : resolve(addresses)));
  });
  return found.some(({ address }) => isPrivateAddress(address));
}

/** Single labels, and top-level domains that are reserved or customary for internal use. */
const INTERNAL_NAME =
  /^[^.]*$|\.(internal|intranet|local|localdomain|localhost|lan|corp|home|private|svc|consul|arpa)$/;
/** Where a firewall drops DNS queries, a lookup fails only after a long time. */
const LOOKUP_MS = 3_000;

/** For a URL behind a proxy, whose name this machine may be unable to resolve. Undefined if nothing is known. */
async function isPrivateBehindProxy(url: URL): Promise<boolean | undefined> {
  const resolved = await Promise.race([
    isPrivateHost(url.hostname).catch(() => undefined),
    sleep(LOOKUP_MS, undefined, { ref: false }),
  ]);
  return resolved ?? (INTERNAL_NAME.test(hostOf(url)) ? true : undefined);
}

/** Whether a source is private, and so may redirect to private addresses. False if that cannot be determined. */
export const isPrivateSource = async (url: URL): Promise<boolean> =>
  isProxied(url) ? (await isPrivateBehindProxy(url)) === true : await isPrivateHost(url.hostname);

/**
 * Why a public source may not redirect to this URL through the proxy. A name that only the proxy resolves needs HTTPS:
 * a private service has no certificate for a name that someone else points at it.
 */
export async function proxiedRedirectProblem(from: URL, to: URL): Promise<string | undefined> {
  const isPrivate = await isPrivateBehindProxy(to);
  if (isPrivate === true) return "its address is private";
  if (isPrivate === undefined && to.protocol !== "https:" && to.origin !== from.origin)
    return "it does not use HTTPS, and only the proxy can resolve its name";
  return undefined;
}

type Callback = (error: Error | null, address: string | LookupAddress[], family?: number) => void;

/** For `net.connect`: resolves as usual and refuses a private answer, so that a name cannot change between check and use. */
export function publicLookup(hostname: string, options: LookupOptions, callback: Callback): void {
  lookup(hostname, { ...options, all: true }, (error, addresses) => {
    if (error) return callback(error, []);
    const refused = addresses.find(({ address }) => isPrivateAddress(address));
    const first = addresses[0];
    if (refused !== undefined || first === undefined)
      return callback(failure("artifact_redirect_refused", { url: hostname, because: "its address is private" }), []);
    return options.all === true ? callback(null, addresses) : callback(null, first.address, first.family);
  });
}
