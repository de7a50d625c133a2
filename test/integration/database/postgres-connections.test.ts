/** Conditions of hosted PostgreSQL: connections that stop responding without closing, and a real PgBouncer. */
import { spawnSync } from "node:child_process";
import { chmod, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { logTail, startChild, type Child } from "../../../src/embedded/child.ts";
import { withUploadLock } from "../../../src/store/artifact/staging.ts";
import { checkDatabase } from "../../../src/store/check-database.ts";
import { withConnection } from "../../../src/store/connections.ts";
import { notify, openPool, transaction, type Pool } from "../../../src/store/database.ts";
import { countOtherListeners, createListener, isListening } from "../../../src/store/listen.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";
import { eventually } from "../../support/eventually.ts";
import { startSilentProxy } from "../../support/fakes/silent-proxy.ts";
import { lowPort } from "../../support/low-port.ts";

const PATIENT = { everyMs: 50, idleMs: 600_000 };
const UPLOAD = { fileName: "a.tar.gz", sha256: "ab".repeat(32) };
const hasPgBouncer = spawnSync("pgbouncer", ["--version"]).status === 0;

let db: TestDatabase;
beforeAll(async () => void (db = await createTestDatabase()));
afterAll(() => db.drop());

async function open(url: string, timings = PATIENT) {
  const pool = openPool(url, () => undefined, 5, timings);
  onTestFinished(() => pool.end());
  const listener = await createListener({ url, channels: ["t"], onError: () => undefined, timings });
  onTestFinished(() => listener.close());
  const heard: (string | undefined)[] = [];
  listener.on("t", (payload) => heard.push(payload));
  return { pool, listener, heard };
}
async function openProxy() {
  const proxy = await startSilentProxy(db.url);
  onTestFinished(() => proxy.close());
  return proxy;
}
const codeOf = (work: Promise<unknown>): Promise<unknown> =>
  work.then(
    () => "ok",
    (error: { code?: string }) => error.code,
  );
const tryUpload = (pool: Pool) => codeOf(withUploadLock(pool, UPLOAD, async () => undefined));
const isAlive = async (id: string): Promise<unknown> =>
  (await db.pool.query<{ it: boolean }>(`select ${isListening("$1::text")} as it`, [id])).rows[0]?.it;

test.each([
  ["a failover", "ended", PATIENT.idleMs],
  ["a broken path to the same server", "open", 200],
] as const)("the pool, LISTEN and session locks recover from %s", async (_, serverSide, idleMs) => {
  const timings = { ...PATIENT };
  const proxy = await openProxy();
  const { pool, listener, heard } = await open(proxy.url, timings);
  await Promise.all([1, 2, 3, 4].map(() => pool.query("select 1")));
  let lost: unknown[] = [];
  await withUploadLock(pool, UPLOAD, async () => {
    proxy.silence(serverSide);
    timings.idleMs = idleMs; // not earlier: an overloaded machine may delay a healthy statement this long
    lost = await Promise.all([1, 2, 3].map(() => codeOf(transaction(pool, (tx) => tx.query("select 1")))));
  });
  // The pool may already have closed an idle connection and opened a new one.
  expect(lost).toContain("08006");
  await expect.poll(() => tryUpload(pool)).toBe("ok");
  await eventually("the listener wakes its waiters", () => heard.includes(undefined));
  await eventually("a notification arrives", () => notify(db.pool, "t", "news").then(() => heard.includes("news")));
  await expect.poll(() => isAlive(listener.id)).toBe(true);
});

test("connection checks interrupt neither a lock wait nor a held lock", async () => {
  const proxy = await openProxy();
  const pool = openPool(proxy.url, () => undefined, 5, PATIENT);
  onTestFinished(() => pool.end());
  const waits = "select from pg_locks where locktype = 'advisory' and objid = 24 and not granted";
  await withUploadLock(pool, UPLOAD, async () => {
    const { waiting } = await transaction(db.pool, async (tx) => {
      await tx.query("select pg_advisory_xact_lock(24)");
      const query = codeOf(pool.query("select pg_advisory_xact_lock(24)"));
      await eventually("the statement waits", async () => (await db.pool.query(waits)).rowCount === 1);
      const before = proxy.connections();
      await eventually("ten checks", () => proxy.connections() >= before + 10);
      return { waiting: query };
    });
    expect([await waiting, await tryUpload(db.pool)]).toEqual(["ok", "upload_busy"]);
  });
});

test("a listener is seen as alive even if the database URL sets application_name", async () => {
  const url = `${db.url}?application_name=theirs&sslmode=disable`;
  await checkDatabase(url);
  const { listener } = await open(url);
  expect(await isAlive(listener.id)).toBe(true);
  await expect.poll(() => countOtherListeners(db.pool, "another")).toBe(1);
});

describe.skipIf(!hasPgBouncer && process.env["CI"] !== "true")("behind PgBouncer (skipped without it)", () => {
  async function startPgBouncer(settings: string): Promise<string> {
    const { hostname, port, username, password, pathname } = new URL(db.url);
    const [folder, listenPort] = [await mkdtemp(join(tmpdir(), "myriarch-pgbouncer-")), await lowPort()];
    onTestFinished(() => rm(folder, { recursive: true, force: true }));
    await chmod(folder, 0o755);
    const target = `host=${hostname} port=${port} user=${username} password=${password}`;
    const own = `listen_addr = 127.0.0.1\nlisten_port = ${listenPort}\nunix_socket_dir =\nauth_type = any`;
    await writeFile(
      join(folder, "ini"),
      `[databases]\n${pathname.slice(1)} = ${target}\n[pgbouncer]\n${own}\n${settings}\n`,
    );
    const child: Child = await startChild({
      name: "pgbouncer",
      command: "pgbouncer",
      args: [join(folder, "ini")],
      env: { PATH: process.env["PATH"] },
      cwd: folder,
      logFile: join(folder, "log"),
      user: process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined, // it refuses to run as root
      stopSteps: [{ signal: "SIGKILL", waitMs: 5_000 }],
    });
    onTestFinished(async () => void (await child.stop()));
    const url = Object.assign(new URL(db.url), { port: String(listenPort) }).href;
    const answers = async () =>
      (await codeOf(withConnection(url, "test", (client) => client.query("select 1")))) === "ok";
    await eventually("PgBouncer answers", answers, undefined, { explain: () => logTail(child) });
    return url;
  }

  test.each([
    ["pool_mode = transaction", "pool_mode"],
    ["pool_mode = transaction\nserver_round_robin = 1\nmin_pool_size = 2", "pool_mode"],
    ["pool_mode = statement", "pool_mode"],
    ["pool_mode = session\napplication_name_add_host = 1", "application_name_add_host"],
  ])("the settings %j are refused with advice", async (settings, advised) => {
    await expect(checkDatabase(await startPgBouncer(settings))).rejects.toMatchObject({
      code: "database_unsupported",
      message: expect.stringContaining(advised),
    });
  });

  test("session mode supports notifications, locks and worker liveness checks", async () => {
    const url = await startPgBouncer("pool_mode = session");
    expect(await checkDatabase(url)).toEqual(await checkDatabase(db.url));
    const { pool, listener, heard } = await open(url);
    await notify(pool, "t", "news");
    await expect.poll(() => heard).toEqual(["news"]);
    expect(await withUploadLock(pool, UPLOAD, () => tryUpload(pool))).toBe("upload_busy");
    expect(await isAlive(listener.id)).toBe(true);
    const jit = "select setting, source from pg_settings where name = $1";
    for (let i = 0; i < 3; i++)
      expect((await pool.query(jit, ["jit"])).rows).toEqual([{ setting: "off", source: "session" }]);
  });
});
