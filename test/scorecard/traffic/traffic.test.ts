/** The traffic scorecard itself, on a small folder of generated counts. The public series are not part of the repository. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { CHANGES } from "./changes.ts";
import { goalsOf, runTrials } from "./score.ts";
import { readSeries, seeded } from "./series.ts";
import { runServiceTrials, SERVICE_CHANGES, serviceGoalsOf } from "./services.ts";

const folder = mkdtempSync(join(tmpdir(), "myriarch-traffic-"));
afterAll(() => rmSync(folder, { recursive: true }));

function seriesOf(rows: string[]) {
  writeFileSync(join(folder, "series.csv"), "series,kind,interval,length,source\na,made,60,12000,generated\n");
  writeFileSync(join(folder, "made.csv"), ["time,series,count", ...rows].join("\r\n"));
  return readSeries(folder);
}
const random = seeded(1);
const MINUTES = Array.from({ length: 200 }, (_, at) => at);

test.each([
  ["even", MINUTES.map((at) => `${60 * at},a,${Math.round(500 + 100 * random())}`)],
  ["periodic", MINUTES.filter((at) => at % 5 === 0).map((at) => `${60 * at},a,40`)],
])("the gate meets every goal on %s traffic", (_, rows) => {
  const trials = runTrials(seriesOf(rows), 1, 1);
  expect(trials).toHaveLength(CHANGES.length);
  expect(goalsOf(trials).filter(({ isMet }) => !isMet)).toEqual([]);
  const services = runServiceTrials(seriesOf(rows), 1, 1);
  expect(services).toHaveLength(SERVICE_CHANGES.length);
  expect(serviceGoalsOf(services).filter(({ isMet }) => !isMet)).toEqual([]);
});

test("a gate that passes everything misses the goals for harm", () => {
  const verdict = { outcome: "passed", isStopped: false, stopMs: null, says: "", rule: "" } as const;
  const goals = goalsOf(CHANGES.map((change) => ({ kind: "made", change, verdict })));
  expect(goals.filter(({ isMet }) => !isMet).map(({ most }) => most)).toEqual([0, 0, 0.2, 0.1]);
});

test("a row outside its series is refused with its line", () => {
  expect(() => seriesOf(["0,a,1", "12000,a,1"])).toThrow("made.csv:3");
});
