/** Queries of the host list and the host page. Keys that start with `agents` are reloaded by events. */
import { infiniteQueryOptions, keepPreviousData, queryOptions } from "@tanstack/react-query";
import type { z } from "zod";
import type { agentConfig, commandAnswer } from "../../../../src/domain/api-schemas/agent-config.ts";
import type { agentAttempts, explanation } from "../../../../src/domain/api-schemas/agent.ts";
import type { agentFlow } from "../../../../src/domain/api-schemas/data-flow.ts";
import { get, Problem } from "../../api/api.ts";
import type { AgentPage, AgentDetail } from "../../api/api-types.ts";
import { hostOf, partnerOf, type Host } from "./host.ts";

export type AgentAttempts = z.output<typeof agentAttempts>;
export type AgentConfig = z.output<typeof agentConfig>;
export type AgentFlow = z.output<typeof agentFlow>;
export type CommandAnswer = z.output<typeof commandAnswer>;
export type Explanation = z.output<typeof explanation>;

export const agentApiPath = (uid: string): string => `/agents/${encodeURIComponent(uid)}`;

const PAGE_SIZE = 500;
/** `filter`: query parameters of the API. */
export const readHostList = (filter: string) =>
  infiniteQueryOptions({
    queryKey: ["agents", "list", filter],
    placeholderData: keepPreviousData,
    initialPageParam: "",
    queryFn: ({ pageParam, signal }) => {
      const query = new URLSearchParams(filter);
      query.set("limit", String(PAGE_SIZE));
      if (pageParam !== "") query.set("cursor", pageParam);
      return get<AgentPage>(`/agents?${query}`, signal);
    },
    getNextPageParam: (last) => last.next,
  });

/** Both agents of a host, from the UID of either. */
export const readHost = (uid: string) =>
  queryOptions({
    queryKey: ["agents", "host", uid],
    queryFn: async ({ signal }): Promise<Host> => {
      const opened = await get<AgentDetail>(agentApiPath(uid), signal);
      const partner = await readPartner(opened, signal);
      // The opened updater may have been replaced by another one.
      const isReplaced = opened.kind === "updater" && partner !== undefined && partnerOf(partner) !== opened.uid;
      return isReplaced ? hostOf(partner, await readPartner(partner, signal)) : hostOf(opened, partner);
    },
  });

/** Undefined if the agent is not linked, or its partner was deleted. */
async function readPartner(agent: AgentDetail, signal: AbortSignal): Promise<AgentDetail | undefined> {
  const uid = partnerOf(agent);
  if (uid === null) return undefined;
  try {
    return await get<AgentDetail>(agentApiPath(uid), signal);
  } catch (error) {
    if (error instanceof Problem && error.status === 404) return undefined;
    throw error;
  }
}

const readPart = <T>(part: string, uid: string) =>
  queryOptions({
    queryKey: ["agents", part, uid],
    queryFn: ({ signal }) => get<T>(`${agentApiPath(uid)}/${part}`, signal),
  });
export const readExplanation = (uid: string) => readPart<Explanation>("explain", uid);
export const readHostConfig = (uid: string) => readPart<AgentConfig>("config", uid);
export const readAttempts = (uid: string) => readPart<AgentAttempts>("attempts", uid);

const FLOW_REFRESH_MS = 30_000;
/** This query polls, because no event announces flow reports. */
export const readHostFlow = (uid: string) =>
  queryOptions({
    queryKey: ["host-flow", uid],
    queryFn: ({ signal }) => get<AgentFlow>(`${agentApiPath(uid)}/flow`, signal),
    staleTime: FLOW_REFRESH_MS,
    refetchInterval: FLOW_REFRESH_MS,
  });
