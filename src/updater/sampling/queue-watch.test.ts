import { expect, test } from "vitest";
import { TAP_NAME } from "../../domain/sampling/limits.ts";
import { RETRIED_MS, type Queue } from "../../domain/sampling/reload.ts";
import { systemClock } from "../clock.ts";
import { QueueWatch } from "./queue-watch.ts";

const queueOf = (queueCapacity: number): Queue[] => [
  { id: "out", signal: "logs", sent: 1, queueSize: 0, queueCapacity },
];

test.each<[string, Queue[] | undefined, string, boolean[]]>([
  ["an exporter without a queue has retried", queueOf(0), "out", [true, true, false]],
  ["an exporter without counters has retried", [], "out", [true, true, false]],
  ["a queue has drained since its retry", queueOf(1_000), "out", [false, false, false]],
  ["only the tap has failed", queueOf(0), `otlp_http/${TAP_NAME}-0`, [false, false, false]],
  ["the metrics are unreadable", undefined, "", [true, true, true]],
])("whether a reload waits if %s", async (_, queues, failed, expected) => {
  const [log, waits] = [[failed], [] as boolean[]];
  let nowMs = 0;
  const clock = { ...systemClock, monotonicMs: () => nowMs };
  const watch = new QueueWatch(
    async () => queues,
    async () => log.splice(0),
    clock,
  );
  for (nowMs of [0, 5_000, RETRIED_MS]) {
    const { reason, delayMs } = await watch.check();
    expect(reason !== undefined).toBe(delayMs > 0);
    waits.push(delayMs > 0);
  }
  expect(waits).toEqual(expected);
});
