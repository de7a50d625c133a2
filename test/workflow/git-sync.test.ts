import { Context } from "@temporalio/activity";
import { ApplicationFailure } from "@temporalio/common";
import type { WorkflowHandle, WorkflowHandleWithFirstExecutionRunId } from "@temporalio/client";
import type { TestWorkflowEnvironment } from "@temporalio/testing";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from "vitest";
import type {
  Applied,
  FetchInput,
  Fetched,
  GitopsActivities,
  Judgement,
  RevisionRef,
} from "../../src/activities/gitops/gitops.ts";
import { gitSync, type GitSyncInput } from "../../src/workflows/git-sync.ts";
import { poke, progress, QUEUES, WORKFLOW_IDS } from "../../src/temporal/messages.ts";
import { createTimeSkippingEnvironment } from "../support/workflows/time-skipping.ts";
import { causes } from "../support/workflows/git-sync.workflow.ts";
import { bundleOf, type Bundle } from "../support/workflows/bundles.ts";
import { eventually } from "../support/eventually.ts";
import { startWorkers } from "../support/workflows/workflow-run.ts";

/** Polls take real time, because the test server's clock does not skip reliably past terminated runs. */
const POLL_MS = 200;
let environment: TestWorkflowEnvironment;
let bundle: Bundle;
let stop: () => Promise<void>;

/** The repository and database state that the fake activities read. */
type World = {
  head: string;
  applied: string | null;
  rejected: string | null;
  invalid: Set<string>;
  away: string | null;
  calls: string[];
  /** The results of the next `recordHistory` calls. */
  history?: (boolean | "fails")[];
  isOldWorker?: boolean;
  during?: (() => Promise<void>) | undefined;
};
let world: World;

const activities: GitopsActivities = {
  parkPolling: () => Promise.reject(new Error("these fetches do not allow parking")),
  watchRepository: ({ pollIntervalMs }) =>
    world.isOldWorker === true
      ? Promise.reject(new Error("unknown activity"))
      : Context.current().sleep(pollIntervalMs),
  async fetchRevision({ again }: FetchInput): Promise<Fetched> {
    world.calls.push(again ? "fetch again" : "fetch");
    if (world.away !== null)
      throw ApplicationFailure.create({ type: "sync_failed", message: world.away, nonRetryable: true });
    const unchanged = world.head === world.applied || (!again && world.head === world.rejected);
    return {
      commit: world.head,
      author: "kim",
      subject: `subject ${world.head}`,
      unchanged,
      generation: 1,
      pollIntervalMs: null,
      needsHistory: world.history !== undefined,
    };
  },
  async validateRevision({ commit }: RevisionRef): Promise<Judgement> {
    world.calls.push(`validate ${commit}`);
    await world.during?.();
    if (!world.invalid.has(commit)) return { valid: true, errors: 0, warnings: 0, first: null };
    world.rejected = commit;
    return { valid: false, errors: 2, warnings: 0, first: "fleets/a.yaml:3: unknown_field: x" };
  },
  async applyRevision({ commit }: RevisionRef): Promise<Applied> {
    world.calls.push(`apply ${commit}`);
    world.applied = commit;
    return { applied: true, because: null, added: 1, changed: 0, removed: 0 };
  },
  async recordHistory(): Promise<boolean> {
    world.calls.push("history");
    const answer = world.history?.shift() ?? true;
    if (answer === "fails") throw ApplicationFailure.nonRetryable("timed out", "sync_failed");
    return answer;
  },
  async recordSyncFailure({ message }): Promise<void> {
    world.calls.push(`failed: ${message}`);
  },
};

beforeAll(async () => {
  environment = await createTimeSkippingEnvironment();
  bundle = await bundleOf("test/support/workflows/git-sync.workflow.ts");
});
afterAll(() => environment.teardown());
beforeEach(async () => {
  world = { head: "c1", applied: null, rejected: null, invalid: new Set(), away: null, calls: [] };
  stop = await startWorkers({
    env: environment,
    workflowBundle: bundle,
    activities,
    queues: [QUEUES.io, QUEUES.observe],
  });
});
afterEach(async () => {
  for (const id of [WORKFLOW_IDS.gitSync, WORKFLOW_IDS.reconcile]) {
    await environment.client.workflow
      .getHandle(id)
      .terminate()
      .catch((error: Error) => {
        if (error.name !== "WorkflowNotFoundError") throw error;
      });
  }
  await stop();
});

const start = (more: Partial<GitSyncInput> = {}): Promise<WorkflowHandleWithFirstExecutionRunId<typeof gitSync>> =>
  environment.client.workflow.start(gitSync, {
    taskQueue: QUEUES.control,
    workflowId: WORKFLOW_IDS.gitSync,
    args: [{ pollIntervalMs: POLL_MS, ...more }],
  });
const startPlanner = (): Promise<WorkflowHandle> =>
  environment.client.workflow.start("listeningPlanner", {
    taskQueue: QUEUES.control,
    workflowId: WORKFLOW_IDS.reconcile,
  });
/** Waits for `n` more fetches. */
const polls = (n: number): Promise<unknown> => {
  const fetches = (): number => world.calls.filter((call) => call.startsWith("fetch")).length;
  const before = fetches();
  return eventually(`${n} more fetches`, () => fetches() >= before + n);
};

test("a commit is fetched, validated and applied, in this order, and the planner is woken [G47]", async () => {
  const planner = await startPlanner();
  const sync = await start({ pollIntervalMs: 24 * 3_600_000 });
  await eventually("the sync gets there", () => world.applied === "c1");
  await expect.poll(() => planner.query(causes)).toEqual(["snapshot c1"]);
  expect(world.calls).toEqual(["fetch again", "validate c1", "apply c1"]);
  await expect
    .poll(() => sync.query(progress))
    .toMatchObject({ last: { state: "applied", commit: "c1", change: { added: 1 } } });
});

test("the Git history is read after the apply, an incomplete read continues at once, and a failed read does not fail the sync", async () => {
  world.history = [false, "fails"];
  const sync = await start({ pollIntervalMs: 24 * 3_600_000 });
  await eventually("the second read", () => world.history?.length === 0);
  await sync.signal(poke, { cause: "test" });
  await eventually("the next poll", () => world.calls.length >= 8);
  expect(world.calls.slice(2)).toEqual(["apply c1", "history", "fetch", "history", "fetch again", "history"]);
});

test("polling finds the next commit; a head that is already applied is only fetched [G2][G35]", async () => {
  await start();
  await eventually("the sync gets there", () => world.applied === "c1");
  await polls(2);
  expect(world.calls.slice(3).every((call) => call === "fetch")).toBe(true);
  world.head = "c2";
  await polls(1);
  await eventually("the sync gets there", () => world.applied === "c2");
  expect(world.calls.filter((call) => call.startsWith("apply"))).toEqual(["apply c1", "apply c2"]);
});

test("polling continues on a timer while the watcher fails", async () => {
  world.isOldWorker = true;
  await start();
  await polls(3);
});

test("a rejected revision is not applied, and is validated again only on request", async () => {
  world.invalid.add("c1");
  const sync = await start();
  await eventually("the sync gets there", () => world.rejected === "c1");
  await polls(3);
  expect(world.calls.filter((call) => call.startsWith("validate"))).toHaveLength(1);
  expect(world.applied).toBeNull();
  await sync.signal(poke, { cause: "asked by kim" });
  await eventually("the sync gets there", () => world.calls.filter((call) => call === "validate c1").length === 2);
  expect(world.calls).not.toContain("apply c1");
});

test("error text is escaped in the Markdown that Temporal displays", async () => {
  world.away = "![x](https://example.com/x)\n# <b>";
  const sync = await start();
  const details = async () =>
    (await sync.query<{ currentDetails: string }>("__temporal_workflow_metadata")).currentDetails;
  await expect.poll(details).toContain(String.raw`\!\[x\](https://example.com/x) \# \<b\>`);
});

test("an unreadable repository is recorded with the reason, and the first poll after recovery applies [G51]", async () => {
  world.away = "the repository could not be read: no answer within 60 s";
  const sync = await start();
  await eventually("the sync gets there", () => world.calls.includes(`failed: ${world.away}`));
  await expect.poll(() => sync.query(progress)).toMatchObject({ last: { state: "failed", message: world.away } });
  world.away = null;
  await polls(1);
  await eventually("the sync gets there", () => world.applied === "c1");
});

test("a webhook wakes the sync at once, not at the next poll [G2][G36]", async () => {
  const sync = await start({ pollIntervalMs: 24 * 3_600_000 });
  await eventually("the sync gets there", () => world.applied === "c1");
  world.head = "c2";
  await sync.signal(poke, { cause: "webhook" });
  await eventually("the sync gets there", () => world.calls.includes("validate c2"));
  await eventually("the sync gets there", () => world.applied === "c2");
});

test("a webhook that arrives during validation is not lost", async () => {
  world.during = async () => {
    world.during = undefined;
    world.head = "c2";
    await environment.client.workflow.getHandle(WORKFLOW_IDS.gitSync).signal(poke, { cause: "webhook" });
  };
  await start({ pollIntervalMs: 24 * 3_600_000 });
  await eventually("the sync gets there", () => world.applied === "c2");
  expect(world.calls).toEqual(["fetch again", "validate c1", "apply c1", "fetch again", "validate c2", "apply c2"]);
});

test("a commit is applied even if no planner is running", async () => {
  await start();
  await eventually("the sync gets there", () => world.applied === "c1");
  await polls(1);
});

test("the sync continues as new after a number of polls", async () => {
  const sync = await start({ pollsPerRun: 2 });
  const runId = sync.firstExecutionRunId;
  await eventually("the sync gets there", () => world.calls.filter((call) => call === "fetch").length >= 4);
  const now = await environment.client.workflow.getHandle(WORKFLOW_IDS.gitSync).describe();
  expect(now.runId).not.toBe(runId);
  expect(now.historyLength).toBeLessThan(60);
  expect(world.calls.filter((call) => call === "fetch again")).toHaveLength(1);
  world.head = "c2";
  await eventually("the sync gets there", () => world.applied === "c2");
});
