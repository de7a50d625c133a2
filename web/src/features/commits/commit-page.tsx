/** One commit, and its rollout progress in each fleet. */
import { useQuery } from "@tanstack/react-query";
import { Link, useParams } from "react-router";
import type { CommitFleet, CommitStatus } from "../../../../src/domain/api-schemas/commit.ts";
import { get } from "../../api/api.ts";
import { NotFound } from "../../app/error-pages.tsx";
import { number, plural } from "../../format/counts.ts";
import { Card } from "../../ui/card.tsx";
import { Copy } from "../../ui/copy.tsx";
import { DataTable, type Column } from "../../ui/data-table.tsx";
import { Fact, Facts } from "../../ui/facts.tsx";
import { PageHead } from "../../ui/page-head.tsx";
import { AsOf, Read } from "../../ui/read.tsx";
import { Badge } from "../../ui/status.tsx";
import { fleetPath } from "../fleets/fleet-links.ts";
import { RolloutLink } from "../fleets/rollout-link.tsx";
import { Commit } from "../git/commit.tsx";
import { CommitActions } from "./commit-actions.tsx";
import { CommitStatusLink } from "./commit-link.tsx";

const BADGES: Record<CommitStatus["state"], { state: string; label: string }> = {
  unknown: { state: "unknown", label: "Unknown" },
  pending: { state: "pending", label: "Pending" },
  rolling_out: { state: "running", label: "Rolling out" },
  paused: { state: "paused", label: "Paused" },
  rolled_out: { state: "succeeded", label: "Rolled out" },
  no_change: { state: "ok", label: "No change" },
  incomplete: { state: "warning", label: "Incomplete" },
  invalid: { state: "error", label: "Invalid" },
  stopped: { state: "held", label: "Stopped" },
  reverted: { state: "rolled_back", label: "Reverted" },
  superseded: { state: "superseded", label: "Superseded" },
};

function Rollout({ name }: { name: string }) {
  const [fleet = "", n] = name.split("/");
  return <RolloutLink fleet={fleet} n={Number(n)} />;
}

const COLUMNS: readonly Column<CommitFleet>[] = [
  { title: "Fleet", cell: ({ fleet }) => <Link to={fleetPath(fleet)}>{fleet}</Link> },
  { title: "State", cell: ({ state }) => <Badge {...BADGES[state]} /> },
  { title: "Rollout", cell: ({ rollout }) => rollout !== null && <Rollout name={rollout} /> },
  { title: "Hosts updated", cell: ({ hosts }) => `${number(hosts.updated)} of ${number(hosts.total)}`, right: true },
  { title: "Details", cell: ({ message }) => <span className="break">{message}</span> },
];

export function CommitPage() {
  const { commit = "" } = useParams();
  const isId = /^[0-9a-f]{7,64}$/i.test(commit);
  const query = useQuery({
    queryKey: ["commit", commit],
    queryFn: ({ signal }) => get<CommitStatus>(`/commits/${commit}`, signal),
    // Poll, because no single event covers the sync, the planner and the hosts.
    refetchInterval: 5_000,
    enabled: isId,
  });
  if (!isId) return <NotFound />;
  return (
    <>
      <PageHead
        crumbs={[{ to: "/rollouts", name: "Rollouts" }]}
        name={`Commit ${commit.slice(0, 7)}`}
        actions={query.data && <CommitActions status={query.data} />}
      >
        {query.data && <Badge {...BADGES[query.data.state]} />}
        <AsOf query={query} />
      </PageHead>
      <Read query={query} what="commit">
        {(status) => <Details status={status} />}
      </Read>
    </>
  );
}

const Details = ({
  status: { commit, subject, author, message, appliedAs, fleets, hiddenFleets },
}: {
  status: CommitStatus;
}) => (
  <>
    <Card title="Summary">
      <Facts>
        <Fact term="Status">
          <span className="break">{message}</span>
        </Fact>
        <Fact term="Commit">
          <Commit commit={commit} subject={subject} author={author} /> <Copy what="commit" text={commit} compact />
        </Fact>
        {appliedAs !== null && appliedAs !== commit && (
          <Fact term="Applied with">
            <Commit commit={appliedAs} /> · <CommitStatusLink commit={appliedAs}>Status</CommitStatusLink>
          </Fact>
        )}
        {hiddenFleets > 0 && <Fact term="Not shown">{plural(hiddenFleets, "fleet")} that you may not see</Fact>}
      </Facts>
    </Card>
    {fleets.length > 0 && (
      <Card title="Fleets" flush>
        <DataTable
          caption="Fleets that the commit changes"
          columns={COLUMNS}
          rows={fleets}
          keyOf={({ fleet }) => fleet}
        />
      </Card>
    )}
  </>
);
