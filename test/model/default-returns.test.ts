/** Without any setting, a held canary that may be losing data is reverted, whatever else has stopped its rollout. */
import { expect, test } from "vitest";
import { mentioning } from "../support/mentioning.ts";
import { useDatabase, type Database } from "./support/database.ts";
import { CANARY, helpersOf, must, REST } from "./support/examples.ts";
import type { Policy } from "./support/repository.ts";
import { readViews } from "./support/views.ts";
import { World } from "./support/world.ts";

let database: Database;
let world: World;
useDatabase((it) => (database = it));
const { accept, count } = helpersOf(() => world);
const NEW = { batch: 102 };
const COMPLAINT = { kind: "receiver", id: "otlp", type: "log", key: "a", count: 4 } as const;
const hold = () => world.newest?.holds.data_flow?.flow;

/** The collector complains for as long as it has the change. */
async function change(dataFlow: NonNullable<Policy["dataFlow"]> = {}): Promise<void> {
  world = await World.create(database, { hosts: 3, hasFlow: true });
  for (const host of world.hosts)
    host.reports = () => ({
      complaints: { isFromStart: true, rows: host.config?.batch === NEW.batch ? [COMPLAINT] : [] },
    });
  await world.commit({});
  for (const minutes of [1, 4, 4]) await world.wait(minutes);
  await world.commit({ ...NEW, policy: { waves: [{ ...CANARY, bake: "15m" }, REST], dataFlow } });
}

async function pass(minutes: number): Promise<void> {
  for (let minute = 0; minute < minutes; minute += 1) await world.wait(1);
}

test.each([false, true])("a canary that only complains is reverted (paused before its hold: %s)", async (isPaused) => {
  await change();
  if (isPaused) await accept("pause");
  await pass(5);
  expect([hold(), count(NEW)]).toEqual(["unconfirmed", 1]);
  await pass(10);
  expect([hold(), count(NEW)]).toEqual(["unanswered", 0]);
  await accept("resume");
  await pass(22);
  expect([world.newest?.state, count(NEW)]).toEqual(["succeeded", 3]);
});

test("a fix is not held for the revert of a canary that complained", async () => {
  await change();
  await pass(15);
  await world.commit({ batch: 103 });
  await pass(22);
  expect([world.newest?.state, count({ batch: 103 })]).toEqual(["succeeded", 3]);
});

test("with returnAfter: never, the canary keeps the change, and the rollout says so", async () => {
  await change({ returnAfter: "never" });
  await pass(20);
  expect([hold(), count(NEW)]).toEqual(["unconfirmed", 1]);
  const { api, cli } = await readViews(database.pool, must(world.newest), world.clock.tick());
  for (const text of [api.waves[0]?.dataFlow?.noReturn, cli.piped]) expect(text).toEqual(mentioning("returnAfter"));
});
