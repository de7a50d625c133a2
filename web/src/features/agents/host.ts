/** A host is a collector and its linked updater. Either can be missing. Pure. */
import type { Agent, AgentDetail } from "../../api/api-types.ts";

export type RelatedAgent = NonNullable<AgentDetail["related"]>[number];
export type Host = {
  /** The agent whose state is the host's state: the collector, or the updater until a collector runs. */
  main: AgentDetail;
  /** Also a watched collector or an agent of unknown kind, which takes the collector's place on the page. */
  collector: AgentDetail | undefined;
  updater: AgentDetail | undefined;
  /** Agents that share the host name or claim the collector, but are not part of this host. */
  others: RelatedAgent[];
};

/** Only a link that the server has verified joins two agents. */
export const partnerOf = ({ link }: Pick<Agent, "link">): string | null => (link.state === "linked" ? link.uid : null);

export function hostOf(agent: AgentDetail, partner: AgentDetail | undefined): Host {
  const [collector, updater] = agent.kind === "updater" ? [partner, agent] : [agent, partner];
  const isInstalling = updater?.firstInstall != null && collector?.connected !== true;
  const main = (isInstalling ? updater : collector) ?? agent;
  const others = ((collector ?? agent).related ?? []).filter(({ uid }) => uid !== updater?.uid);
  return { main, collector, updater, others };
}
