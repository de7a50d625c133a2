/** Sends a test's input through a configuration. That takes one collector run, and two more for span metrics. */
import { isSpanMetrics } from "./components.ts";
import type { Feed, Graph } from "./graph.ts";
import { planHarness, type Harness } from "./harness.ts";
import type { Payload } from "./otlp.ts";
import { CannotTest } from "./problem.ts";
import { spanMetricsHarness, spanMetricsResult, yieldsMetrics } from "./span-metrics.ts";
import { isStubbed } from "./stubs.ts";
import type { TestSpec } from "./test-schema.ts";

/** A request with at least one record. */
export type Captured = Payload & {
  exporter: string;
  /** What the exporter's `headers_setter` set, by lowercase name. An empty header is left out. Values may be secret. */
  headers?: Record<string, string>;
};

export type Runner = {
  /** Starts a collector, feeds it, waits for `requests` exports, and shuts it down. Rejects unless all of that worked. */
  run: (harness: Harness, requests: number) => Promise<Captured[]>;
  note: (text: string) => void;
  /** No `headers_setter` runs, so no headers are captured. */
  skipsHeaders?: boolean;
  /** If true, a span metrics connector that ignores all spans is a valid result instead of an error in the input. */
  allowsSilence?: boolean;
};

export async function runPipelines(
  graph: Graph,
  spec: TestSpec,
  input: readonly Feed[],
  runner: Runner,
): Promise<Captured[]> {
  let [feeds, output]: [readonly Feed[], Captured[]] = [input, []];
  for (let round = 0; feeds.length > 0; round++) {
    if (round > graph.connectors.size) throw new CannotTest("the connectors form a cycle");
    const harness = planHarness(graph, spec, feeds, runner.skipsHeaders);
    for (const note of harness.notes) runner.note(note);
    const captured = await runner.run(harness, 0);
    output = [...output, ...captured.filter(({ exporter }) => !graph.connectors.has(exporter))];
    feeds = await runSpanMetrics(graph, spec, captured, runner);
  }
  return output;
}

async function runSpanMetrics(
  graph: Graph,
  spec: TestSpec,
  captured: readonly Captured[],
  runner: Runner,
): Promise<Feed[]> {
  const feeds: Feed[] = [];
  for (const [id, spans] of Map.groupBy(captured, ({ exporter }) => exporter)) {
    if (!graph.connectors.has(id) || !isSpanMetrics(id) || isStubbed(spec, id)) continue;
    if (!yieldsMetrics(spans)) {
      if (runner.allowsSilence === true) continue;
      const message = `connector ${id} ignores spans without a service name. Add resource: {service.name: NAME}`;
      throw new CannotTest(message, ["input"]);
    }
    const { harness, flushes } = spanMetricsHarness(graph, spec, id, spans);
    for (const note of harness.notes) runner.note(note);
    const flushed = await runner.run(harness, flushes);
    feeds.push({ receiver: id, payloads: [spanMetricsResult(flushed.slice(0, flushes))] });
  }
  return feeds;
}
