/** Queries of the Git pages. A `gitops` event refetches all of them, except a plan preview. */
import { infiniteQueryOptions, keepPreviousData, queryOptions } from "@tanstack/react-query";
import type { z } from "zod";
import type { appliedCommits, gitopsIssues } from "../../../../src/domain/api-schemas/gitops.ts";
import type { gitObjectDetail, gitObjects } from "../../../../src/domain/api-schemas/gitops-objects.ts";
import type { PlanPreview } from "../../../../src/domain/api-schemas/plan.ts";
import { get, newIdempotencyKey, sendChange } from "../../api/api.ts";

export type AppliedCommit = z.output<typeof appliedCommits>["items"][number];
export type IssuePage = z.output<typeof gitopsIssues>;
export type ShownIssue = IssuePage["items"][number];
export type GitObjects = z.output<typeof gitObjects>;
export type GitObject = z.output<typeof gitObjectDetail>;
export type Plan = PlanPreview;

const PAGE_SIZE = 100;
const pageOf = (filter: Record<string, string>, cursor: string): URLSearchParams => {
  const given = Object.entries({ ...filter, cursor }).filter(([, value]) => value !== "");
  return new URLSearchParams([...given, ["limit", String(PAGE_SIZE)]]);
};

type IssueFilter = { severity: string; code: string; file: string };
export const readIssues = (filter: IssueFilter) =>
  infiniteQueryOptions({
    queryKey: ["gitops", "issues", filter.severity, filter.code, filter.file],
    placeholderData: keepPreviousData,
    initialPageParam: "",
    queryFn: ({ pageParam, signal }) => get<IssuePage>(`/gitops/issues?${pageOf(filter, pageParam)}`, signal),
    getNextPageParam: (last) => last.next,
  });

/** Applied commits, newest first. */
export const readCommits = infiniteQueryOptions({
  queryKey: ["gitops", "commits"],
  initialPageParam: "",
  queryFn: ({ pageParam, signal }) =>
    get<z.output<typeof appliedCommits>>(`/gitops/commits?${pageOf({}, pageParam)}`, signal),
  getNextPageParam: (last) => last.next,
});

export const readObjects = (kind: string, name: string) =>
  infiniteQueryOptions({
    queryKey: ["gitops", "objects", kind, name],
    placeholderData: keepPreviousData,
    initialPageParam: "",
    queryFn: ({ pageParam, signal }) => get<GitObjects>(`/gitops/objects?${pageOf({ kind, name }, pageParam)}`, signal),
    getNextPageParam: (last) => last.next,
  });
export const readObject = (kind: string, name: string) =>
  queryOptions({
    queryKey: ["gitops", "object", kind, name],
    queryFn: ({ signal }) =>
      get<GitObject>(`/gitops/objects/${encodeURIComponent(kind)}/${encodeURIComponent(name)}`, signal),
  });

/**
 * `""` is the head of the branch, and null disables the query. The server fetches and plans for each request, so events
 * do not refetch it.
 */
export const readPlan = (revision: string | null) =>
  queryOptions({
    queryKey: ["plan", revision],
    enabled: revision !== null,
    queryFn: () =>
      sendChange<Plan>("POST", "/gitops/preview", revision === "" ? {} : { revision }, newIdempotencyKey()),
  });
