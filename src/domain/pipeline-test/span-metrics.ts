/**
 * Runs a span metrics connector alone. It gets all spans in one request, so one of its flushes contains the whole
 * result, whenever its timer fires.
 */
import type { Graph } from "./graph.ts";
import { otlpEntry, type Harness } from "./harness.ts";
import { inputFacts } from "./input-facts.ts";
import { mapAt, mapsAt, parseJson, without, type Payload } from "./otlp.ts";
import { settingsOf } from "./processors.ts";
import { recordsOf } from "./records.ts";
import { notesOf, timerRule, type Rules } from "./replacement.ts";
import type { TestSpec } from "./test-schema.ts";

/** The connector ignores spans without a service name. With only those, no flush would ever arrive. */
export const yieldsMetrics = (spans: readonly Payload[]): boolean =>
  spans.flatMap((it) => recordsOf(it)).some((span) => "service.name" in mapAt(span, "resource"));

/** `flushes` is how many of the connector's flushes the caller must wait for. The last of them has the result. */
export function spanMetricsHarness(
  graph: Graph,
  spec: TestSpec,
  id: string,
  spans: readonly Payload[],
): { harness: Harness; flushes: number } {
  const onHost = settingsOf(graph, spec, "connector", id);
  const inTest = { ...without(onHost, ["metrics_expiration", "series_expiration"]), metrics_flush_interval: "20ms" };
  const json = JSON.stringify({ resourceSpans: spans.flatMap((it) => mapsAt(parseJson(it.json), "resourceSpans")) });
  const entry = otlpEntry({ receiver: id, payloads: [{ signal: "spans", json }] }, 0, false);
  const harness: Harness = {
    entries: [entry],
    processors: {},
    connectors: { [id]: inTest },
    pipelines: [
      { id: "traces", signal: "spans", receivers: [entry.id], processors: [], exporters: [id] },
      { id: "metrics", signal: "metrics", receivers: [id], processors: [], exporters: ["result"] },
    ],
    notes: notesOf({ owner: `connector ${id}`, onHost, inTest, rules: timerRules(spans) }),
  };
  // A cumulative counter is zero in its first flush.
  return { harness, flushes: onHost["aggregation_temporality"] === "AGGREGATION_TEMPORALITY_DELTA" ? 1 : 2 };
}

function timerRules(payloads: readonly Payload[]): Rules {
  const { spans } = inputFacts(() => payloads);
  const rule = (key: string, fallback: string, effect: string): Rules =>
    timerRule(key, fallback, () => spans().spreadMs, `the spans end more than %s apart. ${effect}`);
  const expires = "A host may start a series again, but the test counts all spans in one point";
  return {
    ...rule("metrics_flush_interval", "60s", "A host emits several points for a series, but the test emits one"),
    ...rule("metrics_expiration", "0s", expires),
    ...rule("series_expiration", "0s", expires),
  };
}

type Point = { exemplars?: unknown; attributes?: { key: string; value: unknown }[] };

/** The last flush, with a fixed instance ID, and with the exemplars that only the first flush has. */
export function spanMetricsResult(flushes: readonly Payload[]): Payload {
  const exemplars = new Map<string, unknown>();
  const requests = flushes.map(({ json }) => parseJson(json));
  for (const resource of requests.flatMap((it) => mapsAt(it, "resourceMetrics"))) {
    for (const metric of mapsAt(resource, "scopeMetrics").flatMap((it) => mapsAt(it, "metrics"))) {
      for (const point of Object.values(metric).flatMap((it) => mapsAt(it, "dataPoints")) as Point[]) {
        point.attributes = (point.attributes ?? []).map((it) =>
          it.key === "collector.instance.id" ? { ...it, value: { stringValue: "myrctl" } } : it,
        );
        const series = JSON.stringify([resource["resource"], metric["name"], point.attributes]);
        point.exemplars ??= exemplars.get(series);
        exemplars.set(series, point.exemplars);
      }
    }
  }
  return { signal: "metrics", json: JSON.stringify(requests.at(-1)) };
}
