/** A fleet's Overview tab: its data flow, health and versions. */
import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Fleet } from "../../api/api-types.ts";
import { number, plural } from "../../format/counts.ts";
import { labelOf } from "../../format/labels.ts";
import { Card } from "../../ui/card.tsx";
import { DataTable, type Column } from "../../ui/data-table.tsx";
import { Empty } from "../../ui/empty.tsx";
import { AsOf, Read } from "../../ui/read.tsx";
import { FleetFlow } from "../flow/fleet-flow.tsx";
import { HealthBar, VersionBar } from "./fleet-bars.tsx";
import { CommitTable } from "./fleet-commits.tsx";
import { agentsLink, collectorsLink } from "./fleet-links.ts";
import { readCommits, readHostsWithoutCollector } from "./fleet-queries.ts";
import { sentence } from "./fleet-status.ts";
import { PromotionChain } from "./promotion-chain.tsx";
import { ThroughputChart } from "./throughput-chart.tsx";
import { VersionChart } from "./version-chart.tsx";
import css from "./fleet-page.module.css";
import { FleetServices } from "../flow/services.tsx";

export function FleetOverview({ fleet }: { fleet: Fleet }) {
  const { name, agents, promotion } = fleet;
  const chain = (promotion.follows !== null || promotion.followers.length > 0) && <PromotionChain fleet={fleet} />;
  if (agents === 0)
    return (
      <>
        <Empty title="No collectors yet">
          <NoCollectorLink name={name} />
        </Empty>
        {chain}
      </>
    );
  return (
    <>
      <FleetFlow name={name} />
      <FleetServices name={name} />
      <ThroughputChart fleet={fleet} />
      <Summary fleet={fleet} />
      {fleet.leftOut.length > 0 && (
        <Card id="left-out" title="Hosts that are not being updated">
          <DataTable caption="Hosts by reason" columns={LEFT_OUT} rows={fleet.leftOut} keyOf={({ code }) => code} />
        </Card>
      )}
      <Contents fleet={fleet} />
      {chain}
    </>
  );
}

function NoCollectorLink({ name }: { name: string }) {
  const { data } = useQuery(readHostsWithoutCollector(name));
  if (data === undefined || data.matching === 0) return null;
  return (
    <Link to={agentsLink({ fleet: name, view: "no_collector" })}>
      {plural(data.matching, "host")} without a collector
    </Link>
  );
}

function Summary({ fleet }: { fleet: Fleet }) {
  const { name, agents, drift, configPending, renderErrors, offered, configsOffered, notReceiving = 0 } = fleet;
  const offers = [
    ...offered.map(({ version, hosts }) => `${version} to ${plural(hosts, "host")}`),
    ...(configsOffered > 0 ? [`a configuration to ${plural(configsOffered, "host")}`] : []),
  ];
  const isOutOfSync = configPending + renderErrors > 0 || (fleet.wants !== null && fleet.onWanted < agents);
  return (
    <div className={css.summary}>
      <Card id="health" title="Health" aside={<Link to={collectorsLink(name)}>{plural(agents, "host")}</Link>}>
        <HealthBar fleet={fleet} />
        <div className={css.links}>
          {drift > 0 && <Link to={collectorsLink(name, { view: "drifted" })}>{number(drift)} drifted</Link>}
          {notReceiving > 0 && (
            <Link to={collectorsLink(name, { view: "not_receiving" })}>{number(notReceiving)} not receiving</Link>
          )}
          {renderErrors > 0 && <span>{number(renderErrors)} failed to render</span>}
          <NoCollectorLink name={name} />
        </div>
      </Card>
      <Card id="versions" title="Versions">
        <VersionBar fleet={fleet} />
        <div className={css.links}>
          {offers.length > 0 && <span>Offering {offers.join(", ")}</span>}
          {isOutOfSync && (
            <Link to={collectorsLink(name, { view: "not_as_wanted" })}>Hosts not in the desired state</Link>
          )}
        </div>
      </Card>
    </div>
  );
}

function Contents({ fleet }: { fleet: Fleet }) {
  const commits = useQuery(readCommits(fleet));
  return (
    <div className={css.pair}>
      <Card id="commits" title="Hosts by commit" aside={<AsOf query={commits} always />}>
        <Read query={commits} what="commits">
          {({ items }) => <CommitTable groups={items} />}
        </Read>
        {fleet.wants !== null && fleet.onWanted < fleet.agents && (
          <p className="muted">This covers configurations only. Some hosts do not run the desired version.</p>
        )}
      </Card>
      <VersionChart fleet={fleet} />
    </div>
  );
}

const LEFT_OUT: readonly Column<Fleet["leftOut"][number]>[] = [
  { title: "Reason", cell: ({ code, says }) => <span className="break">{sentence(says) || labelOf(code)}</span> },
  { title: "Hosts", cell: ({ hosts }) => number(hosts), right: true },
  { title: "Next step", cell: ({ todo }) => <span className="break">{sentence(todo ?? "no action needed")}</span> },
];
