/** An operator rolls back or retries just as the workflow ends the rollout. */
import { randomUUID } from "node:crypto";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { applyControl } from "../../../src/store/rollout/controls.ts";
import { transaction } from "../../../src/store/database.ts";
import { endRolloutRow } from "../../../src/store/rollout/rollout-end.ts";
import { progress, refresh, WORKFLOW_IDS } from "../../../src/temporal/messages.ts";
import { createRolloutWorld, type World } from "../../support/worlds/rollout-world.ts";
import { putArtifact } from "../../support/fakes/row-hosts.ts";

let world: World;
beforeAll(async () => {
  world = await createRolloutWorld();
  for (const version of ["0.160.0", "0.161.0"]) await putArtifact(world.pool, version);
});
afterAll(() => world.close());
beforeEach(() => world.begin("configured"));

test.each(["succeeded", "failed"] as const)(
  "an accepted rollback overrides the outcome %s that the workflow had decided but not yet stored",
  async (late) => {
    for (const name of ["h0", "h1"]) await world.hosts.add(name);
    const worker = await world.startWorker();
    const waves = [
      { name: "canary", upTo: 1 },
      { name: "rest", upTo: "100%", approval: "required" },
    ];
    await world.commit("0.161.0", { waves });
    await world.state(1, "waiting_approval");
    await worker.stop();
    const { fleet, pool, client } = world;
    const call = {
      fleet,
      n: 1,
      control: "rollback",
      reason: "bad",
      principal: "ada",
      key: randomUUID(),
      via: "api",
    } as const;
    expect(await applyControl(pool, call, new Date())).toMatchObject({ outcome: "applied" });
    await transaction(pool, (tx) => endRolloutRow(tx, fleet, 1, late, null, new Date()));
    expect(await world.rollout(1)).toMatchObject({ state: "rolling_back", finishedAt: null });
    await client.workflow.getHandle(WORKFLOW_IDS.rollout(fleet, 1)).signal(refresh, { cause: "test" });
    const next = await world.startWorker();
    await world.state(1, "rolled_back");
    expect(await world.hosts.versions()).toEqual({ "0.160.0": 2 });
    await next.stop();
  },
);

test("a retry is answered when the workflow that was about to close continues with it", async () => {
  await world.hosts.add("h0");
  const worker = await world.startWorker();
  await world.commit("0.161.0", { waves: [{ name: "all", upTo: "100%", approval: "required" }] });
  await world.state(1, "waiting_approval");
  const { fleet, pool, client } = world;
  const handle = client.workflow.getHandle(WORKFLOW_IDS.rollout(fleet, 1));
  await world.until("the workflow waits", async () => {
    const view = (await handle.query(progress)) as { state: string } | null;
    return view?.state === "waiting_approval";
  });
  // End the rollout in the database, as the workflow's last activity does. The workflow rereads it only after the
  // retry.
  await transaction(pool, (tx) => endRolloutRow(tx, fleet, 1, "aborted", null, new Date()));
  const call = { fleet, n: 1, control: "retry", principal: "ada", key: randomUUID(), via: "api" } as const;
  expect(await applyControl(pool, call, new Date())).toMatchObject({ reopened: true });
  await handle.signal(refresh, { cause: "test" });
  expect(await world.controls.control(fleet, 1, "retry", {}, "ada", call.key)).toMatchObject({
    status: 200,
    answer: { changed: true },
  });
  await world.state(1, "waiting_approval");
  await world.control("approve");
  expect(await world.state(1, "succeeded")).toMatchObject({ run: 2 });
  await worker.stop();
});

test("a retry that is accepted after the failure was decided still runs", async () => {
  await world.hosts.add("h0", undefined, { script: "fails" });
  const worker = await world.startWorker();
  await world.commit("0.161.0");
  await world.state(1, "failed");
  await worker.stop();
  const { fleet, pool } = world;
  const call = { fleet, n: 1, control: "retry", principal: "ada", key: randomUUID(), via: "api" } as const;
  expect(await applyControl(pool, call, new Date())).toMatchObject({ outcome: "applied" });
  await transaction(pool, (tx) => endRolloutRow(tx, fleet, 1, "failed", null, new Date()));
  expect(await world.rollout(1)).toMatchObject({ finishedAt: null, counts: { pending: 1 } });
});
