import { expect, test } from "vitest";
import { encodeReport } from "../wire.ts";
import { decideOnQueues, needsFreshReport, strandAllowances, undrainedOf, type Stranding } from "./stranded-queues.ts";

const otlp = { id: "otlp", signal: "logs" as const, sent: 0, failed: 0, queueSize: 0, queueCapacity: 1e6 };
function host(config: string, queue: object | null): Stranding {
  const sample = {
    run: "a",
    uptimeMs: 1e7,
    windowMs: 5_000,
    memoryBytes: null,
    restarts: 0,
    receivers: [],
    processors: [],
  };
  const latest = queue && { report: encodeReport({ ...sample, exporters: [{ ...otlp, ...queue }] }), atMs: 0 };
  const uses = { fed: "fed", draining: "draining", kept: "kept" } as const;
  return { config, latest, rollouts: [{ queues: [{ ...otlp, uses }], gate: null, resumed: [] }] };
}

test.each([
  ["fed", {}, [true]],
  ["fed", null, [true]],
  ["unread", {}, [true]],
  ["unread", { id: "other" }, []],
  ["draining", {}, []],
  ["draining", { queueSize: 1, isBatching: true }, [false]],
  ["draining", { sent: 1 }, [false]],
  ["draining", null, [false]],
  ["kept", { queueSize: 500 }, []],
])("a queue that is %s, with the report %j, waits as fed: %j", (config, queue, expected) => {
  expect(undrainedOf(host(config, queue)).map(({ isFed }) => isFed)).toEqual(expected);
});

test("a fresh report is awaited, unless the updater has stopped", () => {
  expect([2_000, 30_000, 600_000].map((ms) => needsFreshReport(host("draining", {}), ms))).toEqual([
    false,
    true,
    false,
  ]);
});

test("queues hold a rollout, and can be given up, only when no host can proceed", () => {
  const waiting = [{ name: "a", queues: [{ ...otlp, isFed: false }] }];
  const mixed = [...waiting, { name: "b", queues: [] }];
  expect(
    [waiting, mixed].map((it) => [decideOnQueues(it, { is: "pass" }, 0), strandAllowances(it).length]),
  ).toMatchObject([
    [{ is: "hold", flow: "undrained", untilMs: 10_000 }, 1],
    [{ is: "pass" }, 0],
  ]);
});
