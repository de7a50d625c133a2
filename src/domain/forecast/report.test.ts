import { expect, test } from "vitest";
import type { StreamForecast } from "./compare-stream.ts";
import { reportOf, type LiveRate, type Variant } from "./report.ts";

const FIGURES = { items: -0.38, bytes: -0.52, sampleItems: 1_000, sampleBytes: 500_000, uncovered: [] as string[] };
const RATE: LiveRate = { exporter: "old", signal: "logs", itemsPerSecond: 1_000, bytesPerSecond: 912_500 };
function variant(agent: string, figures = {}, more: Partial<StreamForecast> = {}): Variant {
  const stream = { id: "main", oldId: "old", signal: "logs", trend: "fewer", isBuiltIn: false, findings: [] } as const;
  return {
    agents: [agent],
    effects: [],
    notes: [],
    streams: [{ ...stream, findings: [], lost: [], gone: [], figures: { ...FIGURES, ...figures }, ...more }],
  };
}

test("scales the shares by the live rates of the exporter's former ID", () => {
  const { streams, effects } = reportOf("shop", [variant("a"), variant("b")], [RATE]);
  expect(streams).toMatchObject([{ items: -0.38, itemsPerDay: -32_832_000, bytesPerDay: -40_996_800_000 }]);
  expect(effects).toEqual([{ code: "volume", message: expect.stringMatching(/−38%.*−52%.* 41 GB /) }]);
});

test("uses the sample's size per item where hosts report no bytes", () => {
  const { streams } = reportOf("shop", [variant("a")], [{ ...RATE, bytesPerSecond: null }]);
  expect(streams[0]?.bytesPerDay).toBe(-0.52 * 500 * 1_000 * 86_400);
});

test.each([
  ["a receiver is not covered", [variant("a", { uncovered: ["file_log"] })]],
  ["configurations disagree", [variant("a"), variant("b", { items: -0.1 })]],
  ["one configuration is unchanged", [variant("a"), variant("b", { items: 0, bytes: 0 }, { trend: "same" })]],
])("has no figure for the fleet if %s", (_, variants) => {
  const { streams, effects } = reportOf("shop", variants, [RATE]);
  expect(streams).toEqual([{ exporter: "main", signal: "logs", items: null, bytes: null, records: 0 }]);
  expect(JSON.stringify(effects)).not.toContain("a day");
});

test("ignores what batching does to the size", () => {
  expect(reportOf("shop", [variant("a", { items: 0, bytes: 0.01 }, { trend: "same" })], [RATE]).effects).toEqual([]);
});
