/** Examples from docs/guides/rollback.md in which the rollback target fails on some hosts, or on all. */
import { describe, expect, test } from "vitest";
import { adviseControls } from "../../src/domain/explain/advise-controls.ts";
import { getRollout } from "../../src/store/rollout/rollouts.ts";
import { useDatabase, type Database } from "./support/database.ts";
import { APPROVED, DAY, helpersOf, must, REST } from "./support/examples.ts";
import type { Host } from "./support/hosts.ts";
import { INSTALLED, type Policy } from "./support/repository.ts";
import { World } from "./support/world.ts";

let database: Database;
let world: World;
useDatabase((it) => (database = it));
const { accept, count } = helpersOf(() => world);

const [OLD, BAD] = [{ batch: 100 }, { batch: 102 }];
const ONE_BY_ONE: Policy = { waves: [], maxConcurrent: 1 };

const breakOn = (hosts: readonly Host[], ...batches: number[]): void => {
  for (const host of hosts) host.cannotRun = ({ batch }) => batches.includes(batch);
};
const down = (): string[] => world.hosts.flatMap(({ name, isHealthy }) => (isHealthy ? [] : name));
const sentTo = (host: Host): (number | undefined)[] =>
  world.receipts.flatMap((one) => (one.host === host ? [one.config?.batch] : []));
const notRolledBack = (): Promise<number | undefined> => world.notRolledBack(must(world.newest));

async function notified(kind: string): Promise<Record<string, unknown>[]> {
  const sql = "select data from notifications where kind = $1 order by at";
  return (await database.pool.query<{ data: Record<string, unknown> }>(sql, [kind])).rows.map(({ data }) => data);
}

/** Returns the hosts in the order in which a rollback takes them. */
async function rollOutBadChange(hosts: number, policy = ONE_BY_ONE): Promise<[Host, ...Host[]]> {
  world = await World.create(database, { hosts });
  await world.commit({});
  await world.commit({ ...BAD, policy });
  const [first, ...others] = must(world.newest)
    .targets.toReversed()
    .map(({ host }) => must(world.hosts.find(({ name }) => name === host)));
  return [must(first), ...others];
}

describe("the old configuration fails on one host during a rollback", () => {
  async function rollBack(): Promise<Host> {
    const [first] = await rollOutBadChange(3);
    breakOn([first], OLD.batch);
    await accept("rollback");
    return first;
  }

  test("the host goes back to the configuration that it was running, and the other hosts are rolled back", async () => {
    const host = await rollBack();
    await world.wait(DAY);
    expect([down(), count(OLD), world.newest?.state]).toEqual([[], 2, "rolled_back"]);
    expect(sentTo(host)).toEqual([100, 102, 100, 102]);
  });

  test("the host is reported as not rolled back, with the cause and advice that works", async () => {
    const host = await rollBack();
    const target = world.newest?.targets.find((one) => one.host === host.name);
    expect(target).toMatchObject({ direction: "back", phase: "failed", failureClass: "configuration" });
    expect(await notified("rollout_failed")).toMatchObject([{ notRolledBack: 1 }]);
    expect((await world.explain(host)).verdict).toBe("failed");
    expect(await world.tryAdvice(host)).toMatchObject([{ control: "rollback", outcome: "applied" }]);
  });

  test("retry repeats the host's rollback, and sends nothing to other hosts", async () => {
    const host = await rollBack();
    const sent = world.receipts.length;
    await accept("retry");
    expect([down(), count(OLD), await notRolledBack()]).toEqual([[], 2, 1]);
    breakOn([host]);
    await accept("retry");
    expect([count(OLD), await notRolledBack(), world.newest?.state]).toEqual([3, 0, "rolled_back"]);
    expect(world.receipts.slice(sent).filter((one) => one.host !== host)).toEqual([]);
  });

  test("retry is accepted while the rollback still runs", async () => {
    const [first, second] = await rollOutBadChange(3);
    breakOn([first], OLD.batch);
    await world.setBehavior(must(second), "slow");
    await accept("rollback");
    breakOn([first]);
    await accept("retry");
    await world.setBehavior(must(second), "ok");
    expect([count(OLD), await notRolledBack(), world.newest?.state]).toEqual([3, 0, "rolled_back"]);
  });

  test("retry with reapply rolls the change out again", async () => {
    await rollBack();
    await accept("retry", { reapply: true });
    expect([count(BAD), world.newest?.state]).toEqual([3, "succeeded"]);
  });
});

test("a host that fails in every state does not stop the rollback of the others", async () => {
  const [first] = await rollOutBadChange(3);
  breakOn([first], OLD.batch, BAD.batch);
  await accept("rollback");
  expect([down(), count(OLD), await notRolledBack()]).toEqual([[first.name], 2, 1]);
});

test("a host whose old version and configuration fail as a pair keeps the new pair, and the others are rolled back", async () => {
  world = await World.create(database, { hosts: 3 });
  await world.commit({});
  const change = { ...BAD, version: "0.162.0" };
  await world.commit({ ...change, policy: ONE_BY_ONE });
  const host = must(world.hosts.find(({ name }) => name === world.newest?.targets.at(-1)?.host));
  breakOn([host], OLD.batch);
  await accept("rollback");
  await world.wait(DAY);
  expect([down(), count(change), count({ ...OLD, version: INSTALLED })]).toEqual([[], 1, 2]);
  breakOn([host]);
  await accept("retry");
  expect([count({ ...OLD, version: INSTALLED }), await notRolledBack()]).toEqual([3, 0]);
});

test("a host whose rollback fails after it reconnects keeps the new configuration, and retry rolls it back", async () => {
  const [first] = await rollOutBadChange(3);
  await world.setConnected(first, false);
  await accept("rollback");
  await world.wait(DAY);
  breakOn([first], OLD.batch);
  await world.setConnected(first, true);
  expect([down(), count(OLD), await notRolledBack()]).toEqual([[], 2, 1]);
  expect(await notified("rollback_failed")).toEqual([{ fleet: "edge", hosts: 1, hostNames: [first.name] }]);
  breakOn([first]);
  await accept("retry");
  expect([count(OLD), await notRolledBack()]).toEqual([3, 0]);
});

test("a revert continues past hosts on which it fails, and retry reverts them", async () => {
  world = await World.create(database, { hosts: 4 });
  await world.commit({});
  const waves = [{ name: "most", upTo: 3 }, ...APPROVED.waves.slice(1)];
  await world.commit({ ...BAD, policy: { waves, maxConcurrent: 1 } });
  const failing = world.hosts.filter(({ config }) => config?.batch === BAD.batch).slice(0, 2);
  breakOn(failing, OLD.batch);
  await world.commit(OLD);
  expect([down(), count(OLD), world.newest?.state]).toEqual([[], 2, "succeeded"]);
  expect(world.newest?.reason).toContain("did not restore 2 hosts");
  breakOn(failing);
  await accept("retry");
  expect(count(OLD)).toBe(4);
});

test("a revert continues past any number of hosts that refuse a downgrade", async () => {
  world = await World.create(database, { hosts: 5 });
  await world.commit({});
  await world.commit({ version: "0.162.0", policy: { waves: [{ ...REST, bake: "30m" }], maxConcurrent: 1 } });
  const last = world.newest?.targets.at(-1)?.host;
  for (const host of world.hosts) if (host.name !== last) delete host.previousVersion;
  await world.commit({ version: INSTALLED });
  expect([count({ version: INSTALLED }), world.newest?.holds, await notRolledBack()]).toEqual([1, {}, 4]);
});

test("a host that refuses its rollback unexpectedly is explained by that refusal", async () => {
  world = await World.create(database, { hosts: 1 });
  await world.commit({});
  await world.commit({ version: "0.162.0" });
  const host = must(world.hosts[0]);
  delete host.previousVersion;
  await accept("rollback");
  await world.wait(DAY);
  expect((await world.explain(host)).todo).toMatch(/update\.allowDowngrade.*myrctl rollback/);
});

test("a revert whose version fails on a host still restores its configuration, and advises a retry", async () => {
  world = await World.create(database, { hosts: 3 });
  await world.commit({});
  await world.commit({ ...BAD, version: "0.162.0", policy: { waves: [{ ...REST, bake: "30m" }] } });
  const host = must(world.hosts[0]);
  host.cannotInstall = INSTALLED;
  await world.commit({ ...OLD, version: INSTALLED });
  await world.wait(DAY);
  expect([down(), count(OLD), count({ version: INSTALLED })]).toEqual([[], 3, 2]);
  expect(await notified("rollout_succeeded")).toMatchObject([{ notRolledBack: 1 }]);
  expect(adviseControls(must(await getRollout(database.pool, "edge", 2)).control)).toEqual(["retry"]);
  host.cannotInstall = undefined;
  await accept("retry");
  expect(count({ ...OLD, version: INSTALLED })).toBe(3);
});

test("a failed host whose old version has no archive stops the hosts behind it", async () => {
  world = await World.create(database, { hosts: 3 });
  await world.commit({});
  await world.setRevoked(INSTALLED, true);
  await world.commit({ ...BAD, version: "0.162.0", policy: { ...ONE_BY_ONE, healthWait: "2m" } });
  await world.setHealthy(must(world.hosts.find(({ version }) => version === "0.162.0")), false);
  await world.wait(DAY);
  expect(world.newest?.targets.map(({ phase }) => phase)).toEqual(["failed", "pending", "pending"]);
  expect(world.newest?.holds).toHaveProperty("threshold");
});

describe("the old configuration fails on every host", () => {
  test("the rollback pauses after three hosts and notifies, and every collector runs", async () => {
    const hosts = await rollOutBadChange(6);
    breakOn(hosts, OLD.batch);
    await accept("rollback");
    await world.wait(DAY);
    expect([down(), count(BAD), world.newest?.state]).toEqual([[], 6, "paused"]);
    expect(hosts.map((host) => sentTo(host).length)).toEqual([4, 4, 4, 2, 2, 2]);
    expect(await notified("threshold_reached")).toMatchObject([{ action: "pause" }]);
    breakOn(hosts);
    await accept("retry");
    expect([count(OLD), await notRolledBack(), world.newest?.state]).toEqual([6, 0, "rolled_back"]);
  });

  test("hosts that tried it concurrently go back to the new configuration, and catch-up does not send the old one again", async () => {
    const hosts = await rollOutBadChange(4, { waves: [] });
    breakOn(hosts, OLD.batch);
    await accept("rollback");
    await world.wait(DAY);
    expect([down(), await notRolledBack()]).toEqual([[], 4]);
    expect(hosts.map((host) => sentTo(host).length)).toEqual([4, 4, 4, 4]);
  });
});

describe("the revert of a failed update fails too", () => {
  async function updateThrice(...failing: number[]): Promise<Host> {
    world = await World.create(database, { hosts: 1 });
    for (const batch of [100, 101, 102]) await world.commit({ batch });
    breakOn(world.hosts, ...failing);
    await world.commit({ batch: 103 });
    await world.wait(DAY);
    return must(world.hosts[0]);
  }

  test("the host gets the newest earlier configuration that still works", async () => {
    const host = await updateThrice(101, 102, 103);
    expect([down(), sentTo(host).slice(3)]).toEqual([[], [103, 102, 101, 100]]);
    expect(world.newest?.targets).toMatchObject([{ phase: "rolled_back", failureClass: "configuration" }]);
  });

  test("if none works, the host is left with the one that it ran last", async () => {
    const host = await updateThrice(100, 101, 102, 103);
    expect(sentTo(host).slice(3)).toEqual([103, 102, 101, 100, 102]);
    expect(world.newest?.targets).toMatchObject([{ phase: "failed", failureClass: "rollback_failed" }]);
  });
});
