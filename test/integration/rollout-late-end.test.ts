/** A person asks for the way back in the moment in which the workflow has decided to end the rollout. */
import { randomUUID } from "node:crypto";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { applyControl } from "../../src/store/rollout/controls.ts";
import { transaction } from "../../src/store/database.ts";
import { endRolloutRow } from "../../src/store/rollout/rollout-end.ts";
import { refresh, WORKFLOW_IDS } from "../../src/temporal/messages.ts";
import { createRolloutWorld, type World } from "../support/worlds/rollout-world.ts";
import { putArtifact } from "../support/fakes/row-hosts.ts";

let world: World;
beforeAll(async () => {
  world = await createRolloutWorld();
  for (const version of ["0.160.0", "0.161.0"]) await putArtifact(world.pool, version);
});
afterAll(() => world.close());
beforeEach(() => world.begin());

test.each(["succeeded", "failed"] as const)(
  "the way back that was accepted is gone, whatever was decided before: %s",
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
