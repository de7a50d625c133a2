/** A user who decides on a hold needs a sample, and the canary may be the only host that consents. */
import { expect, test } from "vitest";
import { admit } from "../../src/domain/rollout/admission/admit.ts";
import { readSamplingFacts } from "../../src/store/diagnostics/sample-hosts.ts";
import { useDatabase, type Database } from "./support/database.ts";
import { CANARY, must, REST } from "./support/examples.ts";
import { World } from "./support/world.ts";

let database: Database;
useDatabase((it) => (database = it));

test.each([
  ["baking", {}, ["baking", 102, "observed"]],
  ["held", { isIdle: true }, ["paused", 102, "admitted"]],
  ["reverted", { losesWith: 102 }, ["paused", 100, "admitted"]],
])("a sample of a canary that is %s", async (_, behavior, expected) => {
  const world = await World.create(database, { hosts: 3, hasFlow: true });
  await world.commit({});
  await world.wait(11);
  const policy = {
    waves: [{ ...CANARY, bake: "60m" as const }, REST],
    dataFlow: { returnAfter: "never" },
  };
  await world.commit({ batch: 102, policy });
  const canary = Object.assign(must(world.hosts.find(({ config }) => config?.batch === 102)), behavior);
  for (const minutes of [11, 11]) await world.wait(minutes);
  const { fleet, state } = must(world.newest);
  const answer = admit(await readSamplingFacts(database.pool, fleet, canary.uid, new Date(world.clock.ms())));
  expect([state, canary.config?.batch, answer.is === "waits" ? answer.code : answer.is]).toEqual(expected);
  // The sample's reloads reset the counters, which must neither lift the hold nor revert the host.
  for (const minutes of [1, 11]) {
    canary.startedMs = world.clock.ms();
    await world.wait(minutes);
    expect([world.newest?.state, canary.config?.batch]).toEqual(expected.slice(0, 2));
  }
});
