import { expect, test } from "vitest";
import { dataFlow } from "../../gitops/kinds/data-flow.ts";
import { baselineOf, NO_BASELINE } from "../gate/baseline.ts";
import { checkHost } from "../gate/check-host.ts";
import { changeBetween } from "../gate/flow-change.ts";
import { startCheck } from "../gate/flow-check.ts";
import { freezeFlowPolicy } from "../gate/flow-policy.ts";
import type { FlowSample } from "../summary.ts";
import { topologyOf } from "../topology.ts";

const batchOf = (timeout: string) =>
  topologyOf({
    processors: { batch: { timeout } },
    service: { pipelines: { logs: { receivers: ["otlp"], processors: ["batch"], exporters: ["otlp_http"] } } },
  });

function sampleAt(atMs: number): FlowSample {
  const sent = atMs <= 0 ? 150 : atMs % 60_000 === 5_000 && atMs > 5_000 ? 1_800 : 0;
  return {
    atMs,
    run: String(atMs > 0),
    uptimeMs: atMs > 0 ? atMs : atMs + 1e6,
    windowMs: 5_000,
    memoryBytes: null,
    restarts: 0,
    receivers: [{ id: "otlp", signal: "logs", accepted: 150, refused: 0 }],
    processors: [],
    exporters: [{ id: "otlp_http", signal: "logs", sent, failed: 0, queueSize: 0, queueCapacity: 1_000 }],
  };
}

test("a long batch is no loss, also after the health wait has ended", () => {
  const all = Array.from({ length: 100 }, (_, at) => sampleAt((at - 60) * 5_000));
  const until = (ms: number) => all.filter(({ atMs }) => atMs <= ms);
  const baseline = baselineOf(until(0), 0) ?? NO_BASELINE;
  const [policy, change] = [freezeFlowPolicy(dataFlow.parse({})), changeBetween(batchOf("1s"), batchOf("60s"), true)];
  const fixed = { baseline, policy, change, offeredMs: 0, comparisonHosts: [], isWaived: false };
  let check = startCheck(baseline, undefined);
  for (let nowMs = 5_000; nowMs < 200_000; nowMs += 5_000) {
    ({ check } = checkHost({
      ...fixed,
      check,
      nowMs,
      changedMs: nowMs < 70_000 ? 2_000 : 70_000,
      samples: until(nowMs),
    }));
    expect(["checking", "passed", "suspect"]).toContain(check.state);
  }
});
