/** Queries of the tokens page. No event announces these changes, so each visit reloads them. A new secret is never cached. */
import { queryOptions } from "@tanstack/react-query";
import type { z } from "zod";
import type { sessions } from "../../../../src/domain/access/session.ts";
import type * as token from "../../../../src/domain/access/token.ts";
import { get } from "../../api/api.ts";

export type ApiToken = z.output<typeof token.apiTokens>["items"][number];
export type EnrollmentToken = z.output<typeof token.enrollmentTokens>["items"][number];
export type DeniedCertificate = z.output<typeof token.deniedCertificates>["items"][number];
export type CertificateLimit = z.output<typeof token.certificateLimits>["items"][number];
export type Session = z.output<typeof sessions>["items"][number];

const staleTime = 0;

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
export const readCertificateLimits = queryOptions({
  queryKey: ["tokens", "certificate-limits"],
  staleTime,
  queryFn: async ({ signal }) => (await get<{ items: CertificateLimit[] }>("/tokens/certificate-limits", signal)).items,
});
export const readSessions = queryOptions({
  queryKey: ["sessions"],
  staleTime,
  queryFn: async ({ signal }) => (await get<{ items: Session[] }>("/sessions", signal)).items,
});
