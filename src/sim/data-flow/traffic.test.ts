import { expect, it } from "vitest";
import { Traffic, type FlowFault, type TrafficSpec } from "./traffic.ts";

function started(pattern: TrafficSpec["pattern"], fault?: FlowFault, seed = 1): Traffic {
  const traffic = new Traffic(seed, "sim-0001", { pattern, perSecond: 80 });
  traffic.start(0, fault);
  return traffic;
}
const windowsOf = (traffic: Traffic): number[] =>
  Array.from({ length: 600 }, (_, i) => traffic.sample((i + 1) * 5_000)?.receivers[0]?.accepted ?? 0);

it("simulated traffic has the same average with and without bursts, and is repeatable with its seed", () => {
  const [steady, bursty] = [windowsOf(started("steady")), windowsOf(started("bursty"))];
  for (const windows of [steady, bursty]) expect(windows.reduce((a, b) => a + b) / 600 / 400).toBeCloseTo(1, 0);
  expect([Math.min(...steady) >= 379, Math.min(...bursty), Math.max(...bursty) > 1_300]).toEqual([true, 0, true]);
  expect(windowsOf(started("bursty"))).toEqual(bursty);
  expect(windowsOf(started("bursty", undefined, 2))).not.toEqual(bursty);
  expect(Math.max(...windowsOf(started("idle")))).toBe(0);
});

it.each<[FlowFault | undefined, string[]]>([
  [undefined, ["sent"]],
  ["exporter_unreachable", ["queueSize"]],
  ["exporter_rejected", ["failed"]],
  ["filter_drops_all", []],
])("with the fault %s, the only nonzero exporter counters are %j", (fault, moving) => {
  const [exporter] = started("steady", fault).sample(10_000)?.exporters ?? [];
  expect((["sent", "failed", "queueSize"] as const).filter((key) => exporter?.[key] !== 0)).toEqual(moving);
});

it("queues during an outage, and delivers the backlog afterward", () => {
  const traffic = started("steady");
  traffic.setBackendDown(0, true);
  expect(traffic.sample(10_000)?.exporters).toMatchObject([{ sent: 0, failed: 0, queueSize: expect.closeTo(40, -1) }]);
  traffic.setBackendDown(10_000, false);
  expect(traffic.sample(20_000)?.exporters).toMatchObject([{ sent: expect.closeTo(1_600, -3), queueSize: 0 }]);
});

it("reports the signal and the exporter of its spec", () => {
  const traffic = new Traffic(1, "sim-0001", {
    pattern: "steady",
    perSecond: 80,
    signal: "metrics",
    exporter: "debug",
  });
  traffic.start(0);
  expect(traffic.sample(10_000)).toMatchObject({
    receivers: [{ id: "otlp", signal: "metrics" }],
    exporters: [{ id: "debug", signal: "metrics" }],
  });
});
