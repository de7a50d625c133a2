/** Queries of the notices page and of the count in the navigation. */
import { infiniteQueryOptions, keepPreviousData, queryOptions } from "@tanstack/react-query";
import type { z } from "zod";
import type { noticePage } from "../../../../src/domain/api-schemas/notice.ts";
import { get } from "../../api/api.ts";

export type NoticePage = z.output<typeof noticePage>;
export type Notice = NoticePage["items"][number];

const COUNTED = 100;
/** The number of open notices: empty for none, and `100+` for more than a page. */
export const readNoticeCount = queryOptions({
  queryKey: ["notices", "count"],
  queryFn: async ({ signal }) => {
    const { items, next } = await get<NoticePage>(`/notices?limit=${COUNTED}`, signal);
    return items.length === 0 ? "" : `${items.length}${next === null ? "" : "+"}`;
  },
});

export const readNotices = (state: string, kind: string) =>
  infiniteQueryOptions({
    queryKey: ["notices", "list", state, kind],
    placeholderData: keepPreviousData,
    initialPageParam: "",
    queryFn: ({ pageParam, signal }) => {
      const query = new URLSearchParams({ state, limit: "50" });
      if (kind !== "") query.set("kind", kind);
      if (pageParam !== "") query.set("cursor", pageParam);
      return get<NoticePage>(`/notices?${query}`, signal);
    },
    getNextPageParam: (last) => last.next,
  });
