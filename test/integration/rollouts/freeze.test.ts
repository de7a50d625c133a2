/** Freezes on the real engine, through Git, the API and myrctl. */
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from "vitest";
import { mayLeave } from "../../../src/domain/agents/offer-check.ts";
import { freezeList, freezesLifted } from "../../../src/domain/api-schemas/freeze.ts";
import { rolloutDetail } from "../../../src/domain/api-schemas/rollout.ts";
import { listAudit } from "../../../src/store/auth/audit-read.ts";
import { transaction } from "../../../src/store/database.ts";
import { setFreeze } from "../../../src/store/freeze/freeze-changes.ts";
import { readFrozen } from "../../../src/store/freeze/freezes.ts";
import { readDatabaseMetrics } from "../../../src/store/views/metrics.ts";
import { listNotifications } from "../../../src/store/notify/notifications.ts";
import { applyControl } from "../../../src/store/rollout/controls.ts";
import { offerFactsOf, lockOpenOffer } from "../../../src/store/offer/offers-delivery.ts";
import { readRollout } from "../../../src/store/rollout/rollouts.ts";
import { readWindowGate } from "../../../src/store/rollout/window-gate.ts";
import { createChoiceWorld, type ChoiceWorld } from "../../support/worlds/choice-world.ts";
import { mentioning } from "../../support/mentioning.ts";
import type { World } from "../../support/worlds/rollout-world.ts";
import { putArtifact, type RowHost } from "../../support/fakes/row-hosts.ts";

let at: ChoiceWorld;
let world: World;
let worker: { stop(): Promise<void> };
beforeAll(async () => {
  at = await createChoiceWorld();
  ({ world } = at);
  for (const version of ["0.160.0", "0.161.0", "0.162.0"]) await putArtifact(world.pool, version);
  worker = await world.startWorker();
});
afterAll(() => at.close());
beforeEach(() => world.begin("configured"));
afterEach(() => world.pool.query("update freezes set ended = true"));

const BY = "operator-owner";
const NEW = { target: "0.161.0" };
const CANARY = {
  waves: [
    { name: "canary", upTo: 1 },
    { name: "all", upTo: "100%", approval: "required" },
  ],
};

const get = async (path: string): Promise<unknown> =>
  (await at.api.app.inject({ url: `/api/v1${path}`, headers: at.api.as.viewer })).json();
const post = (path: string, payload: object, headers: object = {}) =>
  at.api.app.inject({ method: "POST", url: `/api/v1${path}`, headers: { ...at.api.as.operator, ...headers }, payload });
async function myrctl(...argv: string[]): Promise<string> {
  const { code, out, err } = await at.myrctl(...argv);
  expect(code, err).toBe(0);
  return out;
}
const freezeFleet = (): Promise<string> => myrctl("freeze", "--fleet", world.fleet, "--reason", "incident 42");
const packagesSent = (host: RowHost): number =>
  world.hosts.sent.filter((it) => it.host === host.name && it.kind === "package").length;
const addHost = (name: string): Promise<RowHost> => world.hosts.add(`${world.fleet}-${name}`);
const runs = (version: string, count: number): Promise<unknown> =>
  world.until(`${count} hosts run ${version}`, async () => (await world.hosts.versions())[version] === count);
const latestAudit = async (action: string): Promise<unknown> =>
  (await listAudit(world.pool, { action, before: undefined, limit: 1 }))[0];
const latestNotification = async (kind: string): Promise<unknown> =>
  (await listNotifications(world.pool, { kind, limit: 1 }))[0]?.data;

/** A host whose package offer is open and has not been sent. */
async function withUnsentOffer(): Promise<RowHost> {
  const host = await addHost("h0");
  host.script = "unsent";
  await at.commit(NEW);
  await world.until("its offer is open", () => lockOpenOffer(world.pool, host.updater));
  return host;
}

test("a freeze also stops a fleet created later and is reported everywhere, and unfreeze needs no worker", async () => {
  await world.begin("new");
  await myrctl("freeze", "--reason", "incident 42");
  const host = await addHost("h0");
  await at.commit(NEW);
  await world.state(1, "waiting_window");

  const shown = rolloutDetail.parse(await get(`/rollouts/${world.fleet}/1`));
  expect(shown).toMatchObject({
    reason: mentioning(BY, "incident 42"),
    waitsFor: "person",
    next: { what: mentioning("myrctl unfreeze"), at: null },
    freezes: [{ fleets: null, by: BY, reason: "incident 42", until: null }],
  });
  // A host's first configuration is exempt from the freeze. The host then waits for its version.
  await expect
    .poll(() => get(`/agents/${host.uid}/explain`))
    .toMatchObject({
      says: mentioning(BY, "incident 42"),
      waitsFor: "person",
      todo: mentioning("myrctl unfreeze"),
    });
  expect(await myrctl("describe", "rollout", `${world.fleet}/1`)).toEqual(mentioning(BY, "incident 42", "unfreeze"));
  expect(await myrctl("freezes")).toEqual(mentioning(BY, "incident 42", "active"));
  expect(await latestAudit("freeze.set")).toMatchObject({ principal: BY, detail: { reason: "incident 42" } });
  expect(await latestNotification("freeze_started")).toEqual({
    fleet: null,
    by: BY,
    reason: "incident 42",
    until: null,
  });
  const metrics = await readDatabaseMetrics(world.pool);
  expect(metrics.filter(({ name }) => name.startsWith("myriarch_freeze"))).toMatchObject([{ labels: ["", "person"] }]);
  expect(packagesSent(host)).toBe(0);

  await worker.stop();
  await myrctl("unfreeze", "--reason", "resolved");
  worker = await world.startWorker();
  await world.state(1, "succeeded");
  expect(await latestAudit("freeze.lift")).toMatchObject({ principal: BY, detail: { reason: "resolved" } });
  expect(await latestNotification("freeze_ended")).toEqual({ fleet: null, by: BY, reason: "incident 42" });
});

test("a freeze waits for an offer that is being sent, and then withdraws unsent offers", async () => {
  const host = await withUnsentOffer();
  const request = { fleet: world.fleet, by: "ada", reason: "stop", until: null };
  const { freezing } = await transaction(world.pool, async (sending) => {
    await lockOpenOffer(sending, host.updater);
    const pending = transaction(world.pool, (tx) => setFreeze(tx, request, new Date()));
    await world.until("the freeze waits for the sender", async () => {
      const { rowCount } = await world.pool.query(
        `select from pg_locks l join pg_database d on d.oid = l.database
          where locktype = 'advisory' and mode = 'ExclusiveLock' and not granted and datname = current_database()`,
      );
      return rowCount !== 0;
    });
    return { freezing: pending };
  });
  await freezing;
  await world.state(1, "waiting_window");
  expect(await lockOpenOffer(world.pool, host.updater)).toBeUndefined();
  expect((await world.targets(1))[0]?.attempts).toMatchObject([{ phase: "pending" }]);
});

test("a freeze is accepted while a rollout's row is locked, and the rollout shows it afterwards", async () => {
  await withUnsentOffer();
  await transaction(world.pool, async (tx) => {
    await tx.query("select from rollouts where fleet = $1 and n = 1 for update", [world.fleet]);
    expect((await post("/freezes", { reason: "stop", fleet: world.fleet })).json()).toMatchObject({ changed: true });
  });
  await world.state(1, "waiting_window");
});

test("a pause that waits for one delivery is not overtaken by the next", async () => {
  const host = await withUnsentOffer();
  const pause = {
    fleet: world.fleet,
    n: 1,
    control: "pause",
    principal: "ada",
    reason: "stop",
    key: "k",
    via: "api",
  } as const;
  const untilWaiting = (count: number) =>
    world.until(`${count} wait for the fleet`, async () => {
      const { rowCount } = await world.pool.query(
        `select from pg_locks l join pg_database d on d.oid = l.database
          where locktype = 'advisory' and objsubid = 2 and not granted and datname = current_database()`,
      );
      return (rowCount ?? 0) >= count;
    });
  const { pausing, next } = await transaction(world.pool, async (sending) => {
    await lockOpenOffer(sending, host.updater);
    const first = applyControl(world.pool, pause, new Date());
    await untilWaiting(1);
    const second = transaction(world.pool, (tx) => lockOpenOffer(tx, host.updater));
    await untilWaiting(2);
    return { pausing: first, next: second };
  });
  expect(await pausing).toMatchObject({ outcome: "applied", state: "paused" });
  expect(await next).toBeUndefined();
});

test("delivery checks the freeze itself, before the rollout shows it", async () => {
  const host = await withUnsentOffer();
  /** Returns [offer may be sent, new offers may open] after a freeze and the SQL `change`, then rolls both back. */
  async function underFreeze(change?: string): Promise<(boolean | undefined)[]> {
    const tx = await world.pool.connect();
    try {
      await tx.query("begin");
      await tx.query("select from rollouts where fleet = $1 and n = 1 for update", [world.fleet]);
      await tx.query("insert into freezes (reason, set_by, starts_at) values ('stop', 'ada', now())");
      if (change !== undefined) await tx.query(`${change} where fleet = $1 and n = 1`, [world.fleet]);
      const offer = await lockOpenOffer(tx, host.updater);
      const row = await readRollout(tx, world.fleet, 1);
      return [offer && mayLeave(offerFactsOf(offer)), row && (await readWindowGate(tx, row, new Date())).open];
    } finally {
      await tx.query("rollback");
      tx.release();
    }
  }
  expect(await underFreeze()).toEqual([false, false]);
  expect(await underFreeze("update offers set direction = 'back'")).toEqual([true, false]);
  expect(await underFreeze("update offers set direction = 'take_back'")).toEqual([true, false]);
  expect(await underFreeze("update offers set sent_at = now()")).toEqual([true, false]);
  expect(await underFreeze("update rollouts set is_revert = true")).toEqual([true, true]);
});

test("a freeze lets a started update finish, and does not stop a rollback", async () => {
  const [canary, other] = [await addHost("h0"), await addHost("h1")];
  for (const host of [canary, other]) host.script = { stopsAt: "downloading" };
  await at.commit(NEW, { policy: { maxConcurrent: 1 } });
  const begun = await world.until("one host has the offer", async () => [canary, other].find(packagesSent));
  await freezeFleet();
  for (const host of [canary, other]) host.script = "ok";
  await world.hosts.kick(begun.name);
  await world.until("it has succeeded", async () => (await world.rollout(1)).counts.succeeded === 1);
  expect(await world.rollout(1)).toMatchObject({ state: "waiting_window", counts: { pending: 1 } });
  await world.control("rollback", { reason: "bad" });
  await world.state(1, "rolled_back");
  expect(await world.hosts.versions()).toEqual({ "0.160.0": 2 });
  expect(packagesSent(begun === canary ? other : canary)).toBe(0);
});

test("catch-up waits during a freeze, and continues when it expires", async () => {
  await addHost("h0");
  await at.commit(NEW);
  await world.state(1, "succeeded");
  await myrctl("freeze", "--fleet", world.fleet, "--reason", "maintenance", "--until", "2h");
  const late = await addHost("late");
  await world.until("catch-up has planned it", async () => (await world.targets(0)).length === 1);
  expect((await world.state(0, "waiting_window")).next?.at).toBeInstanceOf(Date);
  expect(packagesSent(late)).toBe(0);
  await world.pool.query("update freezes set ends_at = now()");
  await runs("0.161.0", 2);
  await world.until("the expiry is audited", () => latestAudit("freeze.expire"));
  expect(await latestNotification("freeze_ended")).toEqual({ fleet: world.fleet, by: null, reason: "maintenance" });
});

test("a policy's freeze period stops a running rollout, and only a commit ends it early", async () => {
  const today = Date.now();
  const day = (offset: number): string => new Date(today + offset * 86_400_000).toISOString().slice(0, 10);
  const period = (from: number, to: number) => ({
    start: day(from),
    end: day(to),
    timezone: "UTC",
    reason: "holidays",
  });
  for (const name of ["h0", "h1"]) await addHost(name);
  await at.commit(NEW, { policy: CANARY });
  await world.state(1, "waiting_approval");
  await at.commit(NEW, { policy: { ...CANARY, freezes: [period(-9, -8), period(-1, 1), period(5, 6)] } });
  await world.control("approve");
  expect((await world.state(1, "waiting_window")).reason).toEqual(mentioning("policy quick", "holidays"));
  expect(freezeList.parse(await get("/freezes")).items).toMatchObject([
    { fleets: [world.fleet], policy: "quick", active: true, until: `${day(2)}T00:00:00.000Z` },
    { active: false },
  ]);
  const lifted = freezesLifted.parse((await post("/freezes/lift", { fleet: world.fleet })).json());
  expect(lifted).toMatchObject({ changed: false, remaining: [{ policy: "quick" }] });
  expect(await world.hosts.versions()).toEqual({ "0.160.0": 1, "0.161.0": 1 });
  await at.commit(NEW, { policy: { ...CANARY, freezes: [period(5, 6)] } });
  await world.state(1, "succeeded");
});

test("a commit that removes a freeze and an approval still meets both, and an edit of only the policy lifts that freeze", async () => {
  const waves = [{ name: "all", upTo: "100%", approval: "two_person" }];
  const freezes = [{ start: "2020-01-01", end: "2099-01-01", timezone: "UTC", reason: "holidays" }];
  const host = await addHost("h0");
  await at.commit({ target: "0.160.0" }, { policy: { waves, freezes } });
  await at.push(NEW);
  expect(await myrctl("plan", "--no-forecast")).toEqual(mentioning("earlier settings", "approval", "freezes"));
  const commit = (await at.commit(NEW)).slice(0, 7);
  expect((await world.state(1, "waiting_window")).reason).toContain(commit);
  const shown = rolloutDetail.parse(await get(`/rollouts/${world.fleet}/1`));
  expect(shown).toMatchObject({ keptGates: mentioning("approval"), freezes: [{ lift: mentioning("edit", "quick") }] });
  await at.commit(NEW, { policy: { approvalTimeout: "1d" } });
  await world.state(1, "waiting_approval");
  expect((await world.control("approve")).answer.state).toBe("waiting_approval");
  expect(packagesSent(host)).toBe(0);
  await world.controls.control(world.fleet, 1, "approve", {}, "bo", "second-approval");
  await world.state(1, "succeeded");
});

test("the next change meets only the new policy, once the change that came with that policy has succeeded", async () => {
  const waves = [{ name: "all", upTo: "100%", approval: "required" }];
  const freezes = [{ start: "2098-01-01", end: "2099-01-01", timezone: "UTC", reason: "holidays" }];
  const scheduled = async (): Promise<number> => freezeList.parse(await get("/freezes")).items.length;
  await addHost("h0");
  await at.commit({ target: "0.160.0" }, { policy: { waves, freezes } });
  await at.commit(NEW);
  await world.state(1, "waiting_approval");
  expect(await scheduled()).toBe(1);
  await world.control("approve");
  await world.until("the kept freeze has ended", async () => (await scheduled()) === 0);
  await at.commit({ target: "0.162.0" });
  await world.state(2, "succeeded");
});

test("freezes can overlap, are idempotent, and are lifted one scope at a time", async () => {
  await at.commit({ target: "0.160.0" });
  const body = { fleet: world.fleet, reason: "incident 42" };
  const key = { "idempotency-key": "first" };
  expect((await post("/freezes", body, key)).json()).toMatchObject({ changed: true });
  expect((await post("/freezes", body)).json()).toMatchObject({ changed: false });
  await myrctl("freeze", "--fleet", world.fleet, "--reason", "shorter", "--until", "1h");
  await myrctl("freeze", "--reason", "everything");
  expect((await readFrozen(world.pool, { fleet: world.fleet, n: 0 }, new Date()))?.freezes).toHaveLength(3);
  expect((await post("/freezes/lift", {})).json()).toMatchObject({
    lifted: [{ fleets: null }],
    remaining: [{ reason: "incident 42" }, { reason: "shorter" }],
  });
  await myrctl("unfreeze", "--fleet", world.fleet);
  expect((await post("/freezes", body, key)).headers["idempotent-replayed"]).toBe("true");
  expect(await get("/freezes")).toEqual({ items: [] });
});

test.each([
  ["/freezes", { reason: " " }, "invalid_request"],
  ["/freezes", { reason: "a\u0000b" }, "invalid_request"],
  ["/freezes", { reason: "x", fleet: "" }, "invalid_request"],
  ["/freezes", { reason: "x", fleet: "misspelled" }, "not_found"],
  ["/freezes", { reason: "x", until: "2020-01-01T00:00:00Z" }, "invalid_request"],
  ["/freezes/lift", { fleet: "misspelled" }, "not_found"],
])("POST %s with %j is refused as %s", async (path, body, code) => {
  expect((await post(path, body)).json()).toMatchObject({ code });
  expect(await get("/freezes")).toEqual({ items: [] });
});

test.each(["tomorrow", "2027-01-04", "0"])("myrctl freeze --until %s is a usage error", async (until) => {
  expect(await at.myrctl("freeze", "--reason", "x", "--until", until)).toMatchObject({ code: 2 });
});
