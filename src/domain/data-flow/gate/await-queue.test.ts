import { expect, test } from "vitest";
import type { ExporterFlow } from "../summary.ts";
import { topologyOf } from "../topology.ts";
import { encodeReport } from "../wire.ts";
import { awaitedBacklog, exemptionsOf, overdueOf, type Backlog } from "./await-queue.ts";
import { changeBetween } from "./flow-change.ts";
import { decideOnQueues } from "./stranded-queues.ts";

const NOW = 1e7;
function backlog(counts: Partial<ExporterFlow>, stalledForMs = 60_000, edit: object = {}, from = {}): Backlog | null {
  const topology = (otlp: object) =>
    topologyOf({ exporters: { otlp }, service: { pipelines: { logs: { receivers: ["in"], exporters: ["otlp"] } } } });
  const exempt = exemptionsOf([changeBetween(topology(from), topology({ ...from, ...edit }), true)]);
  const exporter = { id: "otlp", signal: "logs" as const, sent: 0, failed: 0, queueSize: 5, queueCapacity: 9 };
  const sample = { run: "a", uptimeMs: NOW, windowMs: 5_000, memoryBytes: null, restarts: 0 };
  const report = encodeReport({ ...sample, receivers: [], processors: [], exporters: [{ ...exporter, ...counts }] });
  return awaitedBacklog({ report, atMs: NOW, sinceMs: NOW - stalledForMs, exempt, allowances: [] });
}
const SLOW = { sent: 300, queueSize: 66, queueCapacity: 1_000 };

test.each([
  ["a dead backend", () => backlog({})],
  ["an exporter whose change only tunes it", () => backlog({}, 60_000, { timeout: "1s" })],
  ["a backend that is slower than its traffic", () => backlog(SLOW)],
  ["an exporter that has given up its oldest requests", () => backlog({ failed: 1 })],
  ["a slow backend whose queue overflows", () => backlog({ ...SLOW, failed: 1 })],
  ["an outage of two hours", () => backlog({}, 7_200_000)],
])("a host waits for %s", (_name, run) => {
  expect(run()?.queues).toEqual([{ signal: "logs", id: "otlp" }]);
});

test.each([
  ["a persistent queue", () => backlog(SLOW, 60_000, {}, { sending_queue: { storage: "file_storage" } })],
  ["a slow backend that the change replaces", () => backlog(SLOW, 60_000, { endpoint: "b" })],
  ["a request in flight", () => backlog({}, 0)],
  ["an exporter that delivers", () => backlog({ sent: 1 })],
  ["an exporter whose data is rejected at once", () => backlog({ failed: 1, queueSize: 0 })],
  ["the next batch of such an exporter", () => backlog({ failed: 1, isBatching: true })],
  ["a change that may repair the exporter", () => backlog({}, 60_000, { endpoint: "b:4317" })],
])("no host waits for %s", (_name, run) => {
  expect(run()).toBeNull();
});

test.each([
  ["a short outage", 1_799_000, NOW, { is: "pass" }],
  ["a long outage", 1_800_000, NOW, { is: "hold", flow: "queued_data" }],
  ["an updater that has stopped reporting", 1_800_000, NOW + 600_000, { is: "pass" }],
])("the verdict on %s", (_name, stalledForMs, nowMs, verdict) => {
  const hosts = [{ name: "a", queues: overdueOf(backlog({}, stalledForMs), undefined) }];
  expect(decideOnQueues(hosts, { is: "pass" }, nowMs)).toMatchObject(verdict);
});
