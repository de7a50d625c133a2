/** Examples of docs/guides/rollback.md: a rollback returns every host that has the change, and counts the others. */
import { describe, expect, test } from "vitest";
import { useDatabase, type Database } from "./support/database.ts";
import {
  APPROVED,
  ASKS_FIRST,
  AT_ONCE,
  CHANGES,
  DAY,
  helpersOf,
  must,
  REST,
  UNTIL_WINDOW_CLOSED,
} from "./support/examples.ts";
import { mentioning } from "../support/mentioning.ts";
import type { Host } from "./support/hosts.ts";
import { EDGE, INSTALLED, type Policy } from "./support/repository.ts";
import { World, type WorldOptions } from "./support/world.ts";

let database: Database;
let world: World;
useDatabase((it) => (database = it));
const { accept, count, hostWith } = helpersOf(() => world);

const states = (): string[] => world.rollouts.filter(({ n }) => n > 0).map(({ state }) => state);

async function createFleet(options: Partial<WorldOptions> = {}): Promise<void> {
  world = await World.create(database, { hosts: 3, ...options });
  await world.commit({});
}

describe.each(CHANGES)("a bad $part that has succeeded", ({ good, bad }) => {
  async function succeed(policy: Policy = AT_ONCE) {
    await createFleet();
    await world.commit({ ...bad, policy });
    expect(count(bad)).toBe(3);
    return must(world.newest);
  }

  test.each([
    ["its revert", good],
    ["an unrelated commit", { sampling: 2 }],
  ])("is rolled back while %s waits for approval", async (_name, change) => {
    const on = await succeed();
    await world.commit({ ...change, policy: ASKS_FIRST });
    await accept("rollback", { on });
    await world.wait(DAY);
    expect([count(good), ...states().slice(0, 2)]).toEqual([3, "rolled_back", "aborted"]);
    expect(states().slice(2)).toEqual(change === good ? [] : ["paused"]);
  });

  test("is rolled back after a newer rollout succeeded, which is undone too", async () => {
    const on = await succeed();
    await world.commit({ sampling: 2 });
    await accept("rollback", { on });
    await world.wait(DAY);
    expect([count({ ...good, sampling: 1 }), ...states()]).toEqual([3, "rolled_back", "superseded", "paused"]);
  });

  test("is rolled back after a rename, and the renamed fleet does not roll it out again", async () => {
    const on = await succeed();
    await world.commit({ fleet: "renamed" });
    await accept("rollback", { on });
    await world.join();
    await world.wait(DAY);
    expect(count(good)).toBe(4);
  });

  test.each(["a freeze", "a closed window"])(
    "is rolled back on a host that joined later, even during %s",
    async (blocker) => {
      const on = await succeed({ ...AT_ONCE, hasWindow: true });
      await world.join();
      expect(count(bad)).toBe(4);
      await (blocker === "a freeze" ? world.freeze("edge") : world.wait(UNTIL_WINDOW_CLOSED));
      await accept("rollback");
      expect([count(good), await world.notRolledBack(on)]).toEqual([4, 0]);
    },
  );

  test("counts as not rolled back on an offline host, until that host returns during a freeze", async () => {
    const on = await succeed();
    const host = await world.join();
    await world.setConnected(host, false);
    await world.freeze(null);
    await accept("rollback");
    await world.wait(DAY);
    expect([states(), await world.notRolledBack(on)]).toEqual([["rolled_back"], 1]);
    await world.setConnected(host, true);
    expect([count(good), await world.notRolledBack(on)]).toEqual([4, 0]);
  });
});

describe("the rollback of a fleet", () => {
  test("undoes the newest change that reached a host, and goes further back only with --to", async () => {
    await createFleet();
    for (const batch of [101, 102, 103]) await world.commit({ batch });
    await world.commit({ batch: 104, policy: ASKS_FIRST });
    for (let i = 0; i < 2; i += 1) await world.rollBackFleet("edge");
    expect(count({ batch: 102 })).toBe(3);
    await world.rollBackFleet("edge", 1);
    expect(count({ batch: 101 })).toBe(3);
    await world.rollBackFleet("edge", 0);
    await world.wait(DAY);
    expect(count({ batch: 100 })).toBe(3);
  });

  test("finds the change under the fleet's former name", async () => {
    await createFleet();
    await world.commit({ batch: 102 });
    await world.commit({ fleet: "renamed" });
    await world.rollBackFleet("renamed");
    expect(count({ batch: 100 })).toBe(3);
  });
});

test("a host that misses two rollbacks leaves the count of both when it returns", async () => {
  await createFleet();
  await world.commit({ batch: 101 });
  await world.commit({ batch: 102 });
  const host = must(world.hosts[0]);
  await world.setConnected(host, false);
  const undone = world.rollouts.slice(-2).toReversed();
  for (const on of undone) {
    await accept("rollback", { on });
    await world.wait(15);
  }
  const counts = () => Promise.all(undone.map((one) => world.notRolledBack(one)));
  expect(await counts()).toEqual([1, 1]);
  await world.setConnected(host, true);
  expect([host.config?.batch, await counts()]).toEqual([100, [0, 0]]);
});

describe("updaters that can downgrade only to their previous version", () => {
  const versionsSentTo = (name: string): string[] =>
    world.receipts.flatMap(({ host, version }) => (host.name === name ? (version ?? []) : []));

  test.each(["current", "released"] as const)("a bad fix of a bad version is rolled back (%s)", async (updater) => {
    await createFleet({ updater });
    await world.commit({ version: "0.162.0", policy: APPROVED });
    await accept("abort");
    await world.commit({ version: "0.163.0" });
    const { name } = hostWith({ version: "0.163.0" });
    await accept("rollback");
    expect([count({ version: INSTALLED }), await world.notRolledBack(must(world.newest))]).toEqual([3, 0]);
    expect(versionsSentTo(name)).toEqual(["0.162.0", INSTALLED, "0.163.0", INSTALLED]);
  });

  describe.each(["0.161.0", "0.163.0"])("a host misses the fix %s, and is a target of a later commit", (fix) => {
    async function missFix() {
      await createFleet();
      await world.commit({ version: "0.162.0", batch: 101, policy: APPROVED });
      await accept("abort");
      const host = hostWith({ version: "0.162.0" });
      await world.setConnected(host, false);
      await world.commit({ version: fix, batch: 102, policy: AT_ONCE });
      await world.wait(2 * DAY);
      await world.commit({ sampling: 2, policy: ASKS_FIRST });
      return host;
    }
    const runsSince = (host: Host, since: number) =>
      world.receipts
        .slice(since)
        .flatMap((one) => (one.host === host && one.version ? [[one.version, one.config?.batch]] : []));

    test("it steps back with its own configuration, so the fix can be rolled back", async () => {
      const host = await missFix();
      const since = world.receipts.length;
      await world.setConnected(host, true);
      await accept("approve");
      expect([world.newest?.state, count({ version: fix, batch: 102, sampling: 2 })]).toEqual(["succeeded", 3]);
      expect(runsSince(host, since)).toEqual([
        [INSTALLED, 100],
        [fix, 102],
      ]);
      await accept("rollback", { on: world.rollouts.at(-2) });
      expect(count({ version: INSTALLED, batch: 100 })).toBe(3);
    });

    test("the rollback of that commit does not take it off the fix", async () => {
      const host = await missFix();
      await world.setConnected(host, true);
      await accept("approve");
      await accept("rollback");
      expect([versionsSentTo(host.name), host.config]).toEqual([
        ["0.162.0", INSTALLED, fix],
        world.hosts.find((one) => one !== host)?.config,
      ]);
    });

    test("it also steps back if that commit is rolled back before the host reconnects", async () => {
      const host = await missFix();
      await accept("approve");
      await world.wait(2 * DAY);
      await accept("rollback");
      await world.wait(60);
      const since = world.receipts.length;
      await world.setConnected(host, true);
      await world.wait(60);
      expect(runsSince(host, since)).toEqual([
        [INSTALLED, 100],
        [fix, 102],
      ]);
      expect(await world.notRolledBack(must(world.newest))).toBe(0);
    });

    test("it gets the fix, and nothing of that commit, if the commit is aborted before the host reconnects", async () => {
      const host = await missFix();
      await accept("abort");
      expect(await world.explain(host)).toMatchObject({ waitsFor: "host", says: mentioning("edge/0") });
      const since = world.receipts.length;
      await world.setConnected(host, true);
      await world.wait(60);
      expect(runsSince(host, since)).toEqual([
        [INSTALLED, 100],
        [fix, 102],
      ]);
      expect(count({ version: fix, batch: 102, sampling: 1 })).toBe(3);
      expect(await world.explain(host)).toMatchObject({ waitsFor: "person", says: mentioning(fix, "aborted") });
    });

    test("a failed fix returns it to its good version, not to the stopped one", async () => {
      const host = await missFix();
      host.cannotInstall = fix;
      await world.setConnected(host, true);
      await accept("approve");
      expect([host.version, host.config?.batch]).toEqual([INSTALLED, 100]);
    });
  });

  test.each([
    ["the fix of a configuration", { batch: 101 }, { batch: 102 }],
    ["the revert of a version", { version: "0.162.0" }, { version: INSTALLED }],
  ])("a host that missed %s gets it after an unrelated commit is aborted", async (_name, bad, fix) => {
    await createFleet();
    await world.commit({ ...bad, policy: { waves: [{ name: "canary", upTo: 2 }, ...APPROVED.waves.slice(1)] } });
    await accept("abort");
    const host = hostWith(bad);
    await world.setConnected(host, false);
    await world.commit({ ...fix, policy: AT_ONCE });
    await world.wait(2 * DAY);
    await world.commit({ sampling: 2, policy: ASKS_FIRST });
    await accept("abort");
    await world.setConnected(host, true);
    await world.wait(60);
    expect(count({ ...fix, sampling: 1 })).toBe(3);
  });

  test("a host that allows downgrades gets the fix directly", async () => {
    await createFleet({ updater: "permissive" });
    await world.commit({ version: "0.162.0", policy: APPROVED });
    await world.commit({ version: "0.163.0" });
    const { name } = hostWith({ version: "0.163.0" });
    await accept("rollback");
    expect(versionsSentTo(name)).toEqual(["0.162.0", "0.163.0", INSTALLED]);
  });

  test("a host that was installed with the bad version is counted, and is not explained as in sync", async () => {
    await createFleet();
    await world.commit({ version: "0.162.0", batch: 102 });
    const host = await world.join({ version: "0.162.0" });
    await accept("rollback");
    expect([host.version, count({ batch: 100 }), await world.notRolledBack(must(world.newest))]).toEqual([
      "0.162.0",
      4,
      1,
    ]);
    expect((await world.explain(host)).verdict).not.toBe("in_sync");
  });
});

describe("a revoked release", () => {
  test("can be rolled back: the rollout shows as rolling back, and no abort is advised", async () => {
    await createFleet();
    await world.commit({ version: "0.162.0", policy: APPROVED });
    const host = hostWith({ version: "0.162.0" });
    await world.setBehavior(host, "slow");
    await world.setRevoked("0.162.0", true);
    await accept("rollback");
    expect(states()).toEqual(["rolling_back"]);
    for (const one of world.hosts) expect(await world.tryAdvice(one)).toEqual([]);
    await world.setBehavior(host, "ok");
    expect([states(), host.version]).toEqual([["rolled_back"], INSTALLED]);
  });

  test("is restored by a rollback only once it is unrevoked, while the configuration is restored at once", async () => {
    await createFleet();
    await world.commit({ version: "0.162.0", batch: 102 });
    await world.setRevoked(INSTALLED, true);
    await accept("rollback");
    expect([count({ version: "0.162.0", batch: 100 }), await world.notRolledBack(must(world.newest))]).toEqual([3, 3]);
    await world.setRevoked(INSTALLED, false);
    await world.wait(DAY);
    expect([count({ version: INSTALLED }), await world.notRolledBack(must(world.newest))]).toEqual([3, 0]);
  });
});

test("the rollback of a configuration leaves a late host on the good version that the same rollout installed", async () => {
  await createFleet();
  await world.commit({ version: "0.161.0" });
  await world.commit({ batch: 102, policy: APPROVED });
  await world.join();
  await accept("approve");
  await world.freeze("edge");
  await accept("rollback");
  expect(count({ version: "0.161.0", batch: 100 })).toBe(4);
});

test("the rollback of a follower's first configuration undoes the later ones", async () => {
  world = await World.create(database, { hosts: 3 });
  await world.push({
    fleets: [
      { ...EDGE, follows: "lab" },
      { ...EDGE, fleet: "lab", sites: [] },
    ],
  });
  await accept("promote");
  await world.commit({ batch: 102, follows: undefined });
  await world.rollBackFleet("edge", 0);
  await world.wait(DAY);
  expect([count({ batch: 100 }), world.newest?.state]).toEqual([3, "paused"]);
});

test("a rollback to the rollout's own version does not send the rollout's configuration", async () => {
  await createFleet();
  await world.commit({ version: "0.162.0", policy: APPROVED });
  await world.commit({ version: INSTALLED, batch: 102, policy: ASKS_FIRST });
  await accept("rollback");
  expect(count({ version: INSTALLED, batch: 100 })).toBe(3);
  expect(world.receipts.filter(({ config }) => config?.batch === 102)).toEqual([]);
});

test("a rollback does not move a host that was reverted to a version that has become the good one", async () => {
  world = await World.create(database, { hosts: 3 });
  await world.commit({});
  await world.commit({ version: "0.161.0", policy: { waves: [{ ...REST, bake: "30m" }] } });
  const late = must(world.hosts[0]);
  await world.setConnected(late, false);
  await world.commit({ batch: 102, policy: AT_ONCE });
  await world.wait(DAY);
  late.behavior = "fails";
  await world.setConnected(late, true);
  await world.commit({ version: "0.162.0", policy: { waves: [{ ...REST, bake: "30m" }], tolerates: "100%" } });
  const sent = world.receipts.length;
  await accept("rollback");
  expect(world.receipts.slice(sent).filter(({ host }) => host === late)).toEqual([]);
  expect([count({ version: "0.161.0" }), late.config?.batch]).toEqual([3, 100]);
});

test("a host that was installed with the reverted version does not delay the others' return", async () => {
  world = await World.create(database, { hosts: 2 });
  await world.commit({ version: "0.161.0", policy: { waves: [{ ...REST, bake: "30m" }] } });
  await world.enroll();
  await world.freeze(null);
  await world.commit({ version: "0.160.0" });
  expect(world.hosts.map(({ version }) => version)).toEqual(["0.160.0", "0.160.0", "0.161.0"]);
});

test("a rollback does not move a host whose catch-up to the change was reverted", async () => {
  world = await World.create(database, { hosts: 3, hasFlow: true });
  await world.commit({});
  const late = must(world.hosts[0]);
  await world.setConnected(late, false);
  for (const batch of [101, 102]) {
    await world.commit({ batch });
    await world.wait(DAY);
  }
  await world.commit({ policy: { waves: [], dataFlow: {} } });
  late.losesWith = 102;
  await world.setConnected(late, true);
  for (let minute = 0; minute < 15; minute += 1) await world.wait(1);
  expect(world.catchUp?.holds).toHaveProperty("threshold");
  await accept("rollback");
  expect([late.config?.batch, count({ batch: 101 })]).toEqual([100, 2]);
});

test("a deleted host is no longer counted as not rolled back", async () => {
  await createFleet();
  await world.commit({ batch: 102 });
  const host = must(world.hosts[0]);
  await world.setConnected(host, false);
  await accept("rollback");
  await world.wait(30);
  expect([world.newest?.state, await world.notRolledBack(must(world.newest))]).toEqual(["rolled_back", 1]);
  await world.delete(host);
  expect(await world.notRolledBack(must(world.newest))).toBe(0);
});

test("a host on which a revert fails is counted as not rolled back", async () => {
  await createFleet();
  await world.commit({ version: "0.162.0", policy: { waves: [{ name: "two", upTo: 2 }, ...ASKS_FIRST.waves] } });
  hostWith({ version: "0.162.0" }).cannotInstall = INSTALLED;
  await world.commit({ version: INSTALLED });
  expect([count({ version: "0.162.0" }), await world.notRolledBack(must(world.newest))]).toEqual([1, 1]);
});

test("a revert passes no gate, although a host that allows downgrades was installed with the reverted version", async () => {
  await createFleet({ updater: "permissive" });
  await world.commit({ version: "0.162.0", policy: APPROVED });
  await world.join({ version: "0.162.0" });
  await world.commit({ version: INSTALLED, policy: ASKS_FIRST });
  expect([world.newest?.state, world.hosts.slice(0, 3).map(({ version }) => version)]).toEqual([
    "succeeded",
    Array(3).fill(INSTALLED),
  ]);
});
