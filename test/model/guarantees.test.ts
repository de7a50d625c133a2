/**
 * Each sentence of docs/guarantees.md as an example on the real planner, catch-up and store. Most run four times: for a
 * version and for a configuration, in a fleet that has never had a rollout and in one that has.
 */
import { describe, expect, test } from "vitest";
import { useDatabase, type Database } from "./support/database.ts";
import {
  APPROVED,
  AT_ONCE,
  BAKED,
  CANARY,
  DAY,
  must,
  REST,
  runs,
  UNGATED,
  UNTIL_WINDOW_CLOSED,
} from "./support/examples.ts";
import type { Host } from "./support/hosts.ts";
import { OFFLINE_MINUTES, type Fleet, type Policy } from "./support/repository.ts";
import { World } from "./support/world.ts";

let database: Database;
useDatabase((it) => (database = it));

const PARTS = {
  version: { good: { version: "0.161.0" }, bad: { version: "0.162.0" }, fix: { version: "0.163.0" } },
  configuration: { good: { batch: 101 }, bad: { batch: 102 }, fix: { batch: 103 } },
} as const;
const UNRELATED = { sampling: 2 };

const stateOf = ({ version, batch, sampling }: Fleet): Partial<Fleet> => ({ version, batch, sampling });

const CASES = (["version", "configuration"] as const).flatMap((part) =>
  (["a new", "an old"] as const).map((age) => ({ part, age })),
);

describe.each(CASES)("a $part in $age fleet", ({ part, age }) => {
  const { bad, fix } = PARTS[part];
  let world: World;
  /** The last known good state. */
  let good: Partial<Fleet>;

  const count = (change: Partial<Fleet>): number => world.hosts.filter((host) => runs(host, change)).length;
  const canary = (): Host => must(world.hosts.find(({ name }) => name === world.newest?.targets[0]?.host));
  const state = (): string | undefined => world.newest?.state;
  const accept = async (...args: Parameters<World["control"]>): Promise<void> =>
    expect(await world.control(...args)).toMatchObject({ outcome: "applied", changed: true });

  /** Creates a fleet of five hosts in the last known good state. */
  async function createFleet(): Promise<void> {
    world = await World.create(database, { hosts: 5 });
    await world.commit({});
    if (age === "an old") await world.commit(PARTS[part].good);
    good = stateOf(world.head);
    expect(count(good)).toBe(5);
  }
  async function reachCanary(policy: Policy = BAKED): Promise<void> {
    await createFleet();
    await world.commit({ ...bad, policy });
    expect(count(bad)).toBe(1);
  }
  /** Starts the bad rollout, and lets `prepare` make the canary offline, slow or failing before its offer. */
  async function beforeCanary(policy: Policy, prepare: (canary: Host) => Promise<void>): Promise<Host> {
    await createFleet();
    await world.commit({ ...bad, policy: { ...policy, waves: askFirst(policy) } });
    const host = canary();
    await prepare(host);
    await accept("approve");
    return host;
  }
  /** A wave takes an offline host only if no host is connected when it starts. */
  async function offlineCanary(): Promise<Host> {
    const host = await beforeCanary(UNGATED, () => world.setConnected(world.hosts, false));
    await world.setConnected(
      world.hosts.filter((one) => one !== host),
      true,
    );
    return host;
  }
  const askFirst = ({ waves: [first, ...others] }: Policy) => [
    { ...must(first), approval: "required" as const },
    ...others,
  ];

  const STOPS = {
    pause: () => accept("pause"),
    abort: () => accept("abort"),
    rollback: () => accept("rollback"),
    threshold: async () => {
      const host = canary();
      await world.setHealthy(host, false);
      await world.setHealthy(host, true);
      expect(world.newest?.holds).toHaveProperty("threshold");
    },
  };
  const EACH_STOP = Object.keys(STOPS) as (keyof typeof STOPS)[];
  async function stopAfterCanary(stop: keyof typeof STOPS): Promise<number> {
    await reachCanary();
    await STOPS[stop]();
    return count(bad);
  }

  describe("1: a stop stays", () => {
    test.each(EACH_STOP)("%s: the change reaches no further host after a day and a restart", async (stop) => {
      const updated = await stopAfterCanary(stop);
      await world.wait(DAY);
      await world.restart();
      expect(count(bad)).toBe(updated);
    });

    test.each(EACH_STOP)("%s: an unrelated commit starts paused, says why, and resume continues", async (stop) => {
      const updated = await stopAfterCanary(stop);
      await world.commit({ ...UNRELATED, policy: AT_ONCE });
      await world.wait(DAY);
      expect([state(), count(bad), count(UNRELATED)]).toEqual(["paused", updated, 0]);
      expect(world.newest?.reason).toMatch(stop === "threshold" ? /threshold/ : /ada.*drops spans/);
      await accept("resume", stop === "rollback" ? { reapply: true } : {});
      expect([state(), count({ ...bad, ...UNRELATED })]).toEqual(["succeeded", 5]);
    });

    test.each(EACH_STOP)("%s: the stop survives several commits", async (stop) => {
      const updated = await stopAfterCanary(stop);
      for (const sampling of [2, 3, 1]) await world.commit({ sampling, policy: AT_ONCE });
      await world.wait(DAY);
      expect(count(bad)).toBe(updated);
    });

    test.each(EACH_STOP)("%s: the stop survives a revert and the same change again", async (stop) => {
      await stopAfterCanary(stop);
      await world.commit(good);
      await world.commit({ ...bad, policy: AT_ONCE });
      await world.wait(DAY);
      expect([state(), count(bad)]).toEqual(["paused", 0]);
    });

    test.each(EACH_STOP)("%s: a renamed fleet keeps the stop", async (stop) => {
      const updated = await stopAfterCanary(stop);
      await world.commit({ fleet: "renamed", policy: AT_ONCE });
      await world.wait(DAY);
      expect(count(bad)).toBe(updated);
    });

    test.each([false, true])("a renamed fleet keeps its freeze (the old name stays in Git: %s)", async (stays) => {
      await createFleet();
      await world.freeze("edge");
      const old = stays ? [{ ...world.head, sites: [] }] : [];
      await world.push({ fleets: [{ ...world.head, ...bad, fleet: "renamed" }, ...old] });
      await world.wait(DAY);
      expect([state(), count(bad)]).toEqual(["waiting_window", 0]);
      await world.unfreeze();
      await world.wait(1);
      expect(count(bad)).toBe(5);
    });

    test.each(["abort", "rollback", "threshold"] as const)("%s: a fix starts at the first wave", async (stop) => {
      await stopAfterCanary(stop);
      await world.commit(fix);
      expect([state(), count(fix)]).toEqual(["baking", 1]);
      await world.wait(DAY);
      expect([state(), count(fix)]).toEqual(["succeeded", 5]);
    });

    test("a fix inherits an operator's pause too", async () => {
      await stopAfterCanary("pause");
      await world.commit(fix);
      expect([state(), count(fix)]).toEqual(["paused", 0]);
      await accept("resume");
      expect(count(fix)).toBe(1);
    });

    test.each(["pause", "abort", "rollback"] as const)(
      "after a failed canary with onThreshold: %s, an unrelated commit starts paused",
      async (on) => {
        await beforeCanary({ ...UNGATED, onThreshold: on }, (host) => world.setBehavior(host, "fails"));
        await world.commit({ ...UNRELATED, policy: AT_ONCE });
        await world.wait(DAY);
        expect([state(), count(bad)]).toEqual(["paused", 0]);
      },
    );
  });

  describe("2: a rollback stays, and an abort moves nothing", () => {
    test("catch-up does not undo the rollback of a rollout that had succeeded", async () => {
      await createFleet();
      await world.commit(bad);
      expect([state(), count(bad)]).toEqual(["succeeded", 5]);
      await accept("rollback");
      await world.wait(DAY);
      expect([state(), count(good)]).toEqual(["rolled_back", 5]);
    });

    test("a host that joined with the rolled-back version keeps it, but returns to the good configuration", async () => {
      await createFleet();
      await world.commit({ ...bad, ...UNRELATED });
      const { version } = world.head;
      const host = await world.join({ version });
      expect(runs(host, stateOf(world.head))).toBe(true);
      await accept("rollback");
      await world.wait(DAY);
      expect(runs(host, { ...good, version })).toBe(true);
    });

    test("catch-up does not downgrade updated hosts after an abort", async () => {
      await reachCanary();
      const received = world.receipts.length;
      await accept("abort");
      await world.wait(DAY);
      expect([state(), count(bad), world.receipts.length]).toEqual(["aborted", 1, received]);
    });

    test("a rollback returns to the last known good state, not to an earlier stopped change", async () => {
      await stopAfterCanary("abort");
      await world.commit(fix);
      await accept("rollback");
      await world.wait(DAY);
      expect(count(good)).toBe(5);
    });

    test("a rollback also returns hosts that only the earlier stopped change reached", async () => {
      await createFleet();
      await world.commit({ ...bad, policy: { waves: [{ name: "three", upTo: 3, bake: "30m" }, REST] } });
      await accept("abort");
      await world.commit({ ...fix, policy: BAKED });
      expect([count(bad), count(fix)]).toEqual([2, 1]);
      await accept("rollback");
      expect(count(good)).toBe(5);
    });

    test("a host that was offline during the rollback is rolled back when it returns", async () => {
      await reachCanary(APPROVED);
      const host = canary();
      await world.setConnected(host, false);
      await accept("rollback");
      await world.wait(DAY);
      await world.setConnected(host, true);
      expect(count(good)).toBe(5);
    });
  });

  describe("3: a new host never waits for a configuration", () => {
    const goodConfig = () => ({ batch: good.batch, sampling: good.sampling });

    test.each(EACH_STOP)("%s: it gets what the unchanged hosts run", async (stop) => {
      await stopAfterCanary(stop);
      const host = await world.join();
      expect(host.config).toEqual(goodConfig());
      await world.wait(DAY);
      expect(runs(host, bad)).toBe(false);
    });

    test("it needs no approval, and gets the change once, in the last wave", async () => {
      await reachCanary(APPROVED);
      const host = await world.join();
      expect([host.config, runs(host, bad)]).toEqual([goodConfig(), false]);
      expect(world.newest?.targets).toHaveLength(6);
      const received = world.receipts.length;
      await accept("approve");
      expect([state(), count(bad)]).toEqual(["succeeded", 6]);
      expect(world.receipts.slice(received).filter((one) => one.host === host)).toHaveLength(1);
    });

    test("it needs no open window", async () => {
      await reachCanary({ ...BAKED, hasWindow: true });
      await world.wait(UNTIL_WINDOW_CLOSED);
      expect((await world.join()).config).toEqual(goodConfig());
    });
  });

  describe("4: no evidence, no progress", () => {
    test("an offline canary holds the rollout; resume overrides, and the canary is updated when it returns", async () => {
      const host = await offlineCanary();
      await world.wait(DAY);
      expect([state(), count(bad)]).toEqual(["paused", 0]);
      expect(await world.control("resume", { reason: "" })).toMatchObject({ code: "reason_required" });
      await accept("resume");
      expect([state(), count(bad)]).toEqual(["succeeded", 4]);
      await world.setConnected(host, true);
      expect(count(bad)).toBe(5);
    });

    test("a canary that dies during its bake holds the rollout", async () => {
      await reachCanary();
      await world.setConnected(canary(), false);
      await world.wait(DAY);
      expect([state(), count(bad)]).toEqual(["paused", 1]);
    });

    test("a failed canary holds the rollout even if the threshold tolerates it", async () => {
      await beforeCanary({ ...UNGATED, tolerates: 5 }, (host) => world.setBehavior(host, "fails"));
      await world.wait(DAY);
      expect([state(), count(bad)]).toEqual(["paused", 0]);
    });

    test("an unrelated commit inherits the hold", async () => {
      await offlineCanary();
      await world.wait(DAY);
      await world.commit({ ...UNRELATED, policy: AT_ONCE });
      await world.wait(DAY);
      expect([state(), count(bad)]).toEqual(["paused", 0]);
    });

    if (part === "configuration")
      test("an incompatible canary holds the rollout", async () => {
        const host = await offlineCanary();
        await world.makeIncompatible(host);
        await world.setConnected(host, true);
        await world.wait(DAY);
        expect([state(), count(bad)]).toEqual(["paused", 0]);
      });
  });

  describe("5: updated hosts stay watched", () => {
    const regressed = (): number => must(world.newest).targets.filter(({ isRegressed }) => isRegressed).length;

    test("a regression while the next wave waits for its approval counts against the threshold", async () => {
      await reachCanary(APPROVED);
      await world.setHealthy(canary(), false);
      expect([state(), regressed()]).toEqual(["paused", 1]);
      await world.control("approve");
      expect(count(bad)).toBe(1);
    });

    test("a regression below the threshold is shown to the approver", async () => {
      await createFleet();
      const waves = [
        { name: "two", upTo: 2 },
        { ...REST, approval: "required" as const },
      ];
      await world.commit({ ...bad, policy: { waves, tolerates: 1 } });
      await world.setHealthy(canary(), false);
      expect([state(), regressed()]).toEqual(["waiting_approval", 1]);
    });

    test("a regression while the rollout waits for its window stops it", async () => {
      await reachCanary({ ...BAKED, hasWindow: true });
      await world.wait(UNTIL_WINDOW_CLOSED);
      expect(state()).toBe("waiting_window");
      await world.setHealthy(canary(), false);
      await world.wait(DAY - UNTIL_WINDOW_CLOSED);
      expect([state(), regressed(), count(bad)]).toEqual(["paused", 1, 1]);
    });

    test("a regression of the canary while a later wave bakes stops the rollout", async () => {
      await createFleet();
      await world.commit({ ...bad, policy: { waves: [CANARY, { name: "two", upTo: 2, bake: "30m" }, REST] } });
      await world.setHealthy(canary(), false);
      await world.wait(DAY);
      expect([state(), count(bad)]).toEqual(["paused", 2]);
    });

    test("onThreshold: rollback acts on a regression during the wait for an approval", async () => {
      await reachCanary({ ...APPROVED, onThreshold: "rollback" });
      await world.setHealthy(canary(), false);
      expect([state(), count(good)]).toEqual(["rolled_back", 5]);
    });
  });

  describe("6: gates are never skipped", () => {
    const EMPTY = { name: "early", upTo: "10%" } as const;

    test("the approval of an empty two_person wave applies to the next wave", async () => {
      await reachCanary({ waves: [CANARY, { ...EMPTY, approval: "two_person" }, REST] });
      await accept("approve", { by: "ada" });
      expect([state(), count(bad)]).toEqual(["waiting_approval", 1]);
      await accept("approve", { by: "bob" });
      expect(count(bad)).toBe(5);
    });

    test("the bake of an empty wave applies to the next wave", async () => {
      await createFleet();
      const waves = [CANARY, { ...EMPTY, bake: "30m" as const }, { name: "three", upTo: 3 }, REST];
      await world.commit({ ...bad, policy: { waves } });
      await world.wait(29);
      expect([state(), count(bad)]).toEqual(["baking", 3]);
      await world.wait(2);
      expect(count(bad)).toBe(5);
    });

    test.each([
      ["an unrelated commit", UNRELATED],
      ["an unrelated commit that removes the bake", { ...UNRELATED, policy: UNGATED }],
      ["a rename", { fleet: "renamed" }],
    ])("the unfinished bake survives %s", async (_name, change) => {
      await reachCanary();
      await world.wait(10);
      await world.commit(change);
      await world.wait(19);
      expect(count(bad)).toBe(1);
      await world.wait(DAY);
      await world.wait(DAY);
      expect(count(bad)).toBe(5);
    });

    test("a host that joins the successor also waits for the unfinished bake", async () => {
      await reachCanary();
      await world.commit({ ...UNRELATED, policy: UNGATED });
      await world.join();
      await world.wait(29);
      expect(count(bad)).toBe(1);
      await world.wait(DAY);
      expect(count(bad)).toBe(6);
    });
  });

  describe("7: a revert is as fast as a rollback", () => {
    const GUARDED: Policy = {
      waves: [{ ...CANARY, approval: "required" }, { name: "three", upTo: 3, bake: "600m" }, REST],
      hasWindow: true,
      onNewChange: "queue",
    };

    test.each(["running", "pause", "abort"] as const)(
      "%s: no approval, window, bake or queue delays it",
      async (how) => {
        await createFleet();
        await world.commit({ ...bad, policy: GUARDED });
        await accept("approve");
        expect(count(bad)).toBe(3);
        if (how !== "running") await accept(how);
        await world.wait(UNTIL_WINDOW_CLOSED);
        await world.commit(good);
        expect(count(good)).toBe(5);
      },
    );

    test("it restores hosts that two unfinished changes have reached", async () => {
      await reachCanary();
      await world.commit(fix);
      await world.commit({ ...good, policy: GUARDED });
      expect(count(good)).toBe(5);
    });
  });

  describe("9: what the product advises works", () => {
    const allAdvice = async () => {
      const advice = [];
      for (const host of world.hosts) advice.push(...(await world.tryAdvice(host)));
      return advice;
    };
    const refusedAdvice = async () => {
      const advice = await allAdvice();
      expect(advice).not.toEqual([]);
      return advice.filter(({ outcome }) => outcome === "refused");
    };

    test("when every target is offline", async () => {
      await createFleet();
      await world.setConnected(world.hosts, false);
      await world.commit(bad);
      await world.wait(OFFLINE_MINUTES + 1);
      expect(await refusedAdvice()).toEqual([]);
    });

    test.each(EACH_STOP)("after a stop by %s", async (stop) => {
      await stopAfterCanary(stop);
      // After a rollback, the only control left would spread the change again, so none is advised.
      expect(await (stop === "rollback" ? allAdvice() : refusedAdvice())).toEqual([]);
    });

    test.each(["runs", "was aborted"])("when a host is still rolling back, and the rollback %s", async (rollback) => {
      await reachCanary();
      const host = canary();
      await world.setBehavior(host, "slow");
      await accept("rollback");
      if (rollback === "was aborted") await accept("abort");
      await world.join();
      for (const one of world.hosts) expect(await world.tryAdvice(one)).toEqual([]);
      await world.setBehavior(host, "ok");
      expect(await allAdvice()).toEqual([]);
    });

    test("when the rollout was paused before any host was updated", async () => {
      await createFleet();
      await world.commit({ ...bad, policy: { waves: askFirst(UNGATED) } });
      await accept("pause");
      expect(await refusedAdvice()).toEqual([]);
    });

    test("when a host has failed and the rollout continues", async () => {
      await createFleet();
      const waves = [{ name: "two", upTo: 2, approval: "required" as const, bake: "30m" as const }, REST];
      await world.commit({ ...bad, policy: { waves, tolerates: 1 } });
      await world.setBehavior(canary(), "fails");
      await accept("approve");
      expect(state()).toBe("baking");
      expect((await world.tryAdvice(canary())).filter(({ outcome }) => outcome === "refused")).toEqual([]);
    });

    test("deleting a vanished host frees its slot", async () => {
      const host = await beforeCanary({ waves: [REST], maxConcurrent: 1 }, (one) => world.setBehavior(one, "slow"));
      await world.setConnected(host, false);
      expect(count(bad)).toBe(0);
      expect(await world.delete(host)).toBe(true);
      expect([state(), count(bad)]).toEqual(["succeeded", 4]);
    });
  });
});

describe("a host that skipped the last known good version", () => {
  test.each([false, true])(
    "is rolled back to its own previous version, then catches up (after another commit: %s)",
    async (commits) => {
      const world = await World.create(database, { hosts: 3 });
      await world.commit({ version: "0.161.0" });
      await world.commit({ version: "0.162.0", policy: { waves: [{ ...REST, bake: "30m" }] } });
      const host = await world.join();
      expect(host.version).toBe("0.162.0");
      if (commits) await world.commit(UNRELATED);
      await world.control("rollback");
      await world.wait(DAY);
      const versions = world.receipts.flatMap((one) => (one.host === host ? (one.version ?? []) : []));
      expect([...new Set(versions)]).toEqual(["0.162.0", "0.160.0", "0.161.0"]);
      expect(host.version).toBe("0.161.0");
    },
  );
});

describe("a fleet's first commit", () => {
  const configured = (world: World): number => world.hosts.filter(({ config }) => config !== null).length;

  test("one host tries the first configuration, and the others follow without an approval", async () => {
    const world = await World.create(database, { hosts: 5 });
    for (const host of world.hosts) await world.setBehavior(host, "slow");
    await world.commit({ policy: { waves: [{ ...REST, approval: "two_person" }] } });
    expect(world.receipts).toHaveLength(1);
    for (const host of world.hosts) await world.setBehavior(host, "ok");
    expect(configured(world)).toBe(5);
  });

  test("a first configuration that fails reaches no second host", async () => {
    const world = await World.create(database, { hosts: 5 });
    for (const host of world.hosts) await world.setBehavior(host, "fails");
    await world.commit({});
    await world.wait(DAY);
    expect(new Set(world.receipts.map(({ host }) => host.name)).size).toBe(1);
  });

  test("a first configuration that failed does not return when its fix is aborted", async () => {
    const world = await World.create(database, { hosts: 5 });
    const first = must(world.hosts[0]);
    await world.setBehavior(first, "fails");
    await world.commit({ batch: 101 });
    await world.setBehavior(first, "slow");
    await world.commit({ batch: 102, policy: UNGATED });
    await world.control("resume", { on: must(world.catchUp) });
    await world.control("abort");
    await world.join();
    await world.wait(DAY);
    expect(world.hosts.filter(({ config }) => config?.batch === 101)).toEqual([]);
  });

  test.each([true, false])("its rollback is not undone later (configuration handover: %s)", async (hasHandover) => {
    const world = await World.create(database, { hosts: 5, hasHandover });
    await world.commit({ version: "0.162.0", policy: UNGATED });
    expect(world.newest?.state).toBe("succeeded");
    await world.control("rollback");
    await world.wait(DAY);
    expect(world.hosts.map(({ version }) => version)).toEqual(Array(5).fill("0.160.0"));
    expect((await database.pool.query("select distinct left_code from wanted")).rows).toEqual([{ left_code: "held" }]);
    expect((await database.pool.query("select proven_version from fleets")).rows).toEqual([{ proven_version: null }]);
    expect([(await world.join()).version, configured(world)]).toEqual(["0.160.0", 6]);
  });

  test("a host that joins under a paused second commit gets the configuration of the first", async () => {
    const world = await World.create(database, { hosts: 5 });
    await world.commit({ version: "0.162.0", policy: APPROVED });
    await world.commit({ batch: 102 });
    await world.control("pause");
    expect((await world.join()).config).toEqual({ batch: 100, sampling: 1 });
  });
});
