/** A server upgrade, and a downgrade by one release, in the middle of a rollout (docs/adr/0012). */
import { afterAll, beforeAll, beforeEach, expect, test, vi } from "vitest";
import { startSingletons } from "../../../src/server/singletons.ts";
import { WORKFLOW_IDS } from "../../../src/temporal/messages.ts";
import { putArtifact } from "../../support/fakes/row-hosts.ts";
import { createRolloutWorld, type World } from "../../support/worlds/rollout-world.ts";
import { bundleOf, type Bundle } from "../../support/workflows/bundles.ts";

let world: World;
let next: Bundle;
beforeAll(async () => {
  next = await bundleOf("test/support/workflows/next-release.workflow.ts");
  world = await createRolloutWorld();
  for (const version of ["0.160.0", "0.161.0"]) await putArtifact(world.pool, version);
});
afterAll(() => world.close());
beforeEach(() => world.begin("configured"));

const WAVES = [
  { name: "canary", upTo: 1 },
  { name: "rest", upTo: "100%", approval: "required" },
];
const describeRollout = () => world.client.workflow.getHandle(WORKFLOW_IDS.rollout(world.fleet, 1)).describe();

/** Starts a rollout to three hosts, and waits until the canary is updated and the next wave needs approval. */
async function waitForApproval(): Promise<void> {
  for (const name of ["h0", "h1", "h2"]) await world.hosts.add(name);
  await world.commit("0.161.0", { waves: WAVES });
  await world.state(1, "waiting_approval");
}
async function finish(): Promise<void> {
  await world.control("approve", { wave: "rest" });
  await world.state(1, "succeeded");
  expect((await world.targets(1)).map((target) => target.attempts.length)).toEqual([1, 1, 1]);
  expect(await world.hosts.versions()).toEqual({ "0.161.0": 3 });
}

test("a waiting rollout continues in the same workflow run after a server upgrade", async () => {
  const before = await world.startWorker();
  await waitForApproval();
  const { runId } = await describeRollout();
  await before.stop();
  const after = await world.startWorker(next);
  await finish();
  expect((await describeRollout()).runId).toBe(runId);
  await after.stop();
});

test("after a server downgrade, a rollout that cannot replay restarts from the database, with no repeats or skips [V29]", async () => {
  const after = await world.startWorker(next);
  await waitForApproval();
  const { runId } = await describeRollout();
  await after.stop();
  const before = await world.startWorker();
  const { client } = world;
  // Any event makes the workflow replay. Here it is the `refresh` signal that the planner sends after a change.
  await client.workflow.getHandle(WORKFLOW_IDS.rollout(world.fleet, 1)).signal("refresh", { cause: "test" });
  await world.until("its first run has failed", async () => {
    const { status } = await client.workflow.getHandle(WORKFLOW_IDS.rollout(world.fleet, 1), runId).describe();
    return status.name === "FAILED";
  });
  await client.workflow.getHandle(WORKFLOW_IDS.reconcile).signal("poke", { cause: "test" });
  await world.until("it runs again", async () => {
    const now = await describeRollout();
    return now.status.name === "RUNNING" && now.runId !== runId;
  });
  await finish();
  await before.stop();
});

test("a singleton workflow that has ended is restarted, and running ones are left alone", async () => {
  const { workflow } = world.client;
  const keep = () => startSingletons(world.client, { gitops: { pollIntervalMs: 60_000 } });
  await keep();
  const { runId } = await workflow.getHandle(WORKFLOW_IDS.artifactRetention).describe();
  await workflow.getHandle(WORKFLOW_IDS.gitSync).terminate("its history did not fit");
  // Temporal would store a history for each start of a running workflow.
  const start = vi.spyOn(workflow, "start");
  await keep();
  expect(start.mock.calls.map(([type]) => type)).toEqual(["gitSync"]);
  start.mockRestore();
  expect((await workflow.getHandle(WORKFLOW_IDS.gitSync).describe()).status.name).toBe("RUNNING");
  expect((await workflow.getHandle(WORKFLOW_IDS.artifactRetention).describe()).runId).toBe(runId);
});
