/** Listing notifications and testing receivers, through the API and myrctl. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import type { NotifyTarget } from "../../../src/domain/config/notifications.ts";
import { transaction } from "../../../src/store/database.ts";
import { CHANNELS } from "../../../src/domain/channels.ts";
import {
  delivered,
  forgetSettled,
  gaveUp,
  readDelivery,
  routeNotification,
  settleNotification,
  tryBegun,
  tryFailed,
  unstartedNotifications,
} from "../../../src/store/notify/deliveries.ts";
import { FORGOTTEN_KINDS, NOTIFICATION_RETENTION_MS } from "../../../src/domain/notify/retention.ts";
import { createListener, type Listener } from "../../../src/store/listen.ts";
import { listNotifications, noteNotification } from "../../../src/store/notify/notifications.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";
import { myrctl } from "../../support/myrctl.ts";
import { SAMPLES } from "../../support/rows/notification-samples.ts";
import { mentioning } from "../../support/mentioning.ts";
import { eventually } from "../../support/eventually.ts";

const TARGETS: NotifyTarget[] = [
  {
    name: "hook",
    type: "webhook",
    events: ["rollout_failed"],
    url: { kind: "inline", value: "https://hooks.example.com/marked-token" },
    secret: { kind: "file", path: "/etc/marked-secret" },
  },
];
let api: TestApi;
let listener: Listener;
let folder: string;
beforeAll(async () => {
  api = await createTestApi({ notifications: TARGETS });
  await api.app.listen({ host: "127.0.0.1", port: 0 });
  listener = await createListener({
    url: api.database.url,
    channels: [CHANNELS.notifications],
    onError: () => undefined,
  });
  folder = await mkdtemp(join(tmpdir(), "myriarch-notifications-"));
  for (const role of ["admin", "operator"] as const)
    await writeFile(join(folder, role), api.tokens[role], { mode: 0o600 });
});
afterAll(async () => {
  await listener.close();
  await rm(folder, { recursive: true });
  await api.close();
});
beforeEach(async () => {
  await api.database.pool.query("delete from notification_deliveries");
  await api.database.pool.query("delete from notifications");
});

const ctl = (role: "admin" | "operator", ...argv: string[]) => {
  const { port } = api.app.server.address() as AddressInfo;
  return myrctl(argv, { MYRIARCH_SERVER: `http://127.0.0.1:${port}`, MYRIARCH_TOKEN_FILE: join(folder, role) });
};
const get = async (path: string) =>
  (await api.app.inject({ url: `/api/v1${path}`, headers: api.as.viewer })).json<{ items: object[] }>();
const AWAY = {
  code: "notification_unreachable",
  message: "delivery to notification target hook failed: ECONNREFUSED",
};
const newest = async (): Promise<bigint> => (await listNotifications(api.database.pool, { limit: 1 }))[0]?.id ?? 0n;
/** Acts as the worker: routes the next notification and starts its delivery. `end` records the result. */
async function work(end: (id: bigint) => Promise<void>): Promise<void> {
  const unrouted =
    "select from notifications n where not exists (select from notification_deliveries where notification = n.id)";
  await eventually("a new notification", async () => (await api.database.pool.query(unrouted)).rowCount === 1);
  const id = await newest();
  await transaction(api.database.pool, (tx) => routeNotification(tx, id, TARGETS, api.clock.now));
  await tryBegun(api.database.pool, id, "hook", api.clock.now);
  await end(id);
}

test("each notification shows its state: pending, retrying, delivered, failed or without a receiver", async () => {
  const { pool } = api.database;
  const [at, later] = [api.clock.now, new Date(api.clock.now.getTime() + 10_000)];
  await noteNotification(pool, { key: "one", kind: "rollout_failed", at, data: SAMPLES.rollout_failed });
  const id = await newest();
  const shown = async () => (await get("/notifications")).items[0];
  expect(await shown()).toMatchObject({
    state: "waiting",
    deliveries: [],
    link: "http://fleet.example.com/#/rollouts/edge/3",
  });
  await routeNotification(pool, id, TARGETS, at);
  await tryBegun(pool, id, "hook", at);
  await tryFailed(pool, id, "hook", AWAY, later);
  expect(await shown()).toMatchObject({
    state: "waiting",
    deliveries: [
      {
        target: "hook",
        type: "webhook",
        attempts: 1,
        lastAt: at.toISOString(),
        nextAt: later.toISOString(),
        error: AWAY,
      },
    ],
  });
  await tryBegun(pool, id, "hook", later);
  await delivered(pool, id, "hook", null, later);
  await gaveUp(pool, id, "hook", AWAY);
  await settleNotification(pool, id, later);
  expect(await shown()).toMatchObject({
    state: "delivered",
    deliveredAt: later.toISOString(),
    deliveries: [{ state: "delivered", attempts: 2, nextAt: null, error: null }],
  });
  await noteNotification(pool, { key: "two", kind: "rollout_aborted", at, data: SAMPLES.rollout_aborted });
  await routeNotification(pool, await newest(), [], at);
  await settleNotification(pool, await newest(), at);
  expect(await shown()).toMatchObject({ kind: "rollout_aborted", state: "nobody", deliveredAt: null });
  expect((await ctl("operator", "notifications", "list")).out).toContain("hook delivered");
  const { out } = await ctl("operator", "notifications", "show", id.toString());
  expect(out).toEqual(mentioning(3, "edge"));
  expect(out).toMatch(/hook \(webhook\) +delivered +2/);
  expect((await api.app.inject({ url: "/api/v1/notifications/999", headers: api.as.viewer })).statusCode).toBe(404);
});

test("receivers are listed by name, without their URLs", async () => {
  const body = JSON.stringify(await get("/notifications/targets"));
  expect(JSON.parse(body)).toEqual({ items: [{ name: "hook", type: "webhook", events: ["rollout_failed"] }] });
  const { out } = await ctl("operator", "notifications", "targets");
  expect(out).toMatch(/hook +webhook +rollout_failed/);
  expect(body + out + api.log.join("")).not.toContain("marked");
});

test("an admin's test of a receiver returns its result at once and is audited", async () => {
  const { pool } = api.database;
  const good = work(async (id) => {
    await delivered(pool, id, "hook", null, api.clock.now);
    await settleNotification(pool, id, api.clock.now);
  });
  expect(await ctl("admin", "notifications", "test", "hook")).toMatchObject({ code: 0, out: mentioning("hook") });
  await good;
  const bad = work((id) => tryFailed(pool, id, "hook", AWAY, api.clock.now));
  const answer = await ctl("admin", "notifications", "test", "hook");
  await bad;
  expect(answer.code).toBe(1);
  expect(answer.out).toEqual(mentioning("hook", "ECONNREFUSED"));
  expect((await ctl("operator", "notifications", "test", "hook")).code).toBe(1);
  expect((await ctl("admin", "notifications", "test", "gone")).err).toEqual(mentioning("gone"));
  const { rows } = await pool.query(
    "select principal, object, outcome, code from audit where action = 'notification.test' order by seq",
  );
  const row = { principal: "admin-owner", object: "notification-target/hook", outcome: "accepted", code: null };
  expect(rows).toEqual([
    row,
    row,
    { ...row, object: "notification-target/gone", outcome: "refused", code: "not_found" },
  ]);
  expect((await listNotifications(pool, { limit: 10 })).map(({ onlyTarget }) => onlyTarget)).toEqual(["hook", "hook"]);
});

test("an admin's resend goes only to failed receivers, keeps the uid, and is audited [V40]", async () => {
  const { pool } = api.database;
  const at = api.clock.now;
  await noteNotification(pool, { key: "again", kind: "rollout_failed", at, data: SAMPLES.rollout_failed });
  const id = await newest();
  const before = (await listNotifications(pool, { limit: 1 }))[0];
  const both = [...TARGETS, { name: "mail", type: "email" }];
  await routeNotification(pool, id, both, at);
  await tryBegun(pool, id, "hook", at);
  await gaveUp(pool, id, "hook", AWAY);
  await delivered(pool, id, "mail", null, at);
  await settleNotification(pool, id, at);
  expect(await unstartedNotifications(pool, at, 10)).toEqual([]);
  expect((await ctl("operator", "notifications", "resend", id.toString())).code).toBe(1);
  const told = listener.next(CHANNELS.notifications, 30_000);
  const { code, out } = await ctl("admin", "notifications", "resend", id.toString());
  expect({ code, out }).toEqual({ code: 0, out: mentioning("hook", `myrctl notifications show ${id}`) });
  await told;
  expect(await unstartedNotifications(pool, at, 10)).toEqual([id]);
  expect(await routeNotification(pool, id, both, at)).toEqual(["hook"]);
  expect((await listNotifications(pool, { limit: 1 }))[0]?.uid).toBe(before?.uid);
  expect(await readDelivery(pool, id, "hook")).toMatchObject({ state: "waiting", attempts: 0, errorCode: null });
  const again = await ctl("admin", "notifications", "resend", id.toString());
  expect(again).toMatchObject({ code: 1, err: mentioning("control_conflict") });
  expect((await ctl("admin", "notifications", "resend", "999")).err).toEqual(mentioning(999));
  const { rows } = await pool.query(
    "select object, outcome, code, detail - 'apiToken' as detail from audit where action = 'notification.resend' order by seq",
  );
  expect(rows).toEqual([
    { object: `notification/${id}`, outcome: "accepted", code: null, detail: { targets: ["hook"] } },
    expect.objectContaining({ object: `notification/${id}`, outcome: "refused", code: "control_conflict" }),
    expect.objectContaining({ object: "notification/999", outcome: "refused", code: "not_found" }),
  ]);
});

test("old notifications and deliveries are pruned, unless the event can recur or delivery is ongoing", async () => {
  const { pool } = api.database;
  const now = api.clock.now;
  const old = new Date(now.getTime() - NOTIFICATION_RETENTION_MS - 1_000);
  for (const [key, kind, settles] of [
    ["a", "rollout_failed", true],
    ["b", "invalid_revision", true],
    ["c", "rollout_aborted", false],
  ] as const) {
    await noteNotification(pool, { key, kind, at: old, data: SAMPLES[kind] });
    await routeNotification(pool, await newest(), TARGETS, old);
    if (settles) await delivered(pool, await newest(), "hook", null, old);
    await settleNotification(pool, await newest(), old);
  }
  await noteNotification(pool, { key: "d", kind: "rollout_failed", at: now, data: SAMPLES.rollout_failed });
  expect(await forgetSettled(pool, FORGOTTEN_KINDS, new Date(now.getTime() - NOTIFICATION_RETENTION_MS))).toBe(1);
  const { rows } = await pool.query<{ key: string }>("select key from notifications order by key");
  expect(rows.map(({ key }) => key)).toEqual(["b", "c", "d"]);
});
