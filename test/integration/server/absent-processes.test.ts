/** API processes whose disk is gone with them, as in a pod. */
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { createKeptStops } from "../../../src/api/stops/kept-stops.ts";
import { pruneMarks, readMark, writeMark } from "../../../src/api/stops/stop-marks.ts";
import { RETURN_MS } from "../../../src/domain/rollout/absent-process.ts";
import { createProcessCheck } from "../../../src/server/watch-api-processes.ts";
import { createListener, readListenerSession, type Listener } from "../../../src/store/listen.ts";
import { isAwaitingStop, lockAs, readProcesses, registerProcess } from "../../../src/store/stops/api-processes.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";

const log = { debug: () => {}, error: () => {} };
let db: TestDatabase;
let listener: Listener;
let folder: string;

beforeAll(async () => {
  db = await createTestDatabase();
  listener = await createListener({ url: db.url, channels: [], onError: () => {} });
  folder = await mkdtemp(join(tmpdir(), "myriarch-marks-"));
  await db.pool.query("create function refuse() returns trigger language plpgsql as 'begin raise disk_full; end'");
});
afterAll(async () => {
  await listener.close();
  await db.drop();
  await rm(folder, { recursive: true });
});

test.each([
  ["works", "clear", 0],
  ["works", "stop", 1],
  ["restarts", "clear", 1],
  ["cannot write", "clear", 1],
] as const)("the database %s, and a process that showed %s leaves: %i freezes", async (database, state, freezes) => {
  const { pool } = db;
  onTestFinished(async () => void (await pool.query("delete from freezes")));
  const check = createProcessCheck({ pool, listener, folder, role: "api", log });
  const session = await pool.connect();
  await lockAs(session, 1, state);
  await registerProcess(pool, { id: 1, machine: "pod", hasStop: false });
  await check(0);
  session.release(true);
  await expect.poll(() => readProcesses(pool)).toMatchObject([{ isPresent: false }]);
  await check(0);
  expect(await isAwaitingStop(pool)).toBe(true);
  if (database === "restarts") {
    await pool.query("select pg_terminate_backend(pid, 60000) from pg_stat_activity where application_name ~ $1", [
      listener.id,
    ]);
    await expect.poll(() => readListenerSession(pool, listener.id)).toBeDefined();
  }
  if (database === "cannot write") {
    await pool.query("create trigger refuse before delete on api_processes execute function refuse()");
    await check(2_000).catch(() => undefined);
    await pool.query("drop trigger refuse on api_processes");
  }
  await check(3_000);
  expect(await isAwaitingStop(pool)).toBe(freezes > 0);
  await check(3_000 + RETURN_MS);
  expect([await isAwaitingStop(pool), (await pool.query("select from freezes")).rowCount]).toEqual([false, freezes]);
});

test("a stop is marked while it waits for a database that does not answer", async () => {
  const stops = createKeptStops(log, {
    set: (state) => writeMark(folder, 2, state),
    sync: () => Promise.reject(new Error("no answer")),
    close: async () => {},
  });
  const answer = stops.receive();
  await expect.poll(() => readMark(folder, 2)).toBe("stop");
  answer();
  expect(readMark(folder, 2)).toBe("clear");
});

test("only the marks of registered and recent processes stay", async () => {
  for (let id = 10; id < 35; id += 1) writeMark(folder, id, "clear");
  pruneMarks(folder, [10]);
  expect([readMark(folder, 10), (await readdir(folder)).length]).toEqual(["clear", 21]);
});
