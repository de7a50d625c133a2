import { expect, it } from "vitest";
import { parseMetrics } from "./prometheus-text.ts";

/** Collector 0.164.1 omits the suffixes by default; 0.149.0 adds them if its reader is configured. */
const metrics = (total: string, seconds: string, bytes: string): string => `# TYPE otelcol_process_uptime counter
otelcol_process_uptime${seconds}${total} 2.4540657
otelcol_process_memory_rss${bytes}{otel_scope_version=""} 2.8557312e+07
otelcol_receiver_accepted_log_records${total}{receiver="otlp",transport="http"} 30
otelcol_receiver_accepted_log_records${total}{receiver="otlp",transport="grpc"} 12 1700000000000
otelcol_receiver_accepted_log_records_created{receiver="otlp",transport="grpc"} 1.7e+09
otelcol_receiver_refused_log_records${total}{receiver="otlp",transport="http"} 2
otelcol_receiver_failed_log_records${total}{receiver="otlp",transport="http"} 1
otelcol_processor_incoming_items${total}{otel_signal="logs",processor="filter"} 42
otelcol_processor_outgoing_items${total}{"otel.signal"="logs",processor="filter"} 40
otelcol_exporter_sent_log_records${total}{exporter="otlp_http/x",url_path="/a} ,exporter=\\"b\\""} 20
otelcol_exporter_send_failed_log_records${total}{exporter="otlp_http/x"} 4
otelcol_exporter_enqueue_failed_log_records${total}{exporter="otlp_http/x"} 1
otelcol_exporter_queue_size{data_type="traces",exporter="otlp"} 7
otelcol_exporter_queue_capacity{data_type="traces",exporter="otlp"} 1000
otelcol_exporter_queue_size{data_type="profiles",exporter="otlp"} 3
otelcol_processor_batch_batch_send_size_bucket{le="+Inf"} NaN
`;

it.each([
  ["", "", ""],
  ["_total", "_seconds", "_bytes"],
])("adds up each component's series, with the suffixes %j %j %j", (total, seconds, bytes) => {
  expect(parseMetrics(metrics(total, seconds, bytes))).toEqual({
    uptimeMs: 2_454,
    memoryBytes: 28_557_312,
    receivers: [{ id: "otlp", signal: "logs", accepted: 42, refused: 3 }],
    processors: [{ id: "filter", signal: "logs", incoming: 42, outgoing: 40 }],
    exporters: [
      { id: "otlp_http/x", signal: "logs", sent: 20, failed: 5, queueSize: 0, queueCapacity: 0 },
      { id: "otlp", signal: "traces", sent: 0, failed: 0, queueSize: 7, queueCapacity: 1_000 },
    ],
  });
});

const UP = "otelcol_process_uptime 1\n";
const sent = (id: string, value = "1"): string => `otelcol_exporter_sent_spans{exporter="${id}"} ${value}\n`;

it.each([
  ["another program's page", "<html></html>", "unreadable"],
  ["no uptime", sent("a"), "unreadable"],
  ["a counter that is not a number", UP + sent("a", "NaN"), "unreadable"],
  ["too many components", UP + Array.from({ length: 201 }, (_, i) => sent(`e${i}`)).join(""), "too_large"],
  ["too many series", UP + sent("a").repeat(10_000), "too_large"],
])("refuses %s", (_, text, unavailable) => {
  expect(parseMetrics(text)).toEqual({ unavailable });
});

it("makes a component's ID short and printable", () => {
  const id = `_[2J_${"x".repeat(123)}`;
  expect(parseMetrics(UP + sent(`\u001B[2J ${"x".repeat(500)}`))).toMatchObject({ exporters: [{ id }] });
});
