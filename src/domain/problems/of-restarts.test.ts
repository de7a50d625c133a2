import { expect, test } from "vitest";
import type { LostQueue } from "../flow-graph/queue-loss.ts";
import { addRestartLosses } from "./of-restarts.ts";
import { advice, BARE, type Problem } from "./problem.ts";

const queues: LostQueue[] = [{ exporter: "otlp", signal: "logs", items: null, isCertain: false, wasFull: true }];
const lossIn = (n: number) =>
  ({ fleet: "edge", n, host: "a", hostName: "web-1", atMs: 0, cause: "rollback", queues }) as const;
const paused: Problem = {
  ...BARE,
  id: "rollout_paused edge/2",
  kind: "rollout_paused",
  severity: "error",
  headline: "Paused",
  subject: "edge/2",
  rollout: { fleet: "edge", n: 2 },
  evidence: ["a host failed"],
  action: advice("resume it"),
  page: "/rollouts/edge/2",
};

test("a loss is evidence of its rollout's problem, or else a problem of its own", () => {
  expect(addRestartLosses([paused], [lossIn(1), lossIn(2)])).toMatchObject([
    { ...paused, evidence: ["a host failed", expect.stringContaining("edge/2")] },
    { kind: "restart_loss", rollout: { fleet: "edge", n: 1 } },
  ]);
});
