/** A host is checked in the same way whatever brought its offer, and a state is good only where hosts have proved it. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { readAdmissions } from "../../src/store/admission/admitted-hosts.ts";
import { readRollout } from "../../src/store/rollout/rollouts.ts";
import { startDatabase, type Database } from "./support/database.ts";
import { APPROVED, CHANGES, helpersOf, must, UNTIL_WINDOW_CLOSED } from "./support/examples.ts";
import type { Host } from "./support/hosts.ts";
import { EDGE, type Policy } from "./support/repository.ts";
import { World } from "./support/world.ts";

let database: Database;
let world: World;
beforeAll(async () => void (database = await startDatabase()));
afterAll(() => database.stop());
const { accept, count } = helpersOf(() => world);

const ONE_AT_A_TIME: Policy = { waves: [], maxConcurrent: 1, healthWait: "1m" };

/** Why the catch-up does not offer to each of these hosts, by the answer that `explain` shows. */
async function waitsOf(hosts: readonly Host[]): Promise<string[]> {
  const row = must(await readRollout(database.pool, "edge", 0));
  const uids = hosts.map(({ uid }) => uid);
  const admissions = await readAdmissions(database.pool, row, uids, world.clock.tick());
  return [...admissions.values()].flatMap((it) => (it.is === "waits" ? it.code : []));
}

describe.each(CHANGES)("a $part that was committed while the fleet had no hosts", ({ good, bad }) => {
  async function commitToEmptyFleet(): Promise<void> {
    world = await World.create(database, { hosts: 1 });
    await world.commit({ sampling: 2, policy: APPROVED });
    await world.commit({ sampling: 3 });
    await world.delete(must(world.hosts[0]));
    await world.commit(bad);
  }

  test("reaches one new host as a canary, and its rollback returns to the last state that ran", async () => {
    await commitToEmptyFleet();
    const first = await world.join();
    expect(world.receipts.find(({ host }) => host === first)?.config).toEqual({ batch: 100, sampling: 3 });
    expect([world.newest?.n, count(bad)]).toEqual([2, 1]);
    expect(await world.rollBackFleet("edge")).toBe(true);
    await world.join();
    expect(count({ ...good, sampling: 3 })).toBe(2);
  });

  test("stops at the first host that fails, and the others get the good state", async () => {
    await commitToEmptyFleet();
    await world.freeze("edge");
    const first = await world.join();
    await world.join();
    for (const host of world.hosts) await world.setBehavior(host, "fails");
    await world.unfreeze();
    expect(world.newest?.holds).toHaveProperty("threshold");
    await world.join();
    expect([first.isHealthy, count({ ...good, sampling: 3 })]).toEqual([true, 3]);
  });

  test("is not undone by rolling back the rollout before it", async () => {
    await commitToEmptyFleet();
    expect(await world.rollBackFleet("edge")).toBe(false);
  });

  test("needs no rollout once Git has reverted it", async () => {
    await commitToEmptyFleet();
    await world.commit(good);
    await world.join();
    await world.join();
    expect([world.newest?.n, count({ ...good, sampling: 3 })]).toEqual([1, 2]);
  });
});

test("the promotion of a follower without hosts proves nothing", async () => {
  world = await World.create(database, { hosts: 1 });
  const lab = { ...EDGE, fleet: "lab", sites: [] };
  await world.push({ fleets: [EDGE, lab] });
  await world.delete(must(world.hosts[0]));
  await world.commit({ follows: "lab", batch: 102 });
  await accept("promote");
  const host = await world.join();
  expect(world.receipts.find((it) => it.host === host)?.config?.batch).toBe(100);
});

describe("hosts that carry traffic before their first configuration", () => {
  /** A fleet with a proven state, and three hosts that enroll while the catch-up is paused. */
  async function adopt(policy: Policy, installed: Partial<Host> = {}): Promise<Host[]> {
    world = await World.create(database, { hosts: 1 });
    await world.commit({ policy });
    await world.wait(2);
    await accept("pause", { on: world.catchUp });
    const hosts = [await world.join(installed), await world.join(installed), await world.join(installed)];
    await database.pool.query("update agents set receives_data = true where uid = any($1)", [
      hosts.map(({ uid }) => uid),
    ]);
    return hosts;
  }
  const configured = (hosts: readonly Host[]): number => hosts.filter(({ config }) => config !== null).length;

  test("take a slot each, while a host with nothing to lose is configured at once", async () => {
    const hosts = await adopt(ONE_AT_A_TIME);
    await accept("resume", { on: world.catchUp });
    expect([configured(hosts), await waitsOf(hosts)]).toEqual([1, ["slot", "slot"]]);
    expect((await world.join()).config).not.toBeNull();
    await world.wait(1);
    expect(configured(hosts)).toBe(2);
    await world.wait(1);
    expect(configured(hosts)).toBe(3);
  });

  test("stop behind one that fails", async () => {
    const hosts = await adopt(ONE_AT_A_TIME, { behavior: "fails" });
    await accept("resume", { on: world.catchUp });
    await world.wait(5);
    expect(world.catchUp?.holds).toHaveProperty("threshold");
    expect(hosts.filter((host) => world.receipts.some((it) => it.host === host))).toHaveLength(1);
  });

  test("wait for the maintenance window", async () => {
    const hosts = await adopt({ ...ONE_AT_A_TIME, hasWindow: true });
    await world.wait(UNTIL_WINDOW_CLOSED);
    await accept("resume", { on: world.catchUp });
    expect([configured(hosts), await waitsOf(hosts)]).toEqual([0, ["blocked", "blocked", "blocked"]]);
  });
});
