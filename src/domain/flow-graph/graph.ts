/**
 * Joins a configuration with its counts. As in the collector, the pipelines of a signal share each receiver and
 * exporter, and every pipeline has its own processors.
 */
import { rowOf } from "../collector/id.ts";
import type { FlowGraph, GraphComponent } from "../api-schemas/flow-graph.ts";
import { selects } from "../data-flow/components.ts";
import { sumOf } from "../data-flow/ledger.ts";
import { lostShare, siteKey } from "../data-flow/finding.ts";
import { fallsShort } from "../data-flow/rules/groups.ts";
import type { Pipeline } from "../fleet-view/pipelines.ts";
import type { Counts, Measures } from "./measures.ts";
import { findPart, type Kind, type Part, type Structure } from "./structure.ts";
import type { CountedKind } from "../data-flow/rules/reports.ts";

/** `dropped`: the share of its items that a processor does not pass on. `feeds`: the exporters that its data reaches. */
export type Node = {
  shown: GraphComponent;
  part: Part | undefined;
  counts: Counts | undefined;
  dropped: number;
  feeds: string[];
};
export type Graph = Pick<FlowGraph, "pipelines" | "edges"> & { nodes: Node[] };
type Rate = number | null;

/** IDs come from hosts, so their number can grow with the fleet. */
const MOST_UNDRAWN = 20;

export const buildGraph = (structure: Structure, measures: Measures): Graph => new Builder(structure, measures).build();

const pipelineKey = ({ id }: Pipeline): string => `pipeline ${id}`;
const total = (rates: readonly Rate[]): Rate => (rates.includes(null) ? null : sumOf(rates, (it) => it ?? 0));

const isConnected = (from: Pipeline, id: string, to: Pipeline): boolean =>
  from.exporters.includes(id) &&
  to.receivers.includes(id) &&
  (from.signal === to.signal || rowOf("connectors", id).passes === undefined);

class Builder {
  private readonly structure: Structure;
  private readonly measures: Measures;
  private readonly nodes = new Map<string, Node>();
  private readonly outputs = new Map<Pipeline, Rate>();
  private readonly graph: Omit<Graph, "nodes"> = { pipelines: [], edges: [] };

  constructor(structure: Structure, measures: Measures) {
    this.structure = structure;
    this.measures = measures;
  }

  build(): Graph {
    for (const pipeline of this.structure.pipelines) this.outputOf(pipeline);
    const drawn = new Set(Array.from(this.nodes.values(), ({ counts }) => counts));
    const undrawn = [...this.measures.counts.values()].filter(
      (it) => !drawn.has(it) && it.offered + it.stuck.length > 0,
    );
    for (const { site } of undrawn
      .toSorted((a, b) => b.losing.length + b.stuck.length - a.losing.length - a.stuck.length)
      .slice(0, MOST_UNDRAWN))
      this.addNode(site.kind, site.id, { id: "", signal: site.signal });
    // An exporter does not count what enters its queue.
    for (const node of this.nodes.values()) {
      const { shown, counts } = node;
      if (counts === undefined || counts.stuck.length + counts.queueing.length === 0) continue;
      const inputs = this.graph.edges.flatMap(({ to, rate }) => (to === shown.key ? [rate] : []));
      shown.incoming = inputs.length === 0 ? null : total(inputs);
      // The latest items wait for their batch.
      const due = 1 - (node.part?.flushMs ?? 0) / this.measures.windowMs;
      const handled = { offered: due * (shown.incoming ?? 0), measured: counts.offered };
      if (due < 0 && counts.error === undefined) node.counts = { ...counts, stuck: [] };
      if (counts.stuck.length === 0 && fallsShort(handled, counts.queueing.length / this.measures.hosts))
        node.counts = { ...counts, stuck: counts.queueing };
    }
    return { ...this.graph, nodes: [...this.nodes.values()] };
  }

  private isConnector(id: string): boolean {
    return findPart(this.structure, "connector", id) !== undefined;
  }

  private usersOf(kind: CountedKind, id: string, signal: string): Pipeline[] {
    return this.structure.pipelines.filter((it) => it.signal === signal && it[`${kind}s`].includes(id));
  }

  private addNode(kind: Kind, id: string, { signal, id: pipeline }: Pick<Pipeline, "id" | "signal">): Node {
    const isShared = kind === "receiver" || kind === "exporter";
    const key = isShared ? siteKey({ kind, signal, id }) : `${kind} ${signal} ${id} ${pipeline}`;
    const known = this.nodes.get(key);
    if (known !== undefined) return known;
    const part = findPart(this.structure, kind, id);
    const counts = kind === "connector" ? undefined : this.measures.counts.get(siteKey({ kind, signal, id }));
    const isCounted = counts !== undefined ? !counts.isRelative : this.measures.isComplete && isShared;
    const { offered = 0, measured = 0, queueFill = null } = counts ?? {};
    const shown: GraphComponent = {
      key,
      kind,
      id,
      signal,
      pipeline: isShared || pipeline === "" ? null : pipeline,
      pipelines: kind === "connector" ? [pipeline] : this.usersOf(kind, id, signal).map((it) => it.id),
      addresses: part?.addresses ?? [],
      incoming: isCounted ? offered : null,
      outgoing: isCounted ? measured : null,
      queueFill,
      finding: null,
      note: part?.blind ?? null,
      edit: null,
      lines: part?.lines ?? null,
    };
    const dropped = kind === "processor" && part?.isCountable !== false ? lostShare({ offered, measured }) : 0;
    const node = { shown, part, counts, dropped, feeds: kind === "exporter" ? [key] : [] };
    this.nodes.set(key, node);
    return node;
  }

  /** Adds the pipeline after those that feed it, and returns the rate that leaves it. */
  private outputOf(pipeline: Pipeline): Rate {
    if (this.outputs.has(pipeline)) return this.outputs.get(pipeline) ?? null;
    // This stops the recursion if pipelines form a cycle, which the collector would reject.
    this.outputs.set(pipeline, null);
    const connectors = pipeline.receivers
      .filter((id) => this.isConnector(id))
      .map((id) => this.addNode("connector", id, pipeline));
    let rate = total(pipeline.receivers.flatMap((id) => this.addInput(id, pipeline)));
    const processors = pipeline.processors.map((id) => this.addNode("processor", id, pipeline));
    const exporters = pipeline.exporters
      .filter((id) => !this.isConnector(id))
      .map((id) => this.addNode("exporter", id, pipeline));
    const handled = exporters.filter(isOwnTotal).flatMap(({ shown }) => shown.incoming ?? []);
    for (const [at, node] of processors.entries()) {
      node.feeds = this.exportersAfter(pipeline, new Set());
      const next = processors[at + 1]?.shown;
      // Some processors, such as a tail sampler, have no counters. The next count shows what they passed on.
      const isLast = processors.slice(at + 1).every((it) => it.dropped === 0 && !selects(it.shown.id));
      const after =
        (next?.pipelines.length === 1 ? next.incoming : null) ??
        (isLast && handled.length > 0 ? Math.max(...handled) : null);
      rate = passThrough(node, rate, after);
    }
    for (const exporter of exporters)
      this.graph.edges.push({
        from: pipelineKey(pipeline),
        to: exporter.shown.key,
        rate: isOwnTotal(exporter) ? (exporter.shown.incoming ?? rate) : rate,
      });
    const steps = [...connectors, ...processors].map(({ shown }) => shown.key);
    this.graph.pipelines.push({ key: pipelineKey(pipeline), id: pipeline.id, steps });
    this.outputs.set(pipeline, rate);
    return rate;
  }

  /** Returns the rates that the pipeline gets from this receiver or connector. Connectors have no counters. */
  private addInput(id: string, pipeline: Pipeline): Rate[] {
    const to = pipelineKey(pipeline);
    if (!this.isConnector(id)) {
      const { key: from, outgoing: rate } = this.addNode("receiver", id, pipeline).shown;
      this.graph.edges.push({ from, to, rate });
      return [rate];
    }
    return this.structure.pipelines
      .filter((source) => isConnected(source, id, pipeline))
      .map((source) => {
        const output = this.outputOf(source);
        const rate = rowOf("connectors", id).passes === "toAll" ? output : null;
        this.graph.edges.push({ from: pipelineKey(source), to, rate });
        return rate;
      });
  }

  private exportersAfter(pipeline: Pipeline, seen: Set<Pipeline>): string[] {
    if (seen.has(pipeline)) return [];
    seen.add(pipeline);
    return pipeline.exporters.flatMap((id) =>
      this.isConnector(id)
        ? this.structure.pipelines
            .filter((it) => isConnected(pipeline, id, it))
            .flatMap((it) => this.exportersAfter(it, seen))
        : siteKey({ kind: "exporter", signal: pipeline.signal, id }),
    );
  }
}

/** True if the exporter's count is what its only pipeline gives it. */
const isOwnTotal = ({ shown, counts }: Node): boolean =>
  shown.pipelines.length === 1 && (counts?.stuck.length ?? 0) === 0 && (counts?.queueing.length ?? 0) === 0;

/** Completes the processor's rates, and returns the rate that it passes on in this pipeline. */
function passThrough(node: Node, input: Rate, after: Rate): Rate {
  const { shown, counts } = node;
  if (counts?.isRelative === true && input !== null && shown.pipelines.length === 1)
    [shown.incoming, shown.outgoing] = [input, input * (1 - node.dropped)];
  if (counts === undefined && selects(shown.id)) {
    if (input === null || after === null) return input === 0 ? 0 : null;
    if (fallsShort({ offered: input, measured: after }))
      [node.dropped, shown.incoming, shown.outgoing] = [1 - after / input, input, after];
  }
  if (shown.pipelines.length === 1 && shown.outgoing !== null && node.part?.isCountable !== false)
    return shown.outgoing;
  return input === null ? null : input * (1 - node.dropped);
}
