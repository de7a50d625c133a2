import { describe, expect, it } from "vitest";
import { latestErrors, type LoggedError } from "./error-log.ts";
import { errorTextOf, maskError } from "./error-text.ts";
import { ExporterErrors } from "./exporter-errors.ts";
import { joinRecent, sumRates } from "./rates.ts";
import type { ExporterFlow, FlowSummary } from "./summary.ts";
import { decodeReport, encodeReport, FLOW_LIMITS } from "./wire.ts";

describe("latestErrors", () => {
  const RETRY = "Exporting failed. Will retry the request after interval.";
  const fields = { "otelcol.component.id": "otlp/a", "otelcol.signal": "logs" };
  const json = (ts: number, error: string, msg = RETRY): string => JSON.stringify({ ts, msg, ...fields, error });
  const texts = (...lines: string[]): string[] => latestErrors(lines).map(({ text }) => text);

  it("finds errors in JSON and console encoding, and in the supervisor's copies", () => {
    const text = `1970-01-01T00:00:01.000Z\tinfo\tinternal/retry_sender.go:133\t${RETRY}\t${JSON.stringify({ ...fields, error: "refused" })}`;
    const copy = JSON.stringify({ level: "info", ts: 9, logger: "supervisor.collector", msg: text });
    for (const line of [json(1, "refused"), text, copy])
      expect(latestErrors([line])).toEqual([
        { atMs: 1_000, id: "otlp/a", signal: "logs", text: "refused", isSymptom: false },
      ]);
  });

  it("returns the newest cause in addition to a later full-queue error", () => {
    const full = json(3, "sending queue is full", "Exporting failed. Rejecting data.");
    expect(texts(full, json(2, "new"), json(1, "old"))).toEqual(["sending queue is full", "new"]);
  });

  it("gives the message of a partial success that rejects items", () => {
    const partial = (items: number): string =>
      JSON.stringify({ ts: 1, msg: "Partial success response", ...fields, message: "too old", dropped_spans: items });
    expect([texts(partial(1)), texts(partial(0))]).toEqual([["the backend rejected items: too old"], []]);
  });

  it("ignores errors inside printed telemetry", () => {
    expect(texts(json(1, "x", `Body: Str(${json(1, "y")})`), `Body: Str(${json(1, "y")})`)).toEqual([]);
  });
});

describe("an error's text", () => {
  it.each([
    [
      "not retryable error: Permanent error: rpc error: code = Unknown desc = error exporting items, request to https://otlp.example.com/v1/logs responded with HTTP Status Code 415",
      "request to https://otlp.example.com/v1/logs responded with HTTP Status Code 415",
    ],
    [
      'failed to make an HTTP request: Post "http://tempo:4318/v1/traces": dial tcp: lookup tempo on 10.96.0.10:53: no such host',
      "Post http://tempo:4318/v1/traces: dial tcp: lookup tempo on 10.96.0.10:53: no such host",
    ],
    [
      'rpc error: code = Unavailable desc = connection error: desc = "transport: authentication handshake failed: tls: failed to verify certificate: x509: certificate signed by unknown authority"',
      "code = Unavailable desc = connection error: transport: authentication handshake failed: tls: failed to verify certificate: x509: certificate signed by unknown authority",
    ],
    [
      "rpc error: code = DeadlineExceeded desc = context deadline exceeded",
      "code = DeadlineExceeded desc = context deadline exceeded",
    ],
    [
      'rpc error: code = InvalidArgument desc = bad label "jane doe"',
      'code = InvalidArgument desc = bad label "[masked]"',
    ],
    [
      "request to http://a.example/in/qzvxkwmfhtrplbnd/v1/logs failed",
      "request to http://a.example/in/[masked]/v1/logs failed",
    ],
    ["denied\u001B[2J\r\n\u202Efor\u2028password=hunter2", "denied [2J for password=[masked]"],
  ])("is cleaned up and masked: %s", (logged, shown) => {
    expect(errorTextOf(logged)).toBe(shown);
    expect(maskError(shown)).toBe(shown);
  });

  it("keeps the beginning and the end of a long error", () => {
    const text = errorTextOf(`export failed: ${"and then ".repeat(100)}connection refused`);
    expect(text).toMatch(/^export failed: and .* … .* then connection refused$/);
    expect(text.length).toBeLessThanOrEqual(FLOW_LIMITS.errorChars);
    expect(maskError(text)).toBe(text);
    expect(maskError("a.".repeat(500))).toBe("…");
  });
});

const row = (more: Partial<ExporterFlow>): ExporterFlow => ({
  id: "otlp",
  signal: "logs",
  sent: 0,
  failed: 0,
  queueSize: 0,
  queueCapacity: 1_000,
  ...more,
});
const summary = (exporters: ExporterFlow[], uptimeMs = 5_000, run = "a"): FlowSummary => ({
  run,
  uptimeMs,
  windowMs: 5_000,
  receivers: [],
  processors: [],
  exporters,
  memoryBytes: null,
  restarts: 0,
});
const logged = (atS: number, text: string, more: Partial<LoggedError> = {}): LoggedError => ({
  atMs: atS * 1_000,
  id: "otlp",
  signal: "logs",
  text,
  isSymptom: false,
  ...more,
});

describe("a report", () => {
  const [OK, IDLE, STUCK, FAILED] = [{ sent: 9 }, {}, { queueSize: 1 }, { failed: 9 }];
  type Step = [Partial<ExporterFlow>, ...LoggedError[]];

  it.each<[string, Step[], string]>([
    [
      "shows the error until the exporter delivers again",
      [[OK], [STUCK, logged(7, "a")], [STUCK], [FAILED], [IDLE], [OK]],
      "- a a a a -",
    ],
    [
      "has the latest error",
      [
        [FAILED, logged(1, "a")],
        [FAILED, logged(6, "b")],
      ],
      "a b",
    ],
    ["has an error from the window before", [[OK], [STUCK, logged(4, "a")]], "- a"],
    ["has no error of an earlier failure", [[OK], [OK], [STUCK, logged(4, "a")]], "- - -"],
    ["forgets an error after a recovery", [[FAILED, logged(4, "a")], [OK, logged(6, "a")], [STUCK]], "a - -"],
    ["has no error from before the start", [[STUCK, logged(-0.01, "a")]], "-"],
    ["has no error from the future", [[STUCK, logged(60, "a")], [STUCK]], "- -"],
    ["shows the error of an exporter whose queue is half full", [[{ sent: 9, queueSize: 500 }, logged(1, "a")]], "a"],
    [
      "forgets an error after a minute in which a full queue has been sending",
      [[STUCK, logged(1, "a")], ...Array.from({ length: 12 }, (): Step => [{ sent: 9, queueSize: 990 }])],
      `${"a ".repeat(12)}-`,
    ],
    [
      "prefers the root cause to a full-queue error",
      [
        [FAILED, logged(1, "full", { isSymptom: true })],
        [FAILED, logged(6, "a"), logged(7, "full", { isSymptom: true })],
      ],
      "full a",
    ],
  ])("%s", (_, steps, expected) => {
    const errors = new ExporterErrors();
    const shown = steps.map(([counts, ...found], i) => {
      const toMs = 5_000 * (i + 1);
      errors.note(found);
      return errors.addTo(summary([row(counts)], toMs), toMs, toMs).exporters[0]?.error ?? "-";
    });
    expect(shown.join(" ")).toBe(expected);
  });

  it("has no error of the previous run", () => {
    const errors = new ExporterErrors();
    errors.note([logged(4, "a")]);
    expect(errors.addTo(summary([row(STUCK)]), 5_000, 5_000).exporters).toEqual([row({ ...STUCK, error: "a" })]);
    expect(errors.addTo(summary([row(STUCK)], 5_000, "b"), 11_000, 11_000).exporters).toEqual([row(STUCK)]);
  });

  it("shares an error among the failing signals of one exporter", () => {
    const errors = new ExporterErrors();
    errors.note([logged(4, "a")]);
    const rows = [STUCK, { ...STUCK, signal: "traces" }, { ...OK, signal: "metrics" }, { ...STUCK, id: "b" }] as const;
    const { exporters } = errors.addTo(summary(rows.map(row)), 5_000, 5_000);
    expect(exporters.map(({ error }) => error)).toEqual(["a", "a", undefined, undefined]);
  });
});

describe("exporter errors in an encoded report", () => {
  const received = (exporters: ExporterFlow[]): readonly ExporterFlow[] | undefined => {
    const report = decodeReport(encodeReport(summary(exporters)), maskError);
    return report !== undefined && "run" in report ? report.exporters : undefined;
  };
  const many = (length: number, idChars: number, more: Partial<ExporterFlow>): ExporterFlow[] =>
    Array.from({ length }, (_, i) => row({ id: String(i).padEnd(idChars, "x"), ...more }));

  it("are masked and limited in size again when the report is decoded", () => {
    const errors = ["\u001B[2Jtoken=abc\0\uD800", "word ".repeat(300), "word ".repeat(500), "\n"];
    const shown = received(errors.map((error, i) => row({ id: `e${i}`, error })))?.map(({ error }) => error);
    expect(shown?.map((it) => it?.length)).toEqual([expect.any(Number), 296, undefined, undefined]);
    expect(shown?.[0]).toMatch(/^[ -~\uFFFD]+$/);
    expect(maskError("\u001B[2J token=abc")).toBe("[2J token=[masked]");
    expect(received(many(30, 3, { error: "a" }))?.filter(({ error }) => error === "a")).toHaveLength(20);
  });

  it("are dropped from an oversized report before the byte counts, and the item counts are kept", () => {
    const error = "word ".repeat(60);
    expect(received(many(150, 3, { bytes: 1, error }))).toEqual(many(150, 3, { bytes: 1 }));
    expect(received(many(200, 128, { bytes: 1e12, error }))).toEqual(many(200, 128, {}));
  });
});

it("joined samples keep the latest error, and rates have none", () => {
  const samples = ["a", "b"].map((error) => ({ ...summary([row({ failed: 1, error })]), atMs: 0 }));
  expect(joinRecent(samples, 60_000)?.exporters).toEqual([row({ failed: 2, error: "b" })]);
  expect(sumRates(samples).exporters).toEqual([{ ...row({ failed: 0.4, queueCapacity: 2_000 }), hosts: 2 }]);
});
