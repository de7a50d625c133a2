/** Checks a unit's IP filter. Behind one that blocks the server, a collector would look healthy and get no configuration. */
import { lookup } from "node:dns/promises";
import { BlockList, isIPv6 } from "node:net";
import type { Property } from "../../domain/adoption/collector-unit.ts";

const familyOf = (address: string): "ipv4" | "ipv6" => (isIPv6(address) ? "ipv6" : "ipv4");

/** `systemctl show` prints each entry as `ADDRESS/PREFIX`. */
function isListed(shown: string, address: string): boolean {
  const list = new BlockList();
  for (const [, network = "", prefix] of shown.matchAll(/([\da-f.:]+)\/(\d+)/g))
    if (familyOf(network) === familyOf(address)) list.addSubnet(network, Number(prefix), familyOf(network));
  return list.check(address, familyOf(address));
}

export async function addressFilterProblem(property: Property, server: string): Promise<string | undefined> {
  if (property("IPAddressDeny") === "") return undefined;
  const isBlocked = (address: string): boolean =>
    isListed(property("IPAddressDeny"), address) && !isListed(property("IPAddressAllow"), address);
  if (isBlocked("127.0.0.1"))
    return "its IPAddressDeny= keeps the collector from reaching the supervisor. Add IPAddressAllow=localhost";
  // A host behind a proxy may be unable to resolve the name.
  const found = await lookup(new URL(server).hostname.replaceAll(/[[\]]/g, ""), { all: true }).catch(() => []);
  const addresses = found.map(({ address }) => address);
  if (addresses.length === 0 || !addresses.every(isBlocked)) return undefined;
  return `its IPAddressDeny= keeps the supervisor from reaching the server. Add IPAddressAllow=${addresses.join(" ")}`;
}
