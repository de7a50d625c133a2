/**
 * Decides which of the collectors with one host name get its inventory entry: those of the machine that had the name
 * first. Only its credential identifies a machine, so collectors that share a token count as one.
 */
import type { FleetAgent } from "./agent.ts";

/** `namedMs` is 0 if an earlier release registered one of the agents. */
type Machine = { agents: FleetAgent[]; first: FleetAgent; namedMs: number };

/**
 * Maps each agent that does not get the entry to one that has it. `mayReplace` says whether a newcomer's credential
 * lets it take the place of a holder.
 */
export function findDenied(
  claimants: readonly FleetAgent[],
  mayReplace: (newcomer: FleetAgent, holder: FleetAgent) => boolean,
): Map<string, FleetAgent> {
  const denied = new Map<string, FleetAgent>();
  let holders: Machine[] = [];
  for (const machine of machinesOf(claimants)) {
    const { first, namedMs } = machine;
    const isReplaced = (it: FleetAgent): boolean =>
      it.live === false && (it.lastSeenAt?.getTime() ?? 0) <= namedMs && mayReplace(first, it);
    const [holder] = holders;
    if (holder === undefined || namedMs === 0 || holders.some((it) => isRotated(it.first, first)))
      holders.push(machine);
    else if (holders.every(({ agents }) => agents.every(isReplaced))) holders = [machine];
    else for (const { uid } of machine.agents) denied.set(uid, holder.first);
  }
  return denied;
}

const namedMsOf = ({ namedAt }: FleetAgent): number => namedAt?.getTime() ?? 0;

/** In the order in which they got the name. */
function machinesOf(claimants: readonly FleetAgent[]): Machine[] {
  const ordered = claimants.toSorted((a, b) => namedMsOf(a) - namedMsOf(b) || (a.uid < b.uid ? -1 : 1));
  return [...Map.groupBy(ordered, (it) => it.hostCredential ?? it.credential).values()].flatMap((agents) =>
    agents.slice(0, 1).map((first) => ({ agents, first, namedMs: namedMsOf(first) })),
  );
}

/** Whether both share a token, and one of them has switched to its successor. */
function isRotated(a: FleetAgent, b: FleetAgent): boolean {
  const succeeds = (next: FleetAgent, old: FleetAgent): boolean =>
    next.earlierTokens?.some(({ credential }) => credential === old.credential) === true;
  return !a.hostCredential && !b.hostCredential && (succeeds(a, b) || succeeds(b, a));
}
