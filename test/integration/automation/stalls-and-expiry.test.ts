/** Stalls and expiry with a database and a receiver, but without Temporal. */
import { randomUUID } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { createNoticeActivities } from "../../../src/activities/notify/notice-watch.ts";
import { createSender, NotSent } from "../../../src/activities/notify/notify-send.ts";
import { blankRecord } from "../../../src/api/opamp/ingest/apply-report.ts";
import type { NotifyTarget } from "../../../src/domain/config/notifications.ts";
import type { Secret } from "../../../src/domain/config/secret.ts";
import { parseServerConfig, type ServerSettings } from "../../../src/domain/config/server-config.ts";
import { failure } from "../../../src/domain/errors.ts";
import type { SyncEvent } from "../../../src/domain/gitops/sync-state.ts";
import { expiryCheck } from "../../../src/server/doctor/expiry.ts";
import { expiringIn } from "../../../src/server/expiring.ts";
import { notifyInOutage } from "../../../src/server/notify-in-outage.ts";
import { createDatabaseCheck } from "../../../src/server/watch-database.ts";
import { checkStalls } from "../../../src/server/watch-stalls.ts";
import { writeAgents } from "../../../src/store/agent/agents.ts";
import { openPool } from "../../../src/store/database.ts";
import { readGitopsState, recordSync } from "../../../src/store/gitops/gitops.ts";
import { pruneHistory } from "../../../src/store/history/prune-history.ts";
import { createListener } from "../../../src/store/listen.ts";
import { unsettledNotifications } from "../../../src/store/notify/deliveries.ts";
import { noteCertificate } from "../../../src/store/notify/expiring.ts";
import { openNotice, readNotices } from "../../../src/store/notify/notices.ts";
import { listNotifications } from "../../../src/store/notify/notifications.ts";
import { claimTemporalCheck } from "../../../src/store/temporal-status.ts";
import { hasWorker, noteWorker } from "../../../src/store/workers.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";
import { createTestAuthority } from "../../support/fakes/certificates.ts";
import { createWebReceiver, type WebReceiver } from "../../support/fakes/receivers.ts";
import { mentioning } from "../../support/mentioning.ts";

const DAY_MS = 86_400_000;
let db: TestDatabase;
let web: WebReceiver;
let folder: string;
let nowMs: number;
const now = (): Date => new Date(nowMs);
const quiet = (): void => undefined;
const log = { info: quiet, warn: quiet, error: quiet };
const told = async () =>
  (await listNotifications(db.pool, { limit: 50 })).toReversed().map(({ kind, data }) => ({ kind, ...data }));

beforeAll(async () => {
  [db, web, folder] = await Promise.all([
    createTestDatabase(),
    createWebReceiver(),
    mkdtemp(join(tmpdir(), "myriarch-expiry-")),
  ]);
  await writeFile(join(folder, "secret"), "planted-token-0123456789");
});
afterAll(() => Promise.all([db.drop(), web.close(), rm(folder, { recursive: true })]));
beforeEach(async () => {
  nowMs = Date.now();
  web.reset();
  await db.pool.query("delete from notifications; delete from notices; delete from stalls; delete from workers");
});

/** Two replicas check at once, every half minute. Only one of them reaches Temporal. */
async function pass(minutes: number): Promise<void> {
  for (let check = 0; check < minutes * 2; check += 1) {
    nowMs += 30_000;
    await Promise.all(
      [true, false].map((is) => checkStalls({ pool: db.pool, hasGit: true, temporalReachable: async () => is }, now())),
    );
  }
}
async function startWorker(): Promise<void> {
  const listener = await createListener({ url: db.url, channels: [], onError: quiet });
  onTestFinished(() => listener.close());
  await noteWorker(db.pool, { id: listener.id, holder: "worker-1", staging: listener.id });
  await db.pool.query("update workers set started_at = 'infinity'");
}

test("a worker that has stopped using Temporal does not count", async () => {
  await startWorker();
  await db.pool.query("update workers set started_at = now() - interval '1 h'");
  expect(await hasWorker(db.pool)).toBe(false);
  await claimTemporalCheck(db.pool, 0);
  expect(await hasWorker(db.pool)).toBe(true);
});

test("replicas send an outage once without Temporal, retry a failed delivery, and notify of the end", async () => {
  const send = (url: Secret) => {
    const targets: NotifyTarget[] = [{ name: "chat", type: "slack", url, events: ["stall_started"] }];
    return notifyInOutage({ pool: db.pool, now, log, targets, publicUrl: web.url });
  };
  const sendAll = () => Promise.all([1, 2, 3].map(() => send({ kind: "inline", value: web.url })));
  const statuses = [503, 204];
  web.answer((_, response) => void response.writeHead(statuses.shift() ?? 204).end());
  await pass(2);
  await send({ kind: "file", path: join(folder, "only-on-workers") });
  for (let round = 0; round < 3; round += 1) await sendAll().then(() => pass(0.5));
  const deliveries = await db.pool.query("select state, attempts from notification_deliveries");
  expect(deliveries.rows).toEqual([{ state: "delivered", attempts: 2 }]);
  await expect.poll(() => web.got).toHaveLength(2);
  expect(await unsettledNotifications(db.pool)).toEqual([]);
  await startWorker();
  await pass(2);
  expect(await told()).toMatchObject([{ kind: "stall_started" }, { kind: "stall_ended" }]);
});

test("an outage of PostgreSQL is sent once without it, retried, and followed by its end", async () => {
  const pool = openPool(db.url, quiet, 1);
  pool.options.idleTimeoutMillis = 0;
  onTestFinished(() => pool.end());
  const sender = createSender({ publicUrl: "https://fleet.example.com", secretOf: async () => web.url, now });
  onTestFinished(() => sender.close());
  const send = vi.spyOn(sender, "send");
  send.mockRejectedValueOnce(new NotSent(failure("notification_unreachable", { target: "chat", because: "down" })));
  const url: Secret = { kind: "env", name: "UNUSED" };
  const targets: NotifyTarget[] = [
    { name: "chat", type: "slack", url, events: ["stall_started", "stall_ended"] },
    { name: "other", type: "slack", url, events: ["disk_low"] },
  ];
  const check = createDatabaseCheck({ pool, now, log, sender, targets });
  const sentAfter = async (checks: number, isReadOnly: boolean): Promise<string[]> => {
    for (let done = 0; done < checks; done += 1, nowMs += 10_000) {
      await pool.query(`set default_transaction_read_only = ${isReadOnly}`);
      await check();
    }
    return send.mock.calls.map(([, { kind }]) => kind);
  };
  expect([await sentAfter(2, true), await sentAfter(7, false)]).toEqual([[], []]);
  expect(await sentAfter(12, true)).toEqual(["stall_started", "stall_started"]);
  expect(send.mock.calls[1]).toEqual(send.mock.calls[0]);
  expect((await sentAfter(12, false)).slice(2)).toEqual(["stall_ended"]);
  expect(send.mock.lastCall?.[1].data).toMatchObject({ cause: "database_unavailable" });
});

test("Git is notified once when a later fetch fails too, and again when one succeeds", async () => {
  const sync = async (event: SyncEvent) => recordSync(db.pool, await readGitopsState(db.pool), event, now());
  await startWorker();
  await sync({ kind: "failed", message: "authentication failed" });
  await pass(6);
  expect(await told()).toEqual([]);
  for (const message of ["authentication failed", "no branch"])
    await sync({ kind: "failed", message }).then(() => pass(1));
  await sync({ kind: "rejected", commit: "c1", errors: 1 }).then(() => pass(1.5));
  await sync({ kind: "applied", commit: "c2" }).then(() => pass(1.5));
  expect(await told()).toMatchObject([
    { kind: "stall_started", cause: "sync_failed", detail: "authentication failed" },
    { kind: "stall_ended", cause: "sync_failed" },
    { kind: "stall_ended", cause: "invalid_revision" },
  ]);
});

function settingsWith(sections: object): ServerSettings {
  const secret = join(folder, "secret");
  const config = {
    mode: "development",
    server: { publicUrl: web.url },
    secrets: { keyFile: secret },
    database: { url: db.url },
    depots: { controlTokenFile: secret, readTokenFile: secret },
    artifacts: { trustedRootFile: secret, stagingDir: folder },
    ...sections,
  };
  const parsed = parseServerConfig(JSON.stringify(config), "server.yaml", {});
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.issues));
  return parsed.settings;
}
const withGit = (host: object): ServerSettings =>
  settingsWith({
    gitops: { url: `${web.url}/acme/fleet.git`, web: host, credentials: { tokenFile: join(folder, "secret") } },
  });
/** Checks twice, and returns the status of doctor's check. */
async function watch(settings: ServerSettings): Promise<string> {
  const addresses = { publicUrl: web.url, agentBaseUrls: [] };
  const readCertificate = () => Promise.reject(new Error("no address has TLS"));
  const activities = createNoticeActivities({
    pool: db.pool,
    now,
    log,
    addresses,
    readCertificate,
    configured: expiringIn(settings, now),
  });
  await activities.watchExpiry();
  await activities.watchExpiry();
  return (await expiryCheck(settings, true).run(new AbortController().signal)).status;
}
const dayIn = (days: number): string => new Date(nowMs + days * DAY_MS).toISOString().slice(0, 10);
const expireOn = (day: string, time: string): void =>
  web.answer(({ path }, response) =>
    path === "/api/v4/personal_access_tokens/self"
      ? void response.end(JSON.stringify({ created_at: dayIn(-300), expires_at: day }))
      : void response.setHeader("github-authentication-token-expiration", `${day} ${time}`).end("{}"),
  );

test.each([
  ["github", "00:00:00 UTC"],
  ["github", "05:00:00 +0500"],
  ["gitlab", ""],
])("a token that %s expires is announced once, and doctor warns until it is replaced (%s)", async (kind, time) => {
  const settings = withGit({ kind });
  expireOn(dayIn(10), time);
  expect(await watch(settings)).toBe("warning");
  web.answer((_, response) => void response.writeHead(503).end());
  expect(await watch(settings)).toBe("warning");
  expireOn(dayIn(100), time);
  expect(await watch(settings)).toBe("ok");
  expect(await told()).toEqual([
    { kind: "token_expiring", what: "git", name: "gitops.credentials", expiresAt: `${dayIn(10)}T00:00:00.000Z` },
  ]);
});

test("the OIDC client secret is announced by its configured date", async () => {
  const oidc = { issuer: web.url, clientId: "fleet", clientSecretEnv: "SECRET", roles: { admin: ["ops"] } };
  const expiringOn = (day: string) => settingsWith({ auth: { oidc: { ...oidc, clientSecretExpires: day } } });
  expect([await watch(expiringOn(dayIn(10))), await watch(expiringOn(dayIn(100)))]).toEqual(["warning", "ok"]);
  expect(await told()).toMatchObject([{ kind: "token_expiring", what: "oidc" }]);
  expect(() => expiringOn("2030-02-31")).toThrow("clientSecretExpires");
});

test("hosts' client certificates are announced once for each day, until they are renewed", async () => {
  const connect = (name: string, uid: string, from: number, to: number, seen = 0): Promise<void> => {
    const credential = { name: `cert:${name}`, title: name, labels: {}, succeeds: [], endsAtMs: undefined };
    const record = blankRecord(uid, credential, new Date(nowMs + seen * DAY_MS));
    record.certificate = { fromMs: nowMs + from * DAY_MS, toMs: nowMs + to * DAY_MS };
    return writeAgents(db.pool, [{ record, report: undefined }], "replica", now());
  };
  onTestFinished(async () => void (await db.pool.query("delete from agents")));
  const agents = ["a", "a", "b", "c"].map((name) => ({ name, uid: randomUUID() }));
  for (const { name, uid } of agents) await connect(name, uid, -300, name === "c" ? 9 : 5);
  await connect("retired", randomUUID(), -300, 3, -8);
  await connect("short-lived", randomUUID(), -6, 1);
  expect(await watch(settingsWith({}))).toBe("warning");
  for (const { name, uid } of agents) await connect(name, uid, 0, 300);
  expect(await watch(settingsWith({}))).toBe("ok");
  expect(await told()).toMatchObject([
    { kind: "certificate_expiring", place: "host a", subject: mentioning("2") },
    { kind: "certificate_expiring", place: "host c" },
  ]);
});

test("retention deletes completed replication requests, and expiry warnings unless that would repeat them", async () => {
  const { pool } = db;
  for (const [place, days] of Object.entries({ replaced: -9, used: -9, valid: 9 })) {
    const it = { place, subject: place, fingerprint: place };
    await openNotice(pool, "certificate_expiring", { ...it, expiresAt: dayIn(days) }, new Date(0));
    if (place === "used") await noteCertificate(pool, { ...it, fromMs: 0, toMs: 1 }, now());
  }
  await pool.query("insert into outbox (generation, cause, done_at) values (-1, 'done', 'epoch'), (-2, 'open', null)");
  await pruneHistory(pool, { keepHistoryForMs: DAY_MS }, now());
  expect(await readNotices(pool, { limit: 9 })).toMatchObject([
    { data: { place: "valid" } },
    { data: { place: "used" } },
  ]);
  expect((await pool.query("select cause from outbox where generation < 0")).rows).toEqual([{ cause: "open" }]);
});

test("a mirror's token is not sent to the Git host", () =>
  expect(expiringIn(withGit({ kind: "github", url: "https://git.example.com/acme/fleet" }), now).tokens).toEqual([]));

test("a CA that expires before its certificate, Temporal's API key and an old trusted root are each announced once", async () => {
  const authority = await createTestAuthority();
  const { cert } = await authority.issue({ commonName: "client", until: 365 * 86_400 });
  const [certFile, caFile, apiKeyFile] = [join(folder, "cert"), join(folder, "ca"), join(folder, "key")];
  nowMs += 92 * DAY_MS;
  const claims = Buffer.from(JSON.stringify({ exp: Math.round((nowMs + DAY_MS) / 1_000) })).toString("base64url");
  await Promise.all([
    writeFile(certFile, `${cert}\n${authority.ca}`),
    writeFile(caFile, authority.ca),
    writeFile(apiKeyFile, `e30.${claims}.x`),
  ]);
  await watch(settingsWith({ temporal: { tls: true, certFile, keyFile: certFile, caFile, apiKeyFile } }));
  expect(await told()).toMatchObject([
    { kind: "trusted_root_old" },
    { kind: "certificate_expiring", subject: "Test authority" },
    { kind: "token_expiring", what: "temporal" },
  ]);
});
