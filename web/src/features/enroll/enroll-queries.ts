/** Queries for enrolling a host. No key or response here contains a token. */
import { queryOptions } from "@tanstack/react-query";
import type { z } from "zod";
import type * as token from "../../../../src/domain/access/token.ts";
import type { gitObjectDetail } from "../../../../src/domain/api-schemas/gitops-objects.ts";
import type { distributionList } from "../../../../src/domain/api-schemas/release.ts";
import type { AgentPage } from "../../api/api-types.ts";
import { get, newIdempotencyKey, sendChange } from "../../api/api.ts";
import { queries } from "../../api/live.ts";
import { DEFAULT_DISTRIBUTION } from "./enroll-text.ts";

export type Snippet = z.output<typeof token.enrolmentSnippet>;
export type CreatedToken = z.output<typeof token.createdEnrollmentToken>;
export type Selector = { matchLabels?: Record<string, string>; matchExpressions?: unknown[] };

export const readSnippet = (distribution: string, transport = "websocket") =>
  queryOptions({
    queryKey: ["snippet", distribution, transport],
    queryFn: ({ signal }) =>
      get<Snippet>(`/tokens/enrollment/snippet?${new URLSearchParams({ distribution, transport })}`, signal),
  });

export const readDistributionNames = queryOptions({
  queryKey: ["distribution-names"],
  queryFn: async ({ signal }) => {
    const { items } = await get<z.output<typeof distributionList>>("/distributions", signal);
    return [...new Set([DEFAULT_DISTRIBUTION, ...items.map(({ name }) => name)])];
  },
});

export const readSelector = (fleet: string) =>
  queryOptions({
    queryKey: ["gitops", "selector", fleet],
    enabled: fleet !== "",
    queryFn: async ({ signal }): Promise<Selector> => {
      const path = `/gitops/objects/Fleet/${encodeURIComponent(fleet)}`;
      const { spec } = await get<z.output<typeof gitObjectDetail>>(path, signal);
      return spec["selector"] ?? {};
    },
  });

const LISTED_HOSTS = 10;
export const readHostsOfToken = (enrollmentTokenId: string, isWatchOnly: boolean) =>
  queryOptions({
    queryKey: ["agents", "of-token", enrollmentTokenId],
    queryFn: ({ signal }) => {
      const filter = isWatchOnly ? { kind: "watched" } : { view: "hosts" };
      const query = new URLSearchParams({ ...filter, enrollmentTokenId, limit: String(LISTED_HOSTS) });
      return get<AgentPage>(`/agents?${query}`, signal);
    },
  });

/** Asks the server first, because revoking would cut off a host that has just connected. */
export async function revokeIfUnused(enrollmentTokenId: string): Promise<void> {
  const { matching } = await get<AgentPage>(`/agents?${new URLSearchParams({ enrollmentTokenId })}`);
  if (matching > 0) return;
  await sendChange("DELETE", `/tokens/enrollment/${enrollmentTokenId}`, undefined, newIdempotencyKey());
  void queries.invalidateQueries({ queryKey: ["tokens"] });
}
