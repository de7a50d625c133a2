/**
 * Finds hosts that came back under a new instance UID: an offline agent, and an online one with the same host name,
 * credential and service that was first seen afterwards. Work planned for the old UID is superseded. If the old UID
 * does come back, it is treated like any other host. The online agent may have a successor of the other's token.
 */
import type { TokenName } from "./agent.ts";

export type Presence = {
  uid: string;
  hostName: string;
  serviceName: string;
  credential: string;
  earlierTokens?: readonly TokenName[];
  live?: boolean;
  firstSeenAt: Date;
  lastSeenAt: Date;
};

/** Maps each replaced agent's UID to its successor's UID. */
export function findSuccessors(agents: readonly Presence[]): Map<string, string> {
  const offline = new Set(agents.flatMap(({ live, hostName }) => (live === false ? hostName.toLowerCase() : [])));
  const newest = new Map<string, Presence>();
  for (const agent of agents) {
    if (agent.live === false || agent.hostName === "" || !offline.has(agent.hostName.toLowerCase())) continue;
    for (const { credential } of [agent, ...(agent.earlierTokens ?? [])]) {
      const name = nameOf(agent, credential);
      const known = newest.get(name);
      if (known === undefined || agent.firstSeenAt > known.firstSeenAt) newest.set(name, agent);
    }
  }
  const successors = new Map<string, string>();
  for (const agent of agents) {
    if (agent.live !== false || agent.hostName === "") continue;
    const next = newest.get(nameOf(agent, agent.credential));
    if (next !== undefined && next.firstSeenAt > agent.lastSeenAt) successors.set(agent.uid, next.uid);
  }
  return successors;
}

const nameOf = ({ hostName, serviceName }: Presence, credential: string): string =>
  `${hostName.toLowerCase()}\n${serviceName}\n${credential}`;
