/** Queries of the audit page. No event announces new entries, so the list is refetched on each visit. */
import { infiniteQueryOptions, keepPreviousData, queryOptions } from "@tanstack/react-query";
import type { z } from "zod";
import type { auditPage, auditVerdict } from "../../../../src/domain/access/audit.ts";
import { get } from "../../api/api.ts";

type AuditPage = z.output<typeof auditPage>;
export type AuditRow = AuditPage["items"][number];
export type AuditVerdict = z.output<typeof auditVerdict>;

/** `filter` is a query string for the API. */
export const readAudit = (filter: string) =>
  infiniteQueryOptions({
    queryKey: ["audit", "list", filter],
    staleTime: 0,
    placeholderData: keepPreviousData,
    initialPageParam: "",
    queryFn: ({ pageParam, signal }) => {
      const query = new URLSearchParams(filter);
      query.set("limit", "50");
      if (pageParam !== "") query.set("cursor", pageParam);
      return get<AuditPage>(`/audit?${query}`, signal);
    },
    getNextPageParam: (last) => last.next,
  });

/** The server recomputes every hash, so this runs once, and again only on request. */
export const readChain = queryOptions({
  queryKey: ["audit-chain"],
  queryFn: ({ signal }) => get<AuditVerdict>("/audit/verify", signal),
});
