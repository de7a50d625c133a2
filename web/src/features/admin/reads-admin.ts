/**
 * What the pages of audit, tokens and the system read. No event tells of tokens, sessions and audit rows: they are read at each
 * visit, and when a person asks for it. The answer to a token's creation is no read, and is never kept here.
 */
import { infiniteQueryOptions, keepPreviousData, queryOptions } from "@tanstack/react-query";
import type { z } from "zod";
import type { auditPage, auditVerdict } from "../../../../src/domain/rest/auth/audit.ts";
import type { sessions } from "../../../../src/domain/rest/auth/session.ts";
import type * as token from "../../../../src/domain/rest/auth/token.ts";
import { get, getReadiness } from "../../api/api.ts";

type AuditPage = z.output<typeof auditPage>;
export type AuditRow = AuditPage["items"][number];
export type AuditVerdict = z.output<typeof auditVerdict>;
export type ApiToken = z.output<typeof token.apiTokens>["items"][number];
export type EnrollmentToken = z.output<typeof token.enrollmentTokens>["items"][number];
export type DeniedCertificate = z.output<typeof token.deniedCertificates>["items"][number];
export type EnrolmentSnippet = z.output<typeof token.enrolmentSnippet>;
export type Session = z.output<typeof sessions>["items"][number];

/** Old as soon as it is there: what nobody tells of is read again by whoever comes back. */
const staleTime = 0;

/** `filter`: a query of the API, whose cursor is where the list begins. */
export const readAudit = (filter: string) =>
  infiniteQueryOptions({
    queryKey: ["audit", "list", filter],
    staleTime,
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
/** Computes the whole chain anew: once, and when somebody asks for it. */
export const readChain = queryOptions({
  queryKey: ["audit-chain"],
  queryFn: ({ signal }) => get<AuditVerdict>("/audit/verify", signal),
});

export const readApiTokens = queryOptions({
  queryKey: ["tokens", "api"],
  staleTime,
  queryFn: async ({ signal }) => (await get<{ items: ApiToken[] }>("/tokens/api", signal)).items,
});
export const readEnrollmentTokens = queryOptions({
  queryKey: ["tokens", "enrollment"],
  staleTime,
  queryFn: async ({ signal }) => (await get<{ items: EnrollmentToken[] }>("/tokens/enrollment", signal)).items,
});
export const readCertificates = queryOptions({
  queryKey: ["tokens", "certificates"],
  staleTime,
  queryFn: async ({ signal }) => (await get<{ items: DeniedCertificate[] }>("/tokens/certificates", signal)).items,
});
export const readSessions = queryOptions({
  queryKey: ["sessions"],
  staleTime,
  queryFn: async ({ signal }) => (await get<{ items: Session[] }>("/sessions", signal)).items,
});
export const readSnippet = (transport: string) =>
  queryOptions({
    queryKey: ["snippet", transport],
    placeholderData: keepPreviousData,
    queryFn: ({ signal }) =>
      get<EnrolmentSnippet>(`/tokens/enrollment/snippet?${new URLSearchParams({ transport })}`, signal),
  });

/** Below `system`, so that it is read again as often. */
export const readReadiness = queryOptions({
  queryKey: ["system", "ready"],
  queryFn: ({ signal }) => getReadiness(signal),
});
