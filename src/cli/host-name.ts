/** Finds the host that a user names. Replaced pods and machines reuse names. */
import { answered, everyPage, given, type Schemas } from "../client/client.ts";
import { plural } from "../domain/plural.ts";
import type { Context } from "./command.ts";
import { shortTime } from "./output/print.ts";
import { visible } from "./output/terminal.ts";
import { UsageError } from "./usage-error.ts";

type Agent = Schemas["Agent"];
/** `main` is the agent whose state is the host's state. */
type Host = { main: Agent; isConnected: boolean };

export const UID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

/**
 * Resolves a host name or UID. It may choose between hosts of the same name, so destructive commands use `onlyUidOf`.
 * Throws UsageError.
 */
export async function uidOf(context: Context, name: string): Promise<string> {
  return UID.test(name) ? name.toLowerCase() : currentAgent(context, name, await agentsNamed(context, name)).uid;
}

/** Resolves a host name or UID for a destructive command. Throws UsageError unless exactly one host has the name. */
export async function onlyUidOf(context: Context, name: string): Promise<string> {
  if (UID.test(name)) return name.toLowerCase();
  const hosts = hostsOf(await agentsNamed(context, name));
  if (hosts[0] === undefined || hosts.length > 1) throw notOne(name, hosts);
  return hosts[0].main.uid;
}

/** Chooses the one connected host, or else the one seen last, and reports the others on standard error. */
export function currentAgent(context: Context, name: string, agents: readonly Agent[]): Agent {
  // An updater whose claim on one of these collectors was rejected is explained through that collector.
  const hosts = hostsOf(agents).filter(
    ({ main: { kind, link, firstInstall } }) =>
      kind !== "updater" || firstInstall || !agents.some(({ uid }) => uid === link.uid),
  );
  const connected = hosts.filter(({ isConnected }) => isConnected);
  const collectors = connected.filter(({ main }) => main.kind === "collector");
  const [chosen, rival] = [collectors, connected].find(({ length }) => length > 0) ?? hosts.slice(0, 1);
  if (chosen === undefined || rival !== undefined) throw notOne(name, hosts);
  const older = hosts.filter((it) => it !== chosen && !it.isConnected);
  if (older.length > 0) {
    const which = chosen.isConnected ? "the connected host" : "the host that was seen last";
    context.io.err(
      visible(
        `note: using ${which}, ${chosen.main.uid}. ${name} also names ${plural(older.length, "older offline host")}: ${listed(older, 3)}`,
      ),
    );
  }
  return chosen.main;
}

async function agentsNamed(context: Context, host: string): Promise<Agent[]> {
  const api = await context.api();
  const rows = await everyPage(
    (cursor) => answered(api.GET("/api/v1/agents", { params: { query: { host, ...given({ cursor }), limit: 500 } } })),
    Infinity,
  );
  return rows.filter(({ hostName }) => hostName.toLowerCase() === host.toLowerCase());
}

/** Groups agents into hosts, most recently seen first. */
function hostsOf(agents: readonly Agent[]): Host[] {
  const recent = agents.toSorted((a, b) => Date.parse(b.lastSeenAt) - Date.parse(a.lastSeenAt));
  const groups = Map.groupBy(recent, ({ kind, link, uid }) =>
    kind === "updater" && link.state === "linked" ? link.uid : uid,
  );
  return [...groups.values()].flatMap((members) => {
    const collector = members.find(({ kind }) => kind !== "updater");
    // A first install that was undone leaves an offline collector behind. The updater knows what happened.
    const installer = collector?.connected === true ? undefined : members.find((it) => it.connected && it.firstInstall);
    const main = installer ?? collector ?? members[0];
    return main === undefined
      ? []
      : { main, isConnected: members.some((it) => it.connected || it.link.updaterConnected === true) };
  });
}

function listed(hosts: readonly Host[], max: number): string {
  const shown = hosts
    .slice(0, max)
    .map(
      ({ main, isConnected }) =>
        `${main.uid} (${isConnected ? "connected" : `last seen ${shortTime(main.lastSeenAt)}`})`,
    );
  return shown.join(", ") + (hosts.length > max ? ` and ${hosts.length - max} more` : "");
}

const notOne = (name: string, hosts: readonly Host[]): UsageError =>
  new UsageError(
    hosts.length === 0
      ? `no agent has the host name ${name}. To search, run: myrctl agents list --host ${name}`
      : `${name} matches ${hosts.length} hosts. Use one of these UIDs: ${listed(hosts, 20)}`,
  );
