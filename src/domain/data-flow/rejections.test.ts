import { describe, expect, it } from "vitest";
import type { TimedReading } from "./meter.ts";
import { joinRecent } from "./rates.ts";
import { DEFAULT_SAMPLING, logSamplingOf, PARTIAL_SUCCESS, rejectionIn, type Rejection } from "./rejection-log.ts";
import type { LogExcerpt } from "./rejections.ts";
import { FlowReporter } from "./reporter.ts";
import { decodeReport, encodeReport } from "./wire.ts";

describe("a log line", () => {
  const ts = "2026-12-27T11:00:00.250+0100";
  const fields = { "otelcol.component.id": "otlp/a", message: "too old", dropped_data_points: 7 };
  const json = (more = {}): string => JSON.stringify({ level: "warn", ts, msg: PARTIAL_SUCCESS, ...fields, ...more });
  const text = `${ts}\twarn\totlpexporter@v0.164.0/otlp.go:140\t${PARTIAL_SUCCESS}\t${JSON.stringify(fields)}`;
  const copies = (msg: string): string[] => [
    msg,
    JSON.stringify({ level: "info", ts: 1, logger: "supervisor.collector", msg }),
    `${ts}\tinfo\tsupervisor.collector\tcommander/commander.go:219\t${msg}`,
  ];

  it.each([json(), text].flatMap(copies))("is a rejection: %s", (line) => {
    const atMs = Date.parse("2026-12-27T10:00:00.250Z");
    expect(rejectionIn(line)).toEqual({ atMs, id: "otlp/a", signal: "metrics", items: 7 });
  });

  it.each([
    ["printed as telemetry", JSON.stringify({ level: "info", ts, msg: json() })],
    ["printed as telemetry on the console", `Body: Str(${text})`],
    ["cut off", json().slice(0, -1)],
    ["negative", json({ dropped_data_points: -1 })],
    ["without a time", json({ ts: "" })],
  ])("is no rejection when %s", (_, line) => {
    expect(copies(line).flatMap((copy) => rejectionIn(copy) ?? [])).toEqual([]);
  });
});

it("takes the sampling from the configuration", () => {
  expect(logSamplingOf(undefined)).toEqual(DEFAULT_SAMPLING);
  expect(logSamplingOf({ logs: { sampling: { tick: "1m", initial: 3 } } })).toEqual({ tickMs: 60_000, initial: 3 });
});

const RUN = { newRun: "a", restarts: 0 };
const reading = (atMs: number, sent: number, uptimeMs = atMs): TimedReading => ({
  fromMs: atMs,
  toMs: atMs,
  uptimeMs,
  memoryBytes: null,
  receivers: [],
  processors: [],
  exporters: [{ id: "otlp", signal: "logs", sent, failed: 0, queueSize: 0, queueCapacity: 0 }],
});
const at = (atMs: number, items: number, id = "otlp"): Rejection => ({ atMs, id, signal: "logs", items });
const burst = (length: number, items: number, id?: string): Rejection[] =>
  Array.from({ length }, (_, i) => at(1_000 + i, items, id));

/** Four windows of 5 s and 100 items, as the server decodes them. */
function windows(excerpt: LogExcerpt, ageMs = 0) {
  const reporter = new FlowReporter();
  reporter.noteLog(excerpt);
  return [1, 2, 3, 4].flatMap((n) => {
    const report = reporter.noteReading(reading(n * 5_000, n * 100, ageMs + n * 5_000), RUN);
    const decoded = report && decodeReport(encodeReport(report));
    return decoded !== undefined && "run" in decoded ? { ...decoded, atMs: n * 5_000 } : [];
  });
}

describe("data flow reports", () => {
  const unsampled = logSamplingOf({ logs: { sampling: { enabled: false } } });
  // The expected string has one entry per window: `failed`, or `failed?maybeRejected`.
  it.each<[string, LogExcerpt, string]>([
    ["count a rejection once, in its window", { rejections: [at(4_999, 3), at(5_001, 4)] }, "3 4 0 0"],
    [
      "count a rejection in the next window if the counters lag behind the log",
      { rejections: [at(1_000, 100), at(4_999, 20)] },
      "100 20 0 0",
    ],
    ["never count more rejected items than were sent", { rejections: [at(1_000, 900)] }, "100 0 0 0"],
    ["ignore the previous run", { rejections: [at(-1, 5)] }, "0 0 0 0"],
    ["are certain below the sampling limit", { rejections: burst(9, 2) }, "18 0 0 0"],
    [
      "mark items as possibly rejected until a saturated sampling tick ends",
      { rejections: burst(10, 2) },
      "20?80 0?100 0?100 0",
    ],
    ["are certain without sampling", { rejections: burst(20, 2), sampling: unsampled }, "40 0 0 0"],
    ["ignore mere warnings", { rejections: burst(10, 0) }, "0 0 0 0"],
    ["ignore another exporter", { rejections: burst(10, 2, "otlp/b") }, "0 0 0 0"],
    [
      "count other exporters' lines toward the sampling limit",
      { rejections: [...burst(9, 0, "otlp/b"), at(2_000, 1)] },
      "1?99 0?100 0?100 0",
    ],
    [
      "mark items as possibly rejected after a gap in the log",
      { rejections: [at(1_000, 1)], hasGap: true },
      "1?99 0 0 0",
    ],
    ["ignore a gap without rejections", { rejections: [], hasGap: true }, "0 0 0 0"],
  ])("%s", (_, excerpt, expected) => {
    const rows = windows(excerpt).flatMap(({ exporters }) => exporters);
    expect(rows.map((row) => [row.failed, row.maybeRejected ?? []].flat().join("?")).join(" ")).toBe(expected);
    for (const { sent, failed } of rows) expect(sent + failed).toBe(100);
  });

  it("leave out rejections from before the first window", () => {
    expect(windows({ rejections: [at(4_999, 5)] }, 600_000)[0]?.exporters).toMatchObject([{ failed: 0 }]);
  });

  it("add up when joined", () => {
    const joined = joinRecent(windows({ rejections: burst(10, 2) }), 60_000);
    expect(joined?.exporters).toMatchObject([{ sent: 380, failed: 20, maybeRejected: 280 }]);
  });

  it("need the log only after an export", () => {
    const reporter = new FlowReporter();
    expect(reporter.needsLog(reading(5_000, 0))).toBe(false);
    reporter.noteReading(reading(5_000, 7), RUN);
    const next = [reading(9_000, 7), reading(9_000, 8), reading(9_000, 7, 1_000)];
    expect(next.map((one) => reporter.needsLog(one))).toEqual([false, true, true]);
  });
});

it("reads sampling settings that were parsed as bigints", () => {
  expect(logSamplingOf({ logs: { sampling: { initial: 2n } } }).initial).toBe(2);
});
