/** The variables and files that a host's configuration needs, and whether the host has them. */
import { useQuery } from "@tanstack/react-query";
import type { HostReferences as References } from "../../../../src/domain/api-schemas/diagnostics.ts";
import { get } from "../../api/api.ts";
import { Card } from "../../ui/card.tsx";
import { DataTable, type Column } from "../../ui/data-table.tsx";
import { Read } from "../../ui/read.tsx";
import { Badge } from "../../ui/status.tsx";
import type { BadgeProps } from "./host-text.ts";
import { agentApiPath } from "./reads-hosts.ts";

type Reference = References["items"][number];

const BADGES: Record<Reference["state"], BadgeProps> = {
  resolved: { state: "ok", label: "Resolved" },
  missing: { state: "failed", label: "Missing" },
  empty: { state: "failed", label: "Empty" },
  unreadable: { state: "failed", label: "Not readable" },
  needs_reload: { state: "warning", label: "Needs reload" },
  unknown: { state: "none", label: "Not reported" },
};
const COLUMNS: readonly Column<Reference>[] = [
  { title: "Reference", cell: ({ reference }) => <code className="break">{reference}</code> },
  { title: "State", cell: ({ state }) => <Badge {...BADGES[state]} /> },
  { title: "Configuration", cell: ({ applied }) => (applied ? "Applied" : "Desired") },
];
/** This query polls, because no event announces the updater's reports. */
const REFRESH_MS = 15_000;

export function HostReferences({ uid }: { uid: string }) {
  const query = useQuery({
    queryKey: ["agents", "references", uid],
    queryFn: ({ signal }) => get<References>(`${agentApiPath(uid)}/references`, signal),
    refetchInterval: ({ state }) => state.data?.items.length !== 0 && REFRESH_MS,
  });
  if (query.error === null && (query.data?.items.length ?? 0) === 0) return null;
  return (
    <Card id="variables" title="Variables and files">
      <Read query={query} what="variables">
        {({ items }) => (
          <DataTable caption="Variables and files" columns={COLUMNS} rows={items} keyOf={(it) => it.reference} />
        )}
      </Read>
    </Card>
  );
}
