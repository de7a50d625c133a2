/** Hosts that change fleet keep their last known good state, their stops and their freezes. */
import { describe, expect, test } from "vitest";
import { readFreezes, readFrozen } from "../../src/store/freeze/freezes.ts";
import { useDatabase, type Database } from "./support/database.ts";
import { APPROVED, ASKS_FIRST, AT_ONCE, BAKED, CHANGES, DAY, helpersOf, must, REST, runs } from "./support/examples.ts";
import { EDGE, type Fleet, type Git, type Policy } from "./support/repository.ts";
import { World } from "./support/world.ts";
import { readCarried } from "../../src/store/freeze/freeze-changes.ts";

let database: Database;
let world: World;
useDatabase((it) => (database = it));
const { accept, count, hostWith } = helpersOf(() => world);

const INVENTORY = { h1: "lab", h2: "lab", h3: "lab" };
/** Commits that give the three hosts of `edge` to `lab`. */
const MOVES = {
  selector: (edge, lab) => ({ fleets: [edge, { ...lab, sites: ["lab", "a"], priority: 1 }] }),
  "inventory label": () => ({ inventory: INVENTORY }),
  merge: (_edge, lab) => ({ fleets: [{ ...lab, sites: ["lab", "a"] }] }),
} satisfies Record<string, (edge: Fleet, lab: Fleet) => Partial<Git>>;
const EACH_MOVE = Object.keys(MOVES) as (keyof typeof MOVES)[];

const move = (how: keyof typeof MOVES) => world.push(MOVES[how](world.head, must(world.git.fleets[1])));
const inLab = () => ({ on: must(world.newestOf("lab")) });

/** Creates two fleets in the same state: `edge` with three hosts, and `lab` with one. */
async function createEqualFleets(): Promise<void> {
  world = await World.create(database, { hosts: ["a", "a", "a", "lab"] });
  await world.push({
    fleets: [
      { ...EDGE, sites: ["a"] },
      { ...EDGE, fleet: "lab", sites: ["lab"] },
    ],
  });
}

describe.each(CHANGES)("a lab with another $part", ({ good, bad }) => {
  /** Creates both fleets, rolls the change out in `lab`, and then gives `lab` this policy. */
  async function createFleets(policy: Policy): Promise<void> {
    await createEqualFleets();
    await world.commit(bad, "lab");
    await world.commit({ policy }, "lab");
    expect(count(bad)).toBe(1);
  }
  async function rollBackInEdge(): Promise<void> {
    await createFleets(AT_ONCE);
    await world.commit({ ...bad, policy: APPROVED });
    await accept("rollback");
    expect(count(good)).toBe(3);
  }

  describe.each(EACH_MOVE)("takes hosts by %s", (how) => {
    test("the rollback of the move returns the canary and moves no other host", async () => {
      await createFleets(APPROVED);
      await move(how);
      expect(count(bad)).toBe(2);
      await accept("rollback", inLab());
      await world.wait(DAY);
      expect([count(good), hostWith(bad).site, await world.notRolledBack(inLab().on)]).toEqual([3, "lab", 0]);
    });

    test.each(["pause", "abort"] as const)("the next commit does not complete the move after %s", async (stop) => {
      await createFleets(APPROVED);
      await move(how);
      await accept(stop, inLab());
      await world.commit({ sampling: 2, policy: AT_ONCE }, "lab");
      await world.wait(DAY);
      expect([inLab().on.state, count(bad)]).toEqual(["paused", 2]);
      await accept("resume", inLab());
      expect(count(bad)).toBe(4);
    });

    test("hosts keep the stop and the freeze of their former fleet", async () => {
      await rollBackInEdge();
      await world.freeze("edge");
      await move(how);
      await world.wait(DAY);
      expect([inLab().on.state, count(good)]).toEqual(["paused", 3]);
      await accept("resume", { ...inLab(), reapply: true });
      expect(count(good)).toBe(3);
      await world.unfreeze(how === "merge" ? "lab" : "edge");
      await world.wait(1);
      expect(count(bad)).toBe(4);
    });
  });

  test("the rollback of a move that has succeeded returns hosts to what they ran before", async () => {
    await createFleets(AT_ONCE);
    await move("selector");
    expect(count(bad)).toBe(4);
    await accept("rollback", inLab());
    await world.wait(DAY);
    expect(count(good)).toBe(3);
  });

  test("a host that changes its own attribute keeps its stop", async () => {
    await rollBackInEdge();
    await world.setSite(hostWith(good), "lab");
    await world.wait(DAY);
    expect([inLab().on.state, count(good)]).toEqual(["paused", 3]);
  });

  test("a host that changes its own attribute keeps its freeze, and then catches up without a rollout [V37]", async () => {
    await createFleets(APPROVED);
    const host = hostWith(good);
    await world.freeze("edge");
    await world.setSite(host, "lab");
    expect(runs(host, good)).toBe(true);
    await world.unfreeze("edge");
    await world.wait(1);
    expect(runs(host, bad)).toBe(true);
    expect(world.catchUpOf("lab")?.targets).toContainEqual(
      expect.objectContaining({ host: host.name, phase: "succeeded" }),
    );
    expect([inLab().on.n, count(good)]).toEqual([1, 2]);
  });

  test("hosts keep their stop while no fleet selects them", async () => {
    await rollBackInEdge();
    await world.commit({ sites: [] });
    await move("selector");
    await world.wait(DAY);
    expect(count(good)).toBe(3);
  });

  test("a rollback returns a host that has moved to a fleet without the change", async () => {
    await createFleets(AT_ONCE);
    const rollout = inLab();
    await world.freeze("edge");
    await world.setSite(hostWith(bad), "a");
    await accept("rollback", rollout);
    expect(count(good)).toBe(4);
  });
});

test("a host keeps the stop of a change that it got from a rollout that is still open", async () => {
  await createEqualFleets();
  await world.commit({ version: "0.162.0", batch: 101, policy: BAKED });
  const { name } = hostWith({ version: "0.162.0" });
  await accept("pause");
  await world.commit({ version: "0.162.0", policy: BAKED }, "lab");
  await world.push({ inventory: { [name]: "lab" } });
  expect(inLab().on.holds).toHaveProperty("earlier_stop");
});

test("a canary that another fleet has returned to the old version is no evidence", async () => {
  await createEqualFleets();
  await world.commit({ version: "0.162.0", policy: BAKED });
  await world.wait(20);
  await world.push({ inventory: { [hostWith({ version: "0.162.0" }).name]: "lab" } });
  await world.wait(20);
  expect([world.newest?.state, count({ version: "0.162.0" })]).toEqual(["baking", 1]);
});

test("a move to a version between the host's good and unfinished ones is a rollout with gates", async () => {
  await createEqualFleets();
  await world.commit({ version: "0.161.0" }, "lab");
  await world.commit({ policy: ASKS_FIRST }, "lab");
  await world.commit({ version: "0.162.0", policy: BAKED });
  const host = hostWith({ version: "0.162.0" });
  await world.push({ inventory: { [host.name]: "lab" } });
  expect(host.version).toBe("0.162.0");
  await accept("approve", inLab());
  expect(host.version).toBe("0.161.0");
});

test("a host that failed in its former fleet catches up in its new one", async () => {
  await createEqualFleets();
  const host = must(world.hostsOf("lab")[0]);
  await world.join({ site: "lab" });
  await world.setBehavior(host, "fails");
  for (const fleet of ["edge", "lab"]) await world.commit({ batch: 102, policy: { ...AT_ONCE, tolerates: 1 } }, fleet);
  await world.setBehavior(host, "ok");
  await world.setSite(host, "a");
  expect(count({ batch: 102 })).toBe(5);
});

test.each(CHANGES)(
  "a rollback also covers a host that is not a target but moved in with the same $part",
  async ({ good, bad }) => {
    await createEqualFleets();
    for (const fleet of ["edge", "lab"]) await world.commit({ ...bad, policy: BAKED }, fleet);
    await world.push({ inventory: { h4: "a" } });
    await world.freeze(null);
    await accept("rollback");
    expect(count(good)).toBe(4);
  },
);

test.each([false, true])("a new host of a split-off fleet gets what the others run (paused: %s)", async (isPaused) => {
  world = await World.create(database, { hosts: ["a", "b"] });
  await world.commit({});
  await world.push({
    fleets: [{ ...EDGE, fleet: "part", sites: ["b"], priority: 1, batch: 102, policy: ASKS_FIRST }, EDGE],
  });
  if (isPaused) await accept("pause");
  expect((await world.join({ site: "b" })).config?.batch).toBe(100);
});

describe("a fleet that was split off and has no good state of its own", () => {
  async function split(): Promise<void> {
    await createEqualFleets();
    const part = { ...EDGE, fleet: "part", sites: ["a"], priority: 1, batch: 102, policy: ASKS_FIRST };
    await world.push({ fleets: [part, ...world.git.fleets] });
  }

  test("gives a new host the former fleet's good state after the moved hosts have gone", async () => {
    await split();
    for (const host of world.hostsOf("part")) await world.delete(host);
    await world.commit({ batch: 103 });
    expect((await world.join({ site: "a" })).config?.batch).toBe(100);
  });

  test("passes that state on when its site moves again", async () => {
    await split();
    await world.commit({ batch: 103 }, "lab");
    await world.commit({ sites: ["lab", "a"], priority: 2, policy: ASKS_FIRST }, "lab");
    expect((await world.join({ site: "a" })).config?.batch).toBe(100);
  });
});

test("a revert does not make a moved host wait for the bake of the reverted change", async () => {
  await createEqualFleets();
  const inBoth = (change: Partial<Fleet>) => world.git.fleets.map((one) => ({ ...one, ...change }));
  await world.join({ site: "lab" });
  await world.push({ fleets: inBoth({ version: "0.162.0", policy: BAKED }) });
  await world.wait(1);
  await world.commit({ fleet: "lab-2" }, "lab");
  await world.commit({ sites: ["lab", "a"], priority: 1 }, "lab-2");
  expect(count({ version: "0.162.0" })).toBe(2);
  await world.commit({ version: EDGE.version }, "lab-2");
  expect(count({ version: "0.162.0" })).toBe(0);
});

test("a host that carries traffic keeps the freeze of its former fleet before its first configuration", async () => {
  await createEqualFleets();
  await world.freeze("edge");
  const host = await world.join({ site: "a", isAdopted: true });
  await move("selector");
  expect(host.config).toBeNull();
  await world.unfreeze();
  expect(host.config?.batch).toBe(100);
});

test("a rollback also undoes the configuration that a host moved in with, although the host was to get only the version", async () => {
  await createEqualFleets();
  await world.commit({ batch: 102 }, "lab");
  const host = hostWith({ batch: 102 });
  await world.commit({ version: "0.162.0", batch: 102, policy: APPROVED });
  await world.freeze("edge");
  await world.setSite(host, "a");
  await accept("rollback");
  expect(count({ batch: 100 })).toBe(4);
});

test.each([100, 102])(
  "a rollback in the former fleet does not change the good state of a host that left with batch %i",
  async (batch) => {
    await createEqualFleets();
    await world.commit({ batch: 103, sampling: 2 }, "lab");
    await world.commit({ batch: 102, sampling: 2, policy: APPROVED });
    const host = hostWith({ batch });
    await world.push({ inventory: { [host.name]: "lab" } });
    await world.commit({ batch: 104, policy: { waves: [{ ...REST, bake: "30m" }] } }, "lab");
    await accept("rollback");
    await world.commit({ batch: 105 }, "lab");
    expect(inLab().on.holds).toEqual({});
    await accept("rollback", inLab());
    expect(host.config).toEqual({ batch: 103, sampling: 2 });
  },
);

test("a host that comes back keeps the good state that it got in the other fleet", async () => {
  await createEqualFleets();
  await world.commit({ batch: 101 }, "lab");
  await world.commit({ batch: 102, policy: APPROVED });
  const host = hostWith({ batch: 100 });
  await world.push({ inventory: { [host.name]: "lab" } });
  await world.push({ inventory: {} });
  await accept("rollback");
  await world.wait(DAY);
  expect([host.config?.batch, count({ batch: 100 })]).toEqual([101, 2]);
});

test("a host that was moved out and back waits for an inherited bake", async () => {
  await createEqualFleets();
  await world.commit({ version: "0.162.0", policy: { waves: [{ name: "all", upTo: 3, bake: "30m" }, REST] } });
  await world.commit({ batch: 101 }, "lab");
  const before = inLab();
  await world.push({ inventory: { h1: "lab" } });
  await world.push({ inventory: {} });
  await accept("rollback", before);
  await world.commit({ sampling: 2, policy: AT_ONCE });
  await accept("resume");
  expect(count({ version: "0.162.0" })).toBe(2);
});

test("a retry after a rollback chooses another canary if the first one has left", async () => {
  await createEqualFleets();
  await world.commit({ batch: 102, policy: BAKED });
  const { name } = hostWith({ batch: 102 });
  await world.wait(DAY);
  await accept("rollback");
  await world.push({ inventory: { [name]: "lab" } });
  await accept("retry", { reapply: true });
  expect([world.newest?.state, count({ batch: 102 })]).toEqual(["baking", 1]);
});

test("a new host gets the former fleet's configuration after an aborted move to an empty fleet", async () => {
  await createEqualFleets();
  await world.push({ inventory: { h4: "a" } });
  await world.commit({ batch: 102, policy: ASKS_FIRST }, "lab");
  await move("selector");
  await accept("abort", inLab());
  expect((await world.join()).config?.batch).toBe(100);
});

test("a second rollback undoes the configuration that the first one gave to a moved host", async () => {
  await createEqualFleets();
  await world.commit({ version: "0.161.0", batch: 101 });
  for (const fleet of ["edge", "lab"]) await world.commit({ batch: 102, policy: BAKED }, fleet);
  await world.setSite(must(world.hostsOf("lab")[0]), "a");
  await accept("rollback");
  expect(count({ batch: 101 })).toBe(4);
  await world.rollBackFleet("edge", 0);
  expect(count({ batch: 100 })).toBe(4);
});

test("a rollback does not move a frozen host that only joined the rollout", async () => {
  await createEqualFleets();
  await world.commit({ version: "0.162.0", batch: 101 }, "lab");
  await world.commit({ version: "0.164.0", policy: BAKED }, "lab");
  await world.commit({ version: "0.162.0", policy: APPROVED });
  const host = hostWith({ version: "0.162.0" });
  await world.setSite(host, "lab");
  await world.freeze(null);
  await accept("rollback", inLab());
  expect(host.config?.batch).toBe(100);
});

test("the fix of a move that downgraded a host can be rolled back", async () => {
  await createEqualFleets();
  await world.commit({ version: "0.161.0" });
  await world.commit({ policy: BAKED }, "lab");
  await move("selector");
  await world.commit({ version: "0.163.0" }, "lab");
  expect(hostWith({ version: "0.163.0" }).previousVersion).toBe("0.161.0");
  await accept("rollback", inLab());
  expect(count({ version: "0.161.0" })).toBe(3);
});

test("unfreezing the old name of a renamed fleet reports no end, and names the freeze that remains", async () => {
  world = await World.create(database, { hosts: 1 });
  await world.commit({});
  await world.freeze("edge");
  const old = await readFreezes(database.pool, world.clock.tick());
  await world.commit({ fleet: "renamed" });
  expect(await readCarried(database.pool, old, world.clock.tick())).toMatchObject([{ fleet: "renamed" }]);
  await world.unfreeze("edge");
  const ends = async () =>
    (await database.pool.query("select from notifications where kind = 'freeze_ended'")).rowCount;
  expect(await ends()).toBe(0);
  await world.unfreeze("renamed");
  expect(await ends()).toBe(1);
});

test("a renamed fleet stays frozen, and unfreezing the new name lifts the old one too", async () => {
  world = await World.create(database, { hosts: 1 });
  await world.commit({ version: "0.161.0" });
  await world.freeze("edge");
  await world.commit({ fleet: "renamed", version: "0.162.0" });
  expect([world.newestOf("renamed")?.state, count({ version: "0.161.0" })]).toEqual(["waiting_window", 1]);
  expect(await readFrozen(database.pool, { fleet: "renamed", n: 0 }, world.clock.tick())).toMatchObject({
    freezes: [{ by: "ada", fleet: "renamed" }],
  });
  await world.unfreeze("renamed");
  expect(await readFreezes(database.pool, world.clock.tick())).toEqual([]);
});

test.each(CHANGES)(
  "a new host of a fleet that was split off does not get a $part that was rolled back",
  async ({ good, bad }) => {
    world = await World.create(database, { hosts: ["a", "b"] });
    const edge = { ...EDGE, sites: ["a", "b"], policy: AT_ONCE };
    await world.push({ fleets: [edge] });
    await world.push({ fleets: [{ ...edge, ...bad }] });
    const on = world.newest;
    await world.push({
      fleets: ["a", "b"].map((site) => ({ ...edge, ...bad, fleet: site === "a" ? "edge" : "half", sites: [site] })),
    });
    await accept("rollback", { on });
    await world.join({ site: "b" });
    await world.wait(DAY);
    expect([count(good), world.newestOf("half")?.state]).toEqual([3, "paused"]);
    await accept("resume", { on: world.newestOf("half"), reapply: true });
    expect(count(bad)).toBe(2);
  },
);

describe.each(CHANGES)(
  "a fleet that was split off with a bad $part, and has had a rollout of its own",
  ({ good, bad }) => {
    async function split(own: Partial<Fleet>) {
      world = await World.create(database, { hosts: ["a", "b"] });
      const edge = { ...EDGE, sites: ["a", "b"], policy: AT_ONCE };
      await world.push({ fleets: [edge] });
      await world.push({ fleets: [{ ...edge, ...bad }] });
      const on = world.newest;
      await world.push({
        fleets: ["a", "b"].map((site) => ({ ...edge, ...bad, fleet: site === "a" ? "edge" : "half", sites: [site] })),
      });
      await world.commit(own, "half");
      await world.join({ site: "b" });
      await accept("rollback", { on });
      await world.join({ site: "b" });
      await world.wait(DAY);
    }

    test("loses it in a rollback, also on hosts that joined before and after", async () => {
      await split({ sampling: 2 });
      expect([count(good), world.newestOf("half")?.state]).toEqual([4, "paused"]);
    });

    test("keeps the state with which it has replaced the change", async () => {
      const fix = "batch" in bad ? { batch: 103 } : { version: "0.163.0" };
      await split(fix);
      expect([count(good), count(fix), world.newestOf("half")?.state]).toEqual([1, 3, "succeeded"]);
    });
  },
);

test("the catch-up of a renamed fleet ends, and runs again if the name returns", async () => {
  world = await World.create(database, { hosts: 2 });
  await world.commit({});
  await world.commit({ fleet: "rim" });
  expect(world.catchUpOf("edge")?.state).toBe("superseded");
  await world.commit({ fleet: "edge" });
  expect((await world.join()).config?.batch).toBe(100);
  expect(world.catchUpOf("edge")?.state).toBe("running");
});

test.each([
  ["wants it too", {}],
  ["waits with another one", { batch: 102, policy: ASKS_FIRST }],
])("the rollback of a fleet finds a change that its host has brought along, if that fleet %s", async (_, own) => {
  world = await World.create(database, { hosts: ["a", "a", "a"] });
  await world.commit({});
  await world.commit({ batch: 101, policy: APPROVED });
  await accept("abort");
  await world.push({
    fleets: [
      { ...world.head, sites: ["a"] },
      { ...world.head, ...own, fleet: "lab", sites: ["lab"] },
    ],
  });
  await world.push({ inventory: { [hostWith({ batch: 101 }).name]: "lab" } });
  expect(await world.rollBackFleet("lab")).toBe(true);
  await world.wait(1);
  expect(count({ batch: 100 })).toBe(3);
});
