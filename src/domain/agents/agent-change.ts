/** The payload of CHANNELS.agents: which hosts changed, so that a listener need not read all of them. */

/**
 * Each scope includes the ones before it.
 * - `step`: an updater reported an intermediate step of a running update.
 * - `progress`: an updater reported anything else about an update, such as its outcome.
 * - `status`: a connection, health, configuration status, drift or component list changed.
 * - `identity`: an agent is new, or its description (with its version), kind, link or credential changed.
 */
export const AGENT_SCOPES = ["step", "progress", "status", "identity"] as const;
export type AgentScope = (typeof AGENT_SCOPES)[number];

export const widerScope = <Scope extends AgentScope>(a: Scope, b: Scope): Scope =>
  AGENT_SCOPES.indexOf(a) > AGENT_SCOPES.indexOf(b) ? a : b;

/** `hosts`: collector UIDs, also for the reports of their updaters. An updater that names no collector is its own host. */
export type AgentChange = { scope: AgentScope; hosts: readonly string[] };

/** Whether the change affects an agent's status or identity, not just the progress of an update. */
export const isAboutStatus = ({ scope }: AgentChange): boolean => scope === "status" || scope === "identity";

/** PostgreSQL limits a notification to 8,000 bytes, and each UID takes 37. */
const HOSTS_PER_PAYLOAD = 200;

export function agentChangePayloads({ scope, hosts }: AgentChange): string[] {
  const payloads: string[] = [];
  for (let at = 0; at < hosts.length; at += HOSTS_PER_PAYLOAD)
    payloads.push([scope, ...hosts.slice(at, at + HOSTS_PER_PAYLOAD)].join(" "));
  return payloads;
}

/** Undefined means that anything may have changed: the sender named no hosts, or the listener reconnected. */
export function readAgentChange(payload: string | undefined): AgentChange | undefined {
  const [first, ...hosts] = payload?.split(" ") ?? [];
  const scope = AGENT_SCOPES.find((it) => it === first);
  return scope === undefined ? undefined : { scope, hosts };
}
