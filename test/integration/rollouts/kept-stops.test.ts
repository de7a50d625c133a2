/** Stops that PostgreSQL cannot store. The API has its own role, so the engine and other replicas can still write. */
import { randomUUID } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from "vitest";
import { openPresence } from "../../../src/api/stops/presence.ts";
import { createRolloutControls } from "../../../src/api/temporal/rollout-controls.ts";
import { mayLeave } from "../../../src/domain/agents/offer-check.ts";
import { listAudit } from "../../../src/store/auth/audit-read.ts";
import { notify, openPool, type Pool } from "../../../src/store/database.ts";
import { readFreezes } from "../../../src/store/freeze/freezes.ts";
import { lockOpenOffer, offerFactsOf } from "../../../src/store/offer/offers-delivery.ts";
import { isAwaitingStop, readProcesses } from "../../../src/store/stops/api-processes.ts";
import { readStopTimes } from "../../../src/store/rollout/stop-times.ts";
import { putArtifact, type RowHost } from "../../support/fakes/row-hosts.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";
import { createRolloutWorld, type World } from "../../support/worlds/rollout-world.ts";
import type { Problem } from "../../../src/domain/api-schemas/problem.ts";
import { advanceAttempts } from "../../../src/activities/rollout/advance-attempts.ts";
import { CHANNELS } from "../../../src/domain/channels.ts";

const ROLE = `api_${randomUUID().slice(0, 8)}`;
const FOLDER = mkdtempSync(join(tmpdir(), "myriarch-marks-"));
const now = (): Date => new Date();
let world: World;
let pool: Pool;
let api: TestApi;
let host: RowHost;

beforeAll(async () => {
  world = await createRolloutWorld();
  for (const version of ["0.160.0", "0.161.0"]) await putArtifact(world.pool, version);
  await world.startWorker();
  await world.pool.query(`create role ${ROLE} superuser login password 'test';
    create function refuse() returns trigger language plpgsql as 'begin raise disk_full; end';
    create trigger refuse before insert on audit when (current_setting('test.is_full', true) = 'on') execute function refuse()`);
  pool = openPool(Object.assign(new URL(world.database.url), { username: ROLE, password: "test" }).href, () => {});
  const controls = createRolloutControls({ pool, client: world.client, now });
  const presence = await openPresence(pool, FOLDER, { warn: () => {} }, 50);
  api = await createTestApi({ world: { database: { ...world.database, pool }, controls }, now, presence });
  // Its reads would open connections while a fault is set up.
  await api.hub.close();
});
afterAll(async () => {
  await api.close();
  await pool.end();
  await world.pool.query(`drop role ${ROLE}`);
  await world.close();
  rmSync(FOLDER, { recursive: true });
});
beforeEach(async () => {
  await world.begin("configured");
  host = await world.hosts.add(`${world.fleet}-h0`);
  host.script = "unsent";
  await world.commit("0.161.0");
  await world.until("the offer may be sent", maySend);
});
afterEach(async () => {
  await repair();
  await world.until("no stop is kept", async () => !(await isAwaitingStop(world.pool)));
});

const FAULTS = {
  full: "set test.is_full = on",
  "read-only": "set default_transaction_read_only = on",
  down: "nologin",
};
const alter = async (change: string): Promise<void> => {
  await world.pool.query(`alter role ${ROLE} ${change}`);
  await world.pool.query("select pg_terminate_backend(pid, 60000) from pg_stat_activity where usename = $1", [ROLE]);
};
async function cause(fault: keyof typeof FAULTS): Promise<void> {
  await alter(FAULTS[fault]);
  if (fault === "down") await world.until("the pool has noticed", async () => pool.totalCount === 0);
  else await world.until("the process has reconnected", async () => !(await isAwaitingStop(world.pool)));
}
const repair = (): Promise<void> => alter(`login; alter role ${ROLE} reset all`);
const isLocked = async (): Promise<boolean> =>
  (await readProcesses(world.pool)).some((it) => it.isPresent && it.hasStop);
/** What another replica decides. */
async function maySend(): Promise<boolean> {
  const offer = await lockOpenOffer(world.pool, host.updater);
  return offer !== undefined && mayLeave(offerFactsOf(offer));
}
async function post(path: string, body: object = {}, credential: object = api.as.operator): Promise<unknown> {
  const [headers, payload] = [
    { ...credential, "idempotency-key": randomUUID() },
    { reason: "incident", ...body },
  ];
  const { code, keptStop } = (
    await api.app.inject({ method: "POST", url: `/api/v1${path}`, headers, payload })
  ).json<Problem>();
  return keptStop === undefined ? code : `kept ${code}`;
}
const latestAudit = async (action: string) => (await listAudit(world.pool, { action, before: undefined, limit: 1 }))[0];

test.each([
  ["pause", "full", "paused"],
  ["abort", "read-only", "aborted"],
  ["rollback", "down", "rolled_back"],
] as const)("%s holds offers while the database is %s, and takes effect afterward", async (control, fault, state) => {
  await cause(fault);
  expect(await post(`/rollouts/${world.fleet}/1/${control}`)).toBe(
    `kept database_${fault === "full" ? "full" : "unavailable"}`,
  );
  const answeredMs = Date.now();
  // Delivery in the API's own process waits for this.
  const isAnnounced = await api.keptStops.announce().then(
    () => true,
    () => false,
  );
  expect([isAnnounced, await maySend()]).toEqual([fault !== "down", false]);
  await repair();
  await world.state(1, state);
  expect(await latestAudit(`rollout.${control}`)).toMatchObject({ principal: "operator-owner", outcome: "accepted" });
  // The stop keeps its place in the order of controls.
  const times = await readStopTimes(world.pool, { fleet: world.fleet, n: 1 });
  expect(Date.parse(times[control] ?? "")).toBeLessThanOrEqual(answeredMs);
});

test("a freeze is kept, and holds offers again after the database restarts", async () => {
  await cause("full");
  expect(await post("/freezes", { fleet: world.fleet })).toBe("kept database_full");
  await alter(FAULTS.full);
  await world.until("the lock is taken again", isLocked);
  const rollout = `/api/v1/rollouts/${world.fleet}/1`;
  for (const url of [rollout, `${rollout}/targets/${host.uid}`])
    await expect
      .poll(async () => (await api.app.inject({ url, headers: api.as.viewer })).json<unknown>())
      .toMatchObject({ waitCode: "stop_not_stored" });
  await repair();
  await expect.poll(() => readFreezes(world.pool, now(), [world.fleet])).toMatchObject([{ by: "operator-owner" }]);
});

test("only a permitted stop holds offers or takes effect", async () => {
  const [pause, wrongToken] = [`/rollouts/${world.fleet}/1/pause`, { authorization: "Bearer wrong" }];
  await cause("read-only");
  expect([
    await post(pause, {}, api.as.viewer),
    await post(pause, {}, wrongToken),
    await post(`/rollouts/${world.fleet}/1/resume`),
    await post(`/commits/${"a".repeat(40)}/pause`, { dryRun: true }),
  ]).toEqual(["forbidden", "unauthenticated", "database_unavailable", "database_unavailable"]);
  expect((await api.app.inject("/readyz")).json()).toMatchObject({ degraded: true, readOnly: true });
  expect(await maySend()).toBe(true);

  await cause("down");
  expect(await post(pause, {}, wrongToken)).toBe("kept database_unavailable");
  await world.pool.query(`alter role ${ROLE} login; alter role ${ROLE} reset all`);
  await expect
    .poll(() => latestAudit("POST /api/v1/rollouts/:fleet/:n/:control"))
    .toMatchObject({ code: "unauthenticated" });
  await world.until("the offer may be sent", maySend);
});

test("a host whose offer waits for a stop does not time out", async () => {
  await cause("full");
  await post(`/rollouts/${world.fleet}/1/pause`);
  const first = await lockOpenOffer(world.pool, host.updater);
  await world.pool.query("update attempts set deadline_at = now() where host = $1", [host.uid]);
  await advanceAttempts(world.pool, world.fleet, 1, new Date(Date.now() + 1_000));
  expect((await lockOpenOffer(world.pool, host.updater))?.id).not.toBe(first?.id);
  await repair();
  expect(await world.state(1, "paused", "failed")).toMatchObject({ counts: { pending: 1, failed: 0 } });
});

test("a rollout whose last host finishes does not succeed before a kept abort", async () => {
  host.script = "lies";
  await notify(world.pool, CHANNELS.offers, host.updater);
  await world.until("the host is checked", async () => (await world.rollout(1)).counts.health_wait === 1);
  await cause("full");
  await post(`/rollouts/${world.fleet}/1/abort`);
  await world.pool.query("update agents set version = '0.161.0' where uid = $1", [host.uid]);
  await notify(world.pool, CHANNELS.agents, host.uid);
  const workflow = world.client.workflow.getHandle(`rollout/${world.fleet}/1`);
  await world.until("the end is refused", async () =>
    (await workflow.describe()).raw.pendingActivities?.some(
      (it) => it.activityType?.name === "endRollout" && it.lastFailure,
    ),
  );
  await repair();
  expect(await world.state(1, "aborted", "succeeded")).toMatchObject({ state: "aborted" });
});
