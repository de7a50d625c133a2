/** Queries of the rollout pages. */
import { infiniteQueryOptions, keepPreviousData, queryOptions } from "@tanstack/react-query";
import type { z } from "zod";
import type { rollbackPreview } from "../../../../src/domain/api-schemas/rollback.ts";
import type { nextWave } from "../../../../src/domain/api-schemas/rollout-pages.ts";
import { get, rolloutPath } from "../../api/api.ts";
import type { RolloutLog, RolloutPage, RolloutState } from "../../api/api-types.ts";

export type NextWave = z.output<typeof nextWave>;

/** Never served from the cache, because no rollout event announces that a host went offline. */
export const readNextWave = (fleet: string, n: number) =>
  queryOptions({
    queryKey: ["rollout", fleet, n, "next-wave"],
    queryFn: ({ signal }) => get<NextWave>(`${rolloutPath(fleet, n)}/next-wave`, signal),
    gcTime: 0,
  });

export type Preview = z.output<typeof rollbackPreview>;

/**
 * Fetched each time a dialog opens. Events do not refresh it, because the server reads every host for it, and it must
 * not change while the user confirms it.
 */
export const readRollbackPreview = (path: string) =>
  queryOptions({
    queryKey: ["rollback-preview", path],
    queryFn: ({ signal }) => get<Preview>(path, signal),
    gcTime: 0,
  });

export type ListFilter = { fleet: string; states: readonly RolloutState[]; kind: "change" | "catch_up" | "" };

/** Newest first. The server filters, so that a match on a later page is not missed. */
export const readRolloutList = ({ fleet, states, kind }: ListFilter) =>
  infiniteQueryOptions({
    queryKey: ["rollouts", "filtered", fleet, states.join(), kind],
    placeholderData: keepPreviousData,
    initialPageParam: "",
    queryFn: ({ pageParam, signal }) => {
      const params = Object.entries({ limit: "50", fleet, state: states.join(), kind, cursor: pageParam });
      return get<RolloutPage>(`/rollouts?${new URLSearchParams(params.filter(([, value]) => value !== ""))}`, signal);
    },
    getNextPageParam: (last) => last.next,
  });

/** Newest first. */
export const readLog = (fleet: string, n: number, withHosts: boolean) =>
  infiniteQueryOptions({
    queryKey: ["log", fleet, n, withHosts ? "hosts" : ""],
    placeholderData: keepPreviousData,
    initialPageParam: "",
    queryFn: ({ pageParam, signal }) => {
      const query = new URLSearchParams({ limit: "100" });
      if (withHosts) query.set("kinds", "state,hold,wave,control,host");
      if (pageParam !== "") query.set("cursor", pageParam);
      return get<RolloutLog>(`${rolloutPath(fleet, n)}/log?${query}`, signal);
    },
    getNextPageParam: (last) => last.next,
  });
