import { expect, test } from "vitest";
import { problemOfRollout } from "./of-rollout.ts";

test("a failed host keeps the cause that it reported when it goes offline later", () => {
  const says = "install: interrupted by a restart of the updater";
  const problem = problemOfRollout({
    fleet: "edge",
    n: 1,
    reason: "1 host failed",
    sinceMs: 1_000,
    total: 1,
    failures: 1,
    hasFailedCheck: false,
    lacksLeader: false,
    isDecided: false,
    endedBy: null,
    notRolledBack: 0,
    awaitedLeader: undefined,
    control: {
      kind: "change",
      state: "failed",
      holds: {},
      ending: null,
      waiting: null,
      passed: [],
      newest: true,
      updated: 0,
      unsuccessful: 1,
    },
    groups: [{ kind: "failed", cause: "install", says, count: 1, hosts: ["edge-1"], todo: null }],
    hosts: [{ uid: "a", hostName: "edge-1", isReverted: false, offlineMs: 60_000, state: null, check: null }],
  });
  expect(problem).toMatchObject({ headline: expect.stringContaining("offline"), evidence: [says] });
});
