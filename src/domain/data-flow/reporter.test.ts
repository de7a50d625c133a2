import { describe, expect, it } from "vitest";
import type { TimedReading } from "./meter.ts";
import { FlowReporter } from "./reporter.ts";

/** Without `accepted`, the reading has no receiver counter. */
const reading = (atS: number, uptimeS: number, accepted?: number): TimedReading => ({
  fromMs: atS * 1_000,
  toMs: atS * 1_000 + 10,
  uptimeMs: uptimeS * 1_000,
  receivers: accepted === undefined ? [] : [{ id: "otlp", signal: "logs", accepted, refused: 0 }],
  processors: [],
  exporters: [],
  memoryBytes: null,
});

/** Each report as run, window in seconds and accepted count. A run is named by the time of its first reading. */
function reportsOf(readings: readonly TimedReading[]) {
  const reporter = new FlowReporter();
  return readings.map((it) => {
    const report = reporter.noteReading(it, { newRun: String(it.fromMs / 1_000), restarts: 0 });
    if (report === undefined || "unavailable" in report) return report;
    return [report.run, report.windowMs / 1_000, report.receivers[0]?.accepted];
  });
}

describe("windows", () => {
  it.each<[string, TimedReading[], unknown[]]>([
    [
      "the first reading of an old run is only a baseline",
      [reading(0, 900, 72_000), reading(60, 960, 76_800)],
      [undefined, ["0", 60, 4_800]],
    ],
    ["a young run counts from its start", [reading(0, 3, 240)], [["0", 3, 240]]],
    ["an absent counter counts from zero", [reading(0, 900), reading(5, 905, 7)], [undefined, ["0", 5, 7]]],
    ["a restart begins a new run", [reading(0, 900, 72_000), reading(5, 2, 160)], [undefined, ["5", 2, 160]]],
    [
      "a restart shows even if uptime and counters are higher than before",
      [reading(0, 1, 80), reading(5, 4, 320)],
      [
        ["0", 1, 80],
        ["5", 4, 320],
      ],
    ],
    [
      "a counter that decreases gives no window",
      [reading(0, 900, 500), reading(5, 905, 100), reading(10, 910, 150)],
      [undefined, undefined, ["5", 5, 50]],
    ],
    [
      "a counter that disappears gives no window",
      [reading(0, 900, 500), reading(5, 905), reading(10, 910)],
      [undefined, undefined, ["5", 5, undefined]],
    ],
    [
      "a step of the collector's clock gives no window",
      [reading(0, 900, 500), reading(5, 4_505, 900)],
      [undefined, undefined],
    ],
    ["a very short window stays open", [reading(0, 0.25, 20), reading(5, 5.25, 420)], [undefined, ["0", 5.25, 420]]],
    [
      "a very long window is dropped",
      [reading(0, 900, 1), reading(700, 1_600, 2), reading(705, 1_605, 4)],
      [undefined, undefined, ["0", 5, 2]],
    ],
  ])("%s", (_, readings, reports) => {
    expect(reportsOf(readings)).toEqual(reports);
  });
});

describe("the reporting schedule", () => {
  const atRest = (): FlowReporter => {
    const reporter = new FlowReporter();
    reporter.noteReading(reading(0, 3, 1), { newRun: "a", restarts: 0 });
    return reporter;
  };

  it("is a minute at rest, and five seconds for two minutes after a change", () => {
    const reporter = atRest();
    expect(reporter.dueInMs(1_000)).toBe(59_000);
    reporter.noteChange(1_000);
    expect(reporter.dueInMs(1_000)).toBe(4_000);
    reporter.noteReading(reading(120, 123, 2), { newRun: "b", restarts: 0 });
    expect([reporter.dueInMs(120_000), reporter.dueInMs(121_000)]).toEqual([5_000, 59_000]);
  });

  it("reads at once on a watch request, and uses its interval until it expires", () => {
    const reporter = atRest();
    reporter.noteWatch(10_000, { everyMs: 15_000, forMs: 20_000 });
    expect(reporter.dueInMs(10_000)).toBe(0);
    reporter.noteReading(reading(10, 13, 2), { newRun: "b", restarts: 0 });
    expect([reporter.dueInMs(10_000), reporter.dueInMs(30_000)]).toEqual([15_000, 40_000]);
  });

  it("reports a failure when it repeats, and then once a minute", () => {
    const reporter = atRest();
    const reported = [60, 65, 70, 125].map((s) => reporter.noteFailure(s * 1_000, "unreachable"));
    expect(reported).toEqual([undefined, { unavailable: "unreachable" }, undefined, { unavailable: "unreachable" }]);
    expect(reporter.dueInMs(125_000)).toBe(60_000);
  });
});
