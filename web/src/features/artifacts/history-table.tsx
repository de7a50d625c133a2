/** Replication events, newest first: of one archive, one depot, or all. */
import { useInfiniteQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { ReplicationHistory } from "../../api/api-types.ts";
import { DataTable, type Column } from "../../ui/data-table.tsx";
import { Empty } from "../../ui/empty.tsx";
import { Read } from "../../ui/read.tsx";
import { ShowMore } from "../../ui/show-more.tsx";
import { Badge } from "../../ui/status.tsx";
import { Since } from "../../ui/time.tsx";
import { eventDetail, EVENTS } from "./depot-text.ts";
import { depotPath } from "./paths.ts";
import { readHistory } from "./reads-artifacts.ts";

type Entry = ReplicationHistory["items"][number];

/** Falls back to the digest if no release refers to the archive any more. */
export const ArchiveName = ({ artifacts, sha256 }: { artifacts: readonly string[]; sha256: string }) =>
  artifacts.length > 0 ? (
    <span className="break">{artifacts.join(", ")}</span>
  ) : (
    <span className="mono">{sha256.slice(0, 12)}</span>
  );

const COLUMNS: readonly Column<Entry>[] = [
  { title: "Time", cell: ({ at }) => <Since at={at} seconds /> },
  { title: "Event", cell: ({ kind }) => <Badge {...EVENTS[kind]} /> },
  { title: "Depot", cell: ({ node }) => node && <Link to={depotPath(node)}>{node}</Link> },
  {
    title: "Archive",
    cell: ({ artifacts, sha256 }) => sha256 && <ArchiveName artifacts={artifacts} sha256={sha256} />,
  },
  { title: "Details", cell: (entry) => <span className="break">{eventDetail(entry) || "–"}</span> },
];

export function HistoryTable({ of = {} }: { of?: { node?: string; sha256?: string } }) {
  const query = useInfiniteQuery(readHistory(of));
  const implied = [of.node && "Depot", of.sha256 && "Archive"];
  const columns = COLUMNS.filter(({ title }) => !implied.includes(title));
  return (
    <Read query={query} what="history">
      {({ pages }) => {
        const rows = pages.flatMap(({ items }) => items);
        return rows.length === 0 ? (
          <Empty title="No events yet" />
        ) : (
          <>
            <DataTable caption="History" columns={columns} rows={rows} keyOf={({ id }) => id} />
            {query.hasNextPage && (
              <p>
                <ShowMore query={query} label="Show older" />
              </p>
            )}
          </>
        );
      }}
    </Read>
  );
}
