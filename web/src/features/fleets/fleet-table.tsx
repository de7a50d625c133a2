/** What Git wants, what is offered, what runs: three values per fleet, and why one is held. */
import { Link } from "react-router";
import type { Fleet, Fleets } from "../../api/api-types.ts";
import { number, plural } from "../../format/counts.ts";
import { shortCommit } from "../overview/needs.ts";
import { DataTable, type Column } from "../../ui/data-table.tsx";
import { Badge } from "../../ui/status.tsx";
import { Since } from "../../ui/time.tsx";

export const perVersion = (rows: Fleet["runs"]): string =>
  rows.length === 0 ? "nothing" : rows.map(({ version, hosts }) => `${version} (${number(hosts)})`).join(", ");

export const wanted = ({ wants, choice }: Fleet): string => {
  if (wants === null) return "configuration only";
  const { chosen } = choice;
  return chosen === null ? wants.version : `${wants.version}, chosen by ${chosen.by}: ${chosen.reason}`;
};
export const offered = (it: Fleet): string =>
  `${perVersion(it.offered)}${it.configsOffered > 0 ? `, ${plural(it.configsOffered, "configuration")}` : ""}`;

const COLUMNS: readonly Column<Fleet>[] = [
  { title: "Fleet", cell: (it) => <Link to={`/fleets/${encodeURIComponent(it.name)}`}>{it.name}</Link> },
  { title: "Git wants", cell: wanted },
  { title: "Offered now", cell: offered },
  { title: "Runs", cell: (it) => perVersion(it.runs) },
  {
    title: "On it",
    cell: (it) => (it.wants === null ? "–" : `${number(it.onWanted)} of ${number(it.agents)}`),
    right: true,
  },
  { title: "Connected", cell: (it) => `${number(it.connected)} of ${number(it.agents)}`, right: true },
  { title: "Healthy", cell: (it) => number(it.healthy), right: true },
  { title: "Config pending", cell: (it) => number(it.configPending), right: true },
  { title: "Drift", cell: (it) => number(it.drift), right: true },
  {
    title: "Held",
    cell: ({ held }) =>
      held === null ? (
        "no"
      ) : (
        <>
          <Badge state="held" /> {held.sentence} <Since at={held.at} />
        </>
      ),
  },
  {
    title: "Source",
    cell: (it) =>
      it.source === null ? "not in Git any more" : `${it.source.file}:${it.source.line} at ${shortCommit(it.commit)}`,
  },
];

export const FleetTable = ({ fleets: { items, unassigned } }: { fleets: Fleets }) => (
  <>
    {items.length === 0 ? (
      <p className="none">No fleets yet. Fleets come from Git: add fleets/NAME.yaml and push.</p>
    ) : (
      <DataTable caption="Fleets" columns={COLUMNS} rows={items} keyOf={({ name }) => name} />
    )}
    {unassigned > 0 && (
      <p className="none" style={{ padding: "8px 16px" }}>
        <Link to="/agents?view=unassigned">{plural(unassigned, "collector")}</Link>{" "}
        {unassigned === 1 ? "belongs" : "belong"} to no fleet and{" "}
        {unassigned === 1 ? "keeps what it has" : "keep what they have"}.
      </p>
    )}
  </>
);
