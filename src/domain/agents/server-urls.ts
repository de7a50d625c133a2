/** Which of the server's URLs each host uses. */
import { plural } from "../plural.ts";
import { visible } from "../text/unshown.ts";

/** `endpoint` is what an updater reports. Unlike `address`, which is a Host header, no proxy can have changed it. */
export type AgentAddress = { hostName: string; connected: boolean; address: string | null; endpoint: string | null };
/** `other` is an address that the configuration does not name. `unknown` has the hosts without a stored address. */
type Kind = "current" | "earlier" | "other" | "unknown";
export type UrlUse = { url: string; kind: Kind; hosts: string[]; offline: string[] };

/** A DNS name and a port. */
const MAX_ADDRESS = 260;
const NAMED_HOSTS = 5;

/** The normal form of a Host header, or null if it is invalid. */
export const addressIn = (header = ""): string | null =>
  header.length > MAX_ADDRESS ? null : (URL.parse(`https://${header}`)?.host ?? null);

/** One entry for each configured URL, then one for each other address. A host counts for each URL of its agents. */
export function usesOf(
  { publicUrl, earlierUrls = [] }: { publicUrl: string; earlierUrls?: readonly string[] | undefined },
  agents: readonly AgentAddress[],
): UrlUse[] {
  const configured = [publicUrl, ...earlierUrls].map((url) => new URL(url));
  const byUrl = Map.groupBy(agents, ({ endpoint, address }) => {
    const used = addressIn(URL.parse(endpoint ?? "")?.host) ?? address ?? "";
    // Some proxies leave out the port.
    const match = configured.find(({ host }) => host === used) ?? configured.find(({ hostname }) => hostname === used);
    return match?.origin ?? used;
  });
  const known = new Set(Array.from(byUrl).flatMap(([url, group]) => (url === "" ? [] : hostsOf(group))));
  const origins = configured.map(({ origin }) => origin);
  return Array.from(new Set([...origins, ...byUrl.keys()])).flatMap((url): UrlUse[] => {
    const group = (byUrl.get(url) ?? []).filter(({ hostName }) => url !== "" || !known.has(hostName));
    const online = new Set(hostsOf(group.filter(({ connected }) => connected)));
    const hosts = hostsOf(group);
    const use = { url, hosts, offline: hosts.filter((name) => !online.has(name)) };
    if (origins.includes(url)) return [{ ...use, kind: url === origins[0] ? "current" : "earlier" }];
    return hosts.length === 0 ? [] : [{ ...use, kind: url === "" ? "unknown" : "other" }];
  });
}

const hostsOf = (agents: readonly AgentAddress[]): string[] =>
  Array.from(new Set(agents.map(({ hostName }) => hostName))).toSorted();

export function describeUse({ url, kind, hosts }: UrlUse, most = NAMED_HOSTS): string {
  const title = {
    current: `current URL ${url}`,
    earlier: `earlier URL ${url}`,
    other: `address ${url}, which is not configured`,
    unknown: "unknown URL, until they reconnect",
  }[kind];
  const names = [...hosts.slice(0, most).map(visible), ...(hosts.length > most ? ["…"] : [])];
  return `${title}: ${plural(hosts.length, "host")}${names.length === 0 ? "" : ` (${names.join(", ")})`}`;
}
