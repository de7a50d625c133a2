/** What a stop blocks, and what it must not block. */
import { beforeEach, describe, expect, test } from "vitest";
import { useDatabase, type Database } from "./support/database.ts";
import { APPROVED, AT_ONCE, CHANGES, helpersOf, must, REST, UNGATED } from "./support/examples.ts";
import { OFFLINE_MINUTES } from "./support/repository.ts";
import { World } from "./support/world.ts";

let database: Database;
let world: World;
useDatabase((it) => (database = it));
const { accept, count, hostWith } = helpersOf(() => world);

beforeEach(async () => {
  world = await World.create(database, { hosts: 3 });
  await world.commit({});
});

describe.each(CHANGES)("a bad $part", ({ bad }) => {
  test("a user's pause is stored while the server has paused for an offline host", async () => {
    await world.setConnected(world.hosts, false);
    await world.commit({ ...bad, policy: { ...UNGATED, offline: "wait" } });
    await world.wait(OFFLINE_MINUTES + 1);
    expect(world.newest?.holds.operator?.by).toBe("system");
    await world.control("pause");
    await world.setConnected(world.hosts, true);
    await world.commit({ sampling: 2 });
    expect([world.newest?.state, count(bad)]).toEqual(["paused", 0]);
  });

  test.each(["rollback", "abort"] as const)("a retry after %s asks for its approval again", async (stop) => {
    const waves = [{ name: "two", upTo: 2, approval: "required", bake: "30m" } as const, REST];
    await world.commit({ ...bad, policy: { waves } });
    const second = must(world.hosts.find(({ name }) => name === world.newest?.targets[1]?.host));
    await world.setConnected(second, false);
    await accept("approve");
    await accept(stop);
    await world.setConnected(second, true);
    const updated = count(bad);
    await accept("retry", stop === "rollback" ? { reapply: true } : {});
    await world.wait(60);
    expect([world.newest?.state, count(bad)]).toEqual(["waiting_approval", updated]);
    await accept("approve");
    expect(count(bad)).toBe(2);
  });
});

describe("a commit with two settings", () => {
  beforeEach(() => world.commit({ batch: 102, sampling: 2, policy: APPROVED }));

  test.each(["rollback", "abort"] as const)("after a user's %s, changing one of them starts paused", async (stop) => {
    await accept(stop);
    await world.commit({ sampling: 3, policy: AT_ONCE });
    expect([world.newest?.state, count({ sampling: 3 })]).toEqual(["paused", 0]);
    await world.commit({ batch: 103 });
    expect(count({ batch: 103, sampling: 3 })).toBe(3);
  });

  test("after an automatic stop, changing one of them is a fix", async () => {
    await world.setHealthy(hostWith({ batch: 102 }), false);
    await world.commit({ sampling: 3, policy: AT_ONCE });
    expect(count({ batch: 102, sampling: 3 })).toBe(3);
  });
});

test("a new host that lost its offer does not get it again after the release was revoked", async () => {
  await world.commit({ version: "0.161.0" });
  const host = await world.join({ behavior: "slow" });
  await world.setConnected(host, false);
  await world.setBehavior(host, "ok");
  await world.setRevoked("0.161.0", true);
  await world.setConnected(host, true);
  await world.wait(1);
  expect([host.version, host.config?.batch]).toEqual(["0.160.0", 100]);
});

describe("resync", () => {
  test.each([false, true])("does not send a rolled-back configuration again (frozen: %s)", async (isFrozen) => {
    await world.commit({ batch: 102, policy: APPROVED });
    const host = hostWith({ batch: 102 });
    await accept("rollback");
    if (isFrozen) await world.freeze("edge");
    const before = world.receipts.length;
    await world.resync(host);
    expect(world.receipts.slice(before).map(({ config }) => config?.batch)).toEqual([100]);
    expect((await world.explain(host)).verdict).not.toBe("in_sync");
  });
});

describe("a new host gets the last known good configuration", () => {
  test("although another new host has failed", async () => {
    await world.join({ behavior: "fails" });
    expect((await world.join()).config?.batch).toBe(100);
  });

  test("although another new host is still applying it, with one slot", async () => {
    await world.commit({ policy: { ...AT_ONCE, maxConcurrent: 1 } });
    await world.join({ behavior: "slow" });
    expect((await world.join()).config?.batch).toBe(100);
  });

  test("although a rollout uses every slot", async () => {
    for (const host of world.hosts) await world.setBehavior(host, "slow");
    await world.commit({ batch: 102, policy: { ...AT_ONCE, maxConcurrent: 1 } });
    expect((await world.join()).config?.batch).toBe(100);
  });
});
