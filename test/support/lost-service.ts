/** An application and a small audit service, and the changes that harm them. */
const many = (length: number, item: object): object[] => Array.from({ length }, () => item);
const resource = (name: string) => ({ attributes: [{ key: "service.name", value: { stringValue: name } }] });
const logs = (name: string, logRecords: object[]) => ({ resource: resource(name), scopeLogs: [{ logRecords }] });
const record = (text: string, severityNumber = 0) => ({ body: { stringValue: text }, severityNumber });

export const [AUDIT_RECORD, DEBUG_RECORD] = ["signed in", "noise"];
/** The audit service sets no severity. */
export const LOGS = JSON.stringify({
  resourceLogs: [
    logs("app", [...many(20, record(DEBUG_RECORD, 5)), ...many(29, record("order", 9))]),
    logs("audit", [record(AUDIT_RECORD)]),
  ],
});
const spans = many(20, { traceId: "1".repeat(32), spanId: "1".repeat(16), name: "pay" });
export const SPANS = JSON.stringify({ resourceSpans: [{ resource: resource("checkout"), scopeSpans: [{ spans }] }] });

const dropping = (condition: string) => ({ "filter/debug": { log_conditions: [condition] } });
export const WRONG_FILTER = dropping("log.severity_number < 9");
export const RIGHT_FILTER = dropping("log.severity_number < 9 and log.severity_number != 0");
/** It also removes all resource attributes. */
export const REDACTION = { redaction: { allowed_keys: ["http.route"] } };

/** OTLP over HTTP on this port, through these processors, to the backend. */
export function pipelineOf(
  signal: "logs" | "traces",
  port: number | string,
  backend: string,
  processors: object = {},
): object {
  const ends = { receivers: ["otlp"], exporters: ["otlp_http"] };
  return {
    receivers: { otlp: { protocols: { http: { endpoint: `127.0.0.1:${port}` } } } },
    processors,
    exporters: { otlp_http: { endpoint: backend, compression: "none" } },
    service: { pipelines: { metrics: ends, [signal]: { ...ends, processors: Object.keys(processors) } } },
  };
}

export const selecting = (values: readonly string[]) => ({
  selector: { matchExpressions: [{ key: "host.name", operator: "In", values }] },
});

/** A service is silent only after four of its pauses, which the batches of counts make 3 s long. */
export const policyOf = (canary: string) => ({
  waves: [{ name: "canary", ...selecting([canary]) }],
  dataFlow: { window: "20s" },
});
