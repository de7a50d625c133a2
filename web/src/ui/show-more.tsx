/** The next page of a list that is read page by page. */
import type { UseInfiniteQueryResult } from "@tanstack/react-query";

type Props = {
  query: Pick<UseInfiniteQueryResult, "hasNextPage" | "isFetchingNextPage" | "fetchNextPage">;
  word?: string;
};

export const ShowMore = ({ query, word = "Show more" }: Props) =>
  query.hasNextPage && (
    <button type="button" aria-disabled={query.isFetchingNextPage} onClick={() => void query.fetchNextPage()}>
      {query.isFetchingNextPage ? "Loading…" : word}
    </button>
  );
