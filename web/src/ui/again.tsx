/** Beside what no event tells of: of when it is, and a button that reads it again. */
import type { UseQueryResult } from "@tanstack/react-query";
import { AsOf } from "./read.tsx";

type Query = Pick<UseQueryResult, "data" | "dataUpdatedAt" | "isFetching" | "refetch">;

export const Again = ({ query, verb = "Read again" }: { query: Query; verb?: string }) => (
  <span>
    <AsOf query={query} always />{" "}
    <button
      type="button"
      className="quiet"
      aria-disabled={query.isFetching}
      onClick={() => {
        if (!query.isFetching) void query.refetch();
      }}
    >
      {verb}
    </button>
  </span>
);
