/**
 * Which teams' fleets a credential admits to. One without a fleet limit admits to shared fleets, and to the teams that
 * had its hosts when they got their fleets. So turning on teams moves no host, and a host cannot claim another team.
 */
import type { FleetAgent } from "../fleet/agent.ts";
import { isWithin } from "../fleet/fleet-patterns.ts";
import type { Fleet } from "../gitops/kinds.ts";
import { fleets, type Objects } from "../gitops/snapshot.ts";
import { SHARED, UNOWNED } from "./ownership.ts";

export type CredentialTeam = { credential: string; team: string };

/** The fleet's team, if the agent's credential has neither a fleet limit nor that team. */
export function missingTeam({ credentialFleets, credentialTeams }: FleetAgent, { team }: Fleet): string | undefined {
  if (credentialFleets || credentialTeams === undefined || team === SHARED || team === UNOWNED) return undefined;
  return team === undefined || credentialTeams.includes(team) ? undefined : team;
}

export const mayJoin = (agent: FleetAgent, fleet: Fleet): boolean =>
  isWithin(agent.credentialFleets ?? null, fleet.name) &&
  (agent.plannedFleet === fleet.name || missingTeam(agent, fleet) === undefined);

/** The teams that credentials gain, because their hosts are already in those teams' fleets. */
export function findGainedTeams(snapshot: Objects, agents: readonly FleetAgent[]): CredentialTeam[] {
  const byName = new Map(fleets(snapshot).map((fleet) => [fleet.name, fleet]));
  const gained = new Map<string, CredentialTeam>();
  for (const agent of agents) {
    const fleet = byName.get(agent.plannedFleet ?? "");
    const team = fleet && missingTeam(agent, fleet);
    if (team !== undefined) gained.set(`${team} ${agent.credential}`, { credential: agent.credential, team });
  }
  return [...gained.values()];
}
