/** One depot: its status, disks, missing copies and history. */
import { useQuery } from "@tanstack/react-query";
import { useParams } from "react-router";
import type { Depot, DepotExplanation, DepotStatus } from "../../api/api-types.ts";
import { bytes } from "../../format/bytes.ts";
import { number, plural } from "../../format/counts.ts";
import { labelOf, upperFirst } from "../../format/labels.ts";
import { Actions } from "../../ui/actions.tsx";
import { Card, CardGrid } from "../../ui/card.tsx";
import { Copy } from "../../ui/copy.tsx";
import { DataTable, type Column } from "../../ui/data-table.tsx";
import { Empty } from "../../ui/empty.tsx";
import { Fact, Facts, StateBox } from "../../ui/facts.tsx";
import { PageHead } from "../../ui/page-head.tsx";
import { AsOf, Read } from "../../ui/read.tsx";
import { Badge } from "../../ui/status.tsx";
import { Since } from "../../ui/time.tsx";
import { depotActions } from "./depot-actions.tsx";
import { depotStatus } from "./depot-text.ts";
import { ArchiveName, HistoryTable } from "./history-table.tsx";
import { readDepots, readDepotStatus, readExplanation } from "./reads-artifacts.ts";

export function DepotView() {
  const { nodeId = "" } = useParams();
  const query = useQuery(readDepots);
  const depot = query.data?.items.find((it) => it.nodeId === nodeId);
  const isRegistered = depot !== undefined && depot.state !== "removed";
  const explanation = useQuery({ ...readExplanation(nodeId), enabled: isRegistered });
  const status = depot && depotStatus(depot);
  return (
    <>
      <PageHead
        crumbs={[{ to: "/depots", name: "Depots" }]}
        name={nodeId}
        tab={status === undefined ? nodeId : `${nodeId}: ${status.label}`}
        actions={depot && <Actions label="Depot actions" actions={depotActions(depot, explanation.data)} />}
      >
        {status && <Badge {...status} />}
        <Copy what="name" text={nodeId} compact />
        <AsOf query={query} />
      </PageHead>
      <Read query={query} what="depots">
        {() =>
          depot ? (
            <State depot={depot} says={explanation.data?.says} />
          ) : (
            <Empty title={`No depot is named ${nodeId}`} />
          )
        }
      </Read>
      {isRegistered && (
        <>
          <CardGrid>
            <Disks depot={depot} />
            <LiveStatus nodeId={nodeId} />
          </CardGrid>
          {(explanation.data?.lacks !== 0 || explanation.error !== null) && (
            <Card id="missing" title="Missing copies" aside={<AsOf query={explanation} />}>
              <Read query={explanation} what="missing copies">
                {(data) => <Missing explanation={data} />}
              </Read>
            </Card>
          )}
        </>
      )}
      {depot && (
        <Card id="history" title="History">
          <HistoryTable of={{ node: nodeId }} />
        </Card>
      )}
    </>
  );
}

function State({ depot, says }: { depot: Depot; says: string | undefined }) {
  const { state, label } = depotStatus(depot);
  const { drain, capacity, answeredAt, error } = depot;
  const isRemoved = depot.state === "removed";
  const sentence =
    state === "silent" && depot.unansweredSince !== null ? (
      <>
        Unreachable since <Since at={depot.unansweredSince} />. Its copies do not count until it is back.
      </>
    ) : (
      `${isRemoved || says === undefined ? label : says}.`
    );
  return (
    <StateBox state={state} sentence={sentence}>
      {drain !== null && (
        <Fact term="Drain started by">
          {drain.by}, <Since at={drain.at} />
          {drain.reason === "" ? "" : `: ${drain.reason}`}
        </Fact>
      )}
      {error !== null && <Fact term="Last error">{error}</Fact>}
      {answeredAt !== null && !isRemoved && (
        <>
          <Fact term="Last report">
            <Since at={answeredAt} />
          </Fact>
          <Fact term="Archives">
            {number(depot.whole)} of {number(depot.want)} on every healthy disk
          </Fact>
        </>
      )}
      {capacity !== null && (
        <Fact term="Space">
          {bytes(capacity.freeBytes)} free
          {capacity.missingBytes > 0 && `; the missing copies need ${bytes(capacity.missingBytes)}`}
          {capacity.freeAfterBytes < 0 && `, which is ${bytes(-capacity.freeAfterBytes)} too much`}
        </Fact>
      )}
      {depot.zone !== "" && <Fact term="Zone">{depot.zone}</Fact>}
      <Fact term="Control URL">{depot.controlUrl}</Fact>
      <Fact term="Read URL">{depot.readUrl}</Fact>
    </StateBox>
  );
}

const DISKS: readonly Column<Depot["disks"][number]>[] = [
  { title: "Path", cell: ({ path }) => <span className="mono break">{path}</span> },
  {
    title: "State",
    cell: ({ state }) => (state === "ok" ? <Badge state="healthy" /> : <Badge state="error" label={labelOf(state)} />),
  },
  { title: "Free", cell: ({ freeBytes }) => (freeBytes === null ? "Unknown" : bytes(freeBytes)), right: true },
];

const Disks = ({ depot: { disks, answering } }: { depot: Depot }) => (
  <Card id="disks" title={answering || disks.length === 0 ? "Disks" : "Disks at the last report"}>
    {disks.length === 0 ? (
      <Empty title="The depot has not reported its disks" />
    ) : (
      <DataTable caption="Disks" columns={DISKS} rows={disks} keyOf={({ path }) => path} />
    )}
  </Card>
);

const MISSING: readonly Column<DepotExplanation["copies"][number]>[] = [
  { title: "Archive", cell: ({ artifacts, sha256 }) => <ArchiveName artifacts={artifacts} sha256={sha256} /> },
  { title: "Cause", cell: ({ why }) => <span className="break">{upperFirst(why)}</span> },
  { title: "Next step", cell: ({ next }) => <span className="break">{upperFirst(next)}</span> },
];

function Missing({ explanation: { lacks, copies } }: { explanation: DepotExplanation }) {
  if (lacks === 0) return null;
  return (
    <>
      <DataTable caption="Missing copies" columns={MISSING} rows={copies} keyOf={({ sha256 }) => sha256} />
      {copies.length < lacks && (
        <p className="muted">
          Showing the first {number(copies.length)} of {plural(lacks, "archive")}.
        </p>
      )}
    </>
  );
}

/** Queries the depot only on request, because the depot may be slow or unreachable. */
function LiveStatus({ nodeId }: { nodeId: string }) {
  const query = useQuery(readDepotStatus(nodeId));
  const aside = (
    <>
      <AsOf query={query} always />
      <button type="button" aria-disabled={query.isFetching} onClick={() => void query.refetch()}>
        {query.isFetching ? "Querying…" : "Query the depot"}
      </button>
    </>
  );
  return (
    <Card id="status" title="Transfers and scrubs" aside={aside}>
      {query.data === undefined && query.error === null ? (
        <Empty title="Not queried yet" />
      ) : (
        <Read query={query} what="depot status">
          {(status) => <StatusFacts status={status} />}
        </Read>
      )}
    </Card>
  );
}

const nonZero = (counts: Record<string, number>): string =>
  Object.entries(counts)
    .flatMap(([label, count]) => (count === 0 ? [] : `${number(count)} ${label}`))
    .join(", ") || "None";

function StatusFacts({ status: { config, problem, transfers, scrub } }: { status: DepotStatus }) {
  const { running, found, deepEndedAt, lightEndedAt } = scrub;
  return (
    <Facts>
      <Fact term="Configuration">{problem ?? (config === null ? "None yet" : `Generation ${config.generation}`)}</Fact>
      {config !== null && (
        <Fact term="Archives">
          {nonZero({ "on every disk": config.complete, "on some disks": config.partial, missing: config.missing })}
        </Fact>
      )}
      <Fact term="Receiving">
        {transfers.map((it) => `${it.sha256.slice(0, 12)} (${bytes(it.bytes)})`).join(", ") || "Nothing"}
      </Fact>
      {running !== null && (
        <Fact term={`Running ${running.kind} scrub`}>
          {number(running.checked)} of {number(running.of)} checked
        </Fact>
      )}
      <Fact term="Last deep scrub">{deepEndedAt === null ? "Never" : <Since at={deepEndedAt} />}</Fact>
      <Fact term="Last light scrub">{lightEndedAt === null ? "Never" : <Since at={lightEndedAt} />}</Fact>
      <Fact term="Checked since startup">
        {nonZero({ intact: found.right, corrupt: found.wrong, missing: found.missing, unreadable: found.unreadable })}
      </Fact>
    </Facts>
  );
}
