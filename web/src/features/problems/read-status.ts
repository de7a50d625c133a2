/** The server's list of problems. */
import { queryOptions, useQuery } from "@tanstack/react-query";
import { get } from "../../api/api.ts";
import type { OpenProblem, Rollout, Status } from "../../api/api-types.ts";

export type Scope = { fleet?: string; agent?: string };

/** Refetched on the overview's events. It is also polled, because flow reports cause no event. */
export const readStatus = (scope: Scope = {}) =>
  queryOptions({
    queryKey: ["overview", "status", scope],
    staleTime: 5_000,
    refetchInterval: 10_000,
    refetchOnWindowFocus: true,
    queryFn: ({ signal }) => get<Status>(`/status?${new URLSearchParams(scope)}`, signal),
  });

/** For the parts of a page that must not repeat or contradict a problem. Empty until the list has loaded. */
export const useProblems = (scope?: Scope): OpenProblem[] => useQuery(readStatus(scope)).data?.problems ?? [];

export const useWorstProblem = (fleet: string): OpenProblem | undefined =>
  useProblems().find(({ fleets }) => fleets.includes(fleet));

/**
 * Adds the problems of a moving rollout, which its own response leaves out. If its change runs on hosts, it also adds
 * the fleet's other losses of data, so that nobody continues it unawares.
 */
export function useWithFleetProblems(rollout: Rollout): Rollout {
  const { fleet, n, delivery, problems = [] } = rollout;
  const applies = (it: OpenProblem): boolean =>
    it.rollout === null
      ? it.severity === "critical" && delivery !== undefined
      : it.rollout.n === n && problems.length === 0 && it.severity !== "waiting";
  const others = useProblems({ fleet }).filter((it) => applies(it) && !problems.some(({ id }) => id === it.id));
  return others.length === 0 ? rollout : { ...rollout, problems: [...others, ...problems] };
}
