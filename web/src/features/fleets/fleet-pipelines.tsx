/** The pipelines that a fleet runs, with live rates, above the configuration that defines them. */
import { useQuery, type UseQueryResult } from "@tanstack/react-query";
import { useMemo, useState } from "react";
import { Link } from "react-router";
import { number, plural } from "../../format/counts.ts";
import { Card } from "../../ui/card.tsx";
import { CodeView } from "../../ui/code-view.tsx";
import { AsOf, LoadError, Read } from "../../ui/read.tsx";
import { hostPath } from "../agents/host-path.ts";
import { groupKey, groupName } from "./fleet-commits.tsx";
import { readFlow, readPipelines, type CommitGroup, type FleetFlow, type Pipelines } from "./fleet-queries.ts";
import { PipelineGraph } from "./pipeline-graph.tsx";
import { nodesIn, ratesOf, reportedElsewhere, stagesOf, type PipelineNode, type Stages } from "./pipeline-model.ts";
import css from "./pipelines.module.css";

type Groups = readonly [CommitGroup, ...CommitGroup[]];

/** Shows the configuration of the commit that most hosts run, until the user picks another. */
export function FleetPipelines({ name, groups }: { name: string; groups: Groups }) {
  const [picked, setPicked] = useState("");
  const [largest] = groups.filter(({ state }) => state !== "not_applied").toSorted((a, b) => b.hosts - a.hosts);
  const group = groups.find((it) => groupKey(it) === picked) ?? largest ?? groups[0];
  const config = useQuery(readPipelines(name, group));
  const flow = useQuery(readFlow(name));
  const picker = groups.length > 1 && (
    <select aria-label="Commit to show" value={groupKey(group)} onChange={({ target }) => setPicked(target.value)}>
      {groups.map((it) => (
        <option key={groupKey(it)} value={groupKey(it)}>
          {groupName(it)}, {plural(it.hosts, "host")}
        </option>
      ))}
    </select>
  );
  return (
    <Card id="pipelines" title="Pipelines" aside={picker}>
      <Read query={config} what="configuration">
        {(it) => (
          <div aria-busy={config.isPlaceholderData}>
            <GraphAndCode config={it} flow={flow} variants={group.configurations} isMixed={groups.length > 1} />
          </div>
        )}
      </Read>
    </Card>
  );
}

type Props = { config: Pipelines; flow: UseQueryResult<FleetFlow>; variants: number; isMixed: boolean };

function GraphAndCode({ config, flow, variants, isMixed }: Props) {
  const [selectedKey, setSelectedKey] = useState<string>();
  const stages = useMemo(() => stagesOf(config), [config]);
  const selected = stages.flatMap(nodesIn).find(({ key }) => key === selectedKey);
  const isApplied = config.source === "applied";
  // Hide rates that are stale or that another configuration produced, because they would look current.
  const measured = isApplied && flow.error === null && flow.data?.hosts.reporting ? flow.data : undefined;
  const host = <Link to={hostPath(config.agent.uid)}>{config.agent.hostName || config.agent.uid}</Link>;
  if (config.yaml === null)
    return <p className="none">{host} reports no configuration as applied, and none renders for it.</p>;
  return (
    <div className={css.pane}>
      <div className={css.pane}>
        {stages.length === 0 ? (
          <p className="none">This configuration lists no pipelines.</p>
        ) : (
          <PipelineGraph
            stages={stages}
            rates={measured?.rates}
            selected={selectedKey}
            onSelect={(key) => setSelectedKey(key === selectedKey ? undefined : key)}
          />
        )}
        <p className="break" role="status">
          {selected !== undefined && describeNode(selected, measured)}
        </p>
        {isApplied && <Coverage flow={flow} stages={stages} isMixed={isMixed} />}
      </div>
      <div className={`${css.pane} ${css.code}`}>
        <CodeView
          label="Configuration"
          code={config.yaml}
          highlight={selected?.lines && [selected.lines.first, selected.lines.last]}
        />
        <p className="muted break">
          {isApplied ? <>Applied on {host}.</> : <>Desired for {host}, but not applied.</>}{" "}
          {variants > 1 && `The hosts of this commit have ${number(variants)} different configurations. `}
          Secrets are masked.
        </p>
      </div>
    </div>
  );
}

function describeNode(node: PipelineNode, flow: FleetFlow | undefined): string {
  const { id, kind, lines, pipelines } = node;
  const rates = flow && ratesOf(node, flow.rates);
  const range = lines && (lines.first === lines.last ? `line ${lines.first}` : `lines ${lines.first}–${lines.last}`);
  return [
    `${id}: ${range ?? "not defined in this configuration"}.`,
    ...(rates === undefined ? [] : [`Measured on ${plural(rates.hosts, "host")}.`]),
    ...(rates === undefined && flow !== undefined && kind !== "pipeline" ? ["No host reports a rate for it."] : []),
    ...(rates !== undefined && pipelines.length > 1 ? [`The rate is the total of ${pipelines.join(", ")}.`] : []),
  ].join(" ");
}

const MAX_LISTED = 20;

/** Shows which hosts the rates come from, or why there are none. */
function Coverage({ flow, stages, isMixed }: Pick<Props, "flow" | "isMixed"> & { stages: readonly Stages[] }) {
  if (flow.error !== null) return <LoadError error={flow.error} what="rates" retry={() => void flow.refetch()} />;
  if (flow.data === undefined) return null;
  const { hosts, rates, truncated } = flow.data;
  const unreadable = hosts.unavailable > 0 && `Metrics are unavailable on ${plural(hosts.unavailable, "host")}.`;
  if (hosts.reporting === 0) return <p className="muted">No host reports data flow. {unreadable}</p>;
  const others = reportedElsewhere(stages, rates);
  return (
    <>
      <p className="muted">
        Items per second, summed over {number(hosts.reporting)} of {plural(hosts.total, "host")}
        {isMixed && ", whichever commit they run"}. {unreadable}{" "}
        {truncated && "Only the most common components have rates."} <AsOf query={flow} always />
      </p>
      {others.length > 0 && (
        <details className="muted break">
          <summary>Hosts report {plural(others.length, "component")} that this configuration lacks</summary>
          {others.slice(0, MAX_LISTED).join(", ")}
          {others.length > MAX_LISTED && `, and ${number(others.length - MAX_LISTED)} more`}
        </details>
      )}
    </>
  );
}
