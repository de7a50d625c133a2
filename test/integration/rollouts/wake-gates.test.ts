/** The sweep that signals rollouts whose gates have work. No worker runs during the test, so no gate answers. */
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { createGateWaker } from "../../../src/activities/sweeps/wake-gates.ts";
import { checkGates, WORKFLOW_IDS } from "../../../src/temporal/messages.ts";
import { putArtifact } from "../../support/fakes/row-hosts.ts";
import { createRolloutWorld, type World } from "../../support/worlds/rollout-world.ts";

let world: World;
beforeAll(async () => {
  world = await createRolloutWorld();
  for (const version of ["0.160.0", "0.161.0"]) await putArtifact(world.pool, version);
  await world.begin("configured");
  const worker = await world.startWorker();
  for (const name of ["a", "b"]) await world.hosts.add(name);
  const waves = [
    { name: "canary", upTo: 1 },
    { name: "rest", upTo: "100%", approval: "required" },
  ];
  await world.commit("0.161.0", { waves });
  await world.state(1, "waiting_approval");
  await worker.stop();
});
afterAll(() => world.close());

test("repeats an unanswered signal without another notification, and stops when the host is healthy again", async () => {
  const { pool, client, listener, fleet } = world;
  const log = { info: () => undefined, warn: () => undefined, error: () => undefined };
  // Spy on the client, because signals stay out of the history while a task of the stopped worker is open.
  const handle = client.workflow.getHandle(WORKFLOW_IDS.rollout(fleet, 1));
  const signal = vi.spyOn(handle, "signal");
  const getHandle = vi.spyOn(client.workflow, "getHandle").mockReturnValue(handle);
  const waker = createGateWaker({ pool, client, listener, log, now: () => new Date() });
  const startedMs = Date.now();
  /** Runs a round, and counts all signals so far. */
  const signalsAfter = async (elapsedMs: number, hosts: string[]) => {
    const round = { at: new Date(startedMs + elapsedMs), elapsedMs, hosts, beat: () => undefined };
    await pool.query("update rollout_workflows set watches_gates = false");
    if (await waker.hasWork(round)) await waker.run(round);
    return signal.mock.calls.length;
  };
  const setHealth = (healthy: boolean) => Promise.all(["a", "b"].map((name) => world.hosts.set(name, { healthy })));
  const before = await signalsAfter(0, []);

  await setHealth(false);
  const hosts = world.hosts.list.map(({ uid }) => uid);
  expect(await signalsAfter(0, hosts)).toBe(before + 1);
  expect(await signalsAfter(1_000, hosts)).toBe(before + 1);
  expect(await signalsAfter(3_000, [])).toBe(before + 2);
  await setHealth(true);
  expect(await signalsAfter(6_000, [])).toBe(before + 2);
  expect(signal).toHaveBeenLastCalledWith(checkGates);
  expect(getHandle).toHaveBeenLastCalledWith(handle.workflowId);
});
