import { expect, it } from "vitest";
import { parseMetrics } from "./prometheus-text.ts";
import { joinRecent } from "./rates.ts";
import { FlowReporter } from "./reporter.ts";
import type { FlowSample } from "./summary.ts";
import { decodeReport, encodeReport } from "./wire.ts";

const line = (name: string, value: number | string, labels = ""): string =>
  `otelcol_exporter_${name}{exporter="otlp"${labels}} ${value}\n`;
const spans = (count: number): string => line("sent_spans", count);
const enqueued = (bytes: number | string): string => line("enqueue_size_bytes_sum", bytes);
const old = (bytes: number): string => line("queue_batch_send_size_bytes_sum", bytes);

/** One page of metrics every 5 seconds of a run, as the server receives them. */
function samples(...pages: string[]): FlowSample[] {
  const reporter = new FlowReporter();
  return pages.map((page, i) => {
    const atMs = 5_000 * (i + 1);
    const reading = parseMetrics(`otelcol_process_uptime ${atMs / 1_000}\n${page}`);
    if ("unavailable" in reading) throw new Error(reading.unavailable);
    const sent = reporter.noteReading({ ...reading, fromMs: atMs, toMs: atMs }, { newRun: `r${i}`, restarts: 0 });
    const report = sent && decodeReport(encodeReport(sent));
    if (report === undefined || "unavailable" in report) throw new Error("no sample");
    return { ...report, atMs };
  });
}
const bytesOf = (sample: FlowSample | undefined) => sample?.exporters.map(({ bytes }) => bytes);

it.each<[string, string[], (number | undefined)[][]]>([
  ["each window", [spans(1) + enqueued(100), spans(3) + enqueued("3.5e+02")], [[100], [250]]],
  ["an idle window", [spans(1) + enqueued(100), spans(1) + enqueued(100)], [[100], [0]]],
  ["no histogram", [spans(1) + line("enqueue_size_sum", 1)], [[undefined]]],
  ["a collector before 0.159", [spans(1) + old(70), spans(2) + old(90)], [[70], [20]]],
  ["both histograms", [spans(1) + old(70) + enqueued(100)], [[100]]],
  ["a stored queue that is sent first", [spans(9) + old(900), spans(10) + old(950) + enqueued(50)], [[900], [50]]],
  [
    "an exporter that cannot measure",
    [spans(3) + enqueued(-3), spans(4) + enqueued("NaN")],
    [[undefined], [undefined]],
  ],
  ["a decrease", [spans(1) + enqueued(100), spans(2) + enqueued(40)], [[100], [undefined]]],
  [
    "several signals",
    [spans(1) + line("sent_log_records", 2) + line("sent_metric_points", 0) + enqueued(100)],
    [[33, 67, 0]],
  ],
  [
    "a stuck exporter",
    [line("queue_size", 0, ',data_type="traces"') + line("queue_size", 2, ',data_type="logs"') + enqueued(100)],
    [[0, 100]],
  ],
  [
    "more buckets than the limit on series",
    [spans(1) + line("enqueue_size_bytes_bucket", 1, ',le="128"').repeat(20_000) + enqueued(100)],
    [[100]],
  ],
])("reports an exporter's bytes: %s", (_, pages, expected) => {
  expect(samples(...pages).map(bytesOf)).toEqual(expected);
});

const joined = (...pages: string[]) => bytesOf(joinRecent(samples(...pages), 60_000));

it("joins bytes only if they cover all items", () => {
  expect(joined(spans(0), spans(1) + enqueued(100), spans(2) + enqueued(250))).toEqual([250]);
  expect(joined(spans(0), spans(0))).toEqual([undefined]);
  expect(joined(spans(1) + enqueued(100), spans(2))).toEqual([undefined]);
});

it("puts bytes where an older server ignores them", () => {
  const [sample] = samples(spans(1) + enqueued(100));
  expect(sample && encodeReport(sample)).toContain('"exporters":[["otlp","traces",1,0,0,0,null,100]]');
});
