/** Backup and restore of a data folder with a real PostgreSQL. test/e2e/standalone-upkeep.test.ts adds a running server. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, globSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { cp, mkdir, mkdtemp, realpath, rm, writeFile } from "node:fs/promises";
import { hostname, tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { gunzipSync } from "node:zlib";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { layoutOf } from "../../../src/domain/config/standalone.ts";
import { ensureCondaPackage } from "../../../src/embedded/conda.ts";
import { openDataFolder } from "../../../src/embedded/data-folder.ts";
import { writeFileWhole } from "../../../src/embedded/files.ts";
import { deleteCluster } from "../../../src/embedded/postgres-cluster.ts";
import { DEFAULT_MAJOR, OLDEST_MAJOR } from "../../../src/embedded/postgres-program.ts";
import { startPostgres } from "../../../src/embedded/postgres.ts";
import { programPath } from "../../../src/embedded/program.ts";
import { backUp } from "../../../src/standalone/backup/back-up.ts";
import { restore } from "../../../src/standalone/backup/restore.ts";
import { readSettings } from "../../../src/standalone/configure.ts";
import { openInstallation } from "../../../src/standalone/credentials.ts";
import { withDatabase } from "../../../src/standalone/database.ts";
import { checkCluster, checkFolder, readState, saveState } from "../../../src/standalone/state.ts";
import { noteStaged } from "../../../src/store/artifact/staging.ts";
import type { Pool } from "../../../src/store/database.ts";
import { readRestoreHolds } from "../../../src/store/restore.ts";

const RELEASED_RECIPE =
  "(umask 077; tar -cPf ~/myriarch-backup.tar ~/myriarch-data $(cat ~/myriarch-data/postgres-moved-to 2>/dev/null))";
const STAGED = "ab".repeat(32);
const log = (): void => undefined;
/** It is private, so under root every cluster is outside its data folder. */
let home: string;
const at = (name: string): string => join(home, name);

async function withCluster<T>(name: string, work: (pool: Pool, major: number) => Promise<T>): Promise<T> {
  const folder = await openDataFolder(at(name), log);
  const { path, ports } = folder;
  const postgres = await startPostgres({ dataDir: path, ports, log, major: OLDEST_MAJOR });
  try {
    await writeFileWhole(layoutOf(path).databaseUrl, postgres.url);
    return await withDatabase(postgres.url, (pool) => work(pool, postgres.program.major));
  } finally {
    await postgres.stop();
    folder.release();
  }
}

const factsOf = (name: string) =>
  withCluster(name, async (pool, major) => ({
    major,
    isPaused: (await readRestoreHolds(pool)).operator !== undefined,
    tokens: (await pool.query("select owner from api_tokens")).rows,
    staged: (await pool.query("select holder, path from staging")).rows,
  }));

async function expectRestored(name: string): Promise<number> {
  const layout = layoutOf(at(name));
  await checkFolder(layout);
  expect(await readState(layout, {})).toMatchObject({ isRestored: true, gitTokenFile: at(`${name}/git token`) });
  expect(await readSettings(layout.settings)).toEqual({ a: { keyFile: at(`${name}/git token`), caFile: "/etc/ca" } });
  expect(readFileSync(layout.adminToken)).toEqual(readFileSync(at("myriarch-data/secrets/admin-token")));
  expect(statSync(at(`${name}/git token`)).mode & 0o777).toBe(0o600);
  const { major, ...facts } = await factsOf(name);
  const staged = [{ holder: hostname(), path: join(layout.staging, STAGED) }];
  expect(facts).toEqual({ isPaused: true, tokens: [{ owner: "admin" }], staged });
  return major;
}

beforeAll(async () => {
  home = await realpath(await mkdtemp(join(tmpdir(), `myriarch-test-${process.pid}-`)));
  const layout = layoutOf(at("myriarch-data"));
  const gitTokenFile = at("myriarch-data/git token");
  await withCluster("myriarch-data", async (pool) => {
    const installation = await openInstallation(pool, layout, undefined, new Date());
    await saveState(layout.state, { url: "https://fleet.test", installation, external: [], gitTokenFile });
    await noteStaged(pool, STAGED, "old-machine", join(layout.staging, STAGED));
  });
  for (const file of [gitTokenFile, join(layout.staging, STAGED)]) await writeFileWhole(file, "planted");
  await writeFile(layout.settings, `a:\n  keyFile: ${gitTokenFile}\n  caFile: /etc/ca\n`);
  await backUp(layout.folder, at("backup.tar.gz"), log);
  execFileSync("sh", ["-c", RELEASED_RECIPE], { env: { ...process.env, HOME: home } });
  await withCluster("myriarch-data", (pool) => pool.query("update api_tokens set owner = 'later'"));
});
afterAll(async () => {
  for (const pointer of globSync("*/postgres-moved-to", { cwd: home })) await deleteCluster(at(dirname(pointer)));
  await rm(home, { recursive: true });
});

test("a backup by the released recipe restores to another path, and leaves the original database as it is", async () => {
  await restore(at("released"), at("myriarch-backup.tar"), log);
  expect(await expectRestored("released")).toBe(OLDEST_MAJOR);
  expect(await factsOf("myriarch-data")).toMatchObject({ isPaused: false, tokens: [{ owner: "later" }] });
});

test("a plain copy of the data folder neither shares the database nor gets an empty one", async () => {
  await cp(at("myriarch-data"), at("copy"), { recursive: true, filter: (path) => !path.endsWith("/postgres") });
  const cause = at(process.getuid?.() === 0 ? "myriarch-data" : "copy/postgres");
  await expect(backUp(at("copy"), at("copy.tar.gz"), log)).rejects.toThrow(cause);
  await deleteCluster(at("copy"));
  await checkCluster(layoutOf(at("myriarch-data")));
  await rm(at("copy/postgres-moved-to"), { force: true });
  await expect(backUp(at("copy"), at("copy.tar.gz"), log)).rejects.toThrow(at("copy/postgres"));
  expect(existsSync(at("copy/postgres"))).toBe(false);
});

test("neither command writes over a file", async () => {
  const [backup, files] = [readFileSync(at("backup.tar.gz")), readdirSync(at("myriarch-data"))];
  await expect(restore(at("myriarch-data"), at("backup.tar.gz"), log)).rejects.toThrow(at("myriarch-data"));
  for (const file of ["backup.tar.gz", "myriarch-data/new"])
    await expect(backUp(at("myriarch-data"), at(file), log)).rejects.toThrow(at(file));
  expect([readFileSync(at("backup.tar.gz")), readdirSync(at("myriarch-data"))]).toEqual([backup, files]);
  expect(statSync(at("backup.tar.gz")).mode & 0o777).toBe(0o600);
});

test.each(["notes.txt", "secrets/key", "postgres/data/PG_VERSION", "postgres-moved-to"])(
  "a repeated restore refuses a folder that has got %s since, and deletes nothing",
  async (name) => {
    onTestFinished(() => rm(at("used"), { recursive: true }));
    await mkdir(at("used/restore-incomplete"), { recursive: true });
    const files = [at(`used/${name}`), at("cluster/data/PG_VERSION")];
    for (const file of files) await writeFileWhole(file, `${at("cluster")}\n`);
    await expect(restore(at("used"), at("backup.tar.gz"), log)).rejects.toThrow(name.split("/")[0]);
    expect(files.filter((file) => !existsSync(file))).toEqual([]);
  },
);

test("a restore neither replaces nor deletes a file that appears while it runs", async () => {
  const addFile = (): void => writeFileSync(at("busy/settings.yaml"), "mine");
  await expect(restore(at("busy"), at("myriarch-backup.tar"), addFile)).rejects.toThrow("settings.yaml");
  expect(readdirSync(at("busy"))).toEqual(["logs", "settings.yaml"]);
});

const edited = (bytes: Buffer, from: string, to: string) =>
  Buffer.from(gunzipSync(bytes).toString("latin1").replace(from, to), "latin1");

test.each<[string, string, (bytes: Buffer) => Buffer, string]>([
  ["is empty", "backup.tar.gz", () => Buffer.alloc(0), "no complete"],
  ["lacks its last byte", "backup.tar.gz", (it) => it.subarray(0, -1), "incomplete"],
  ["lacks its second half", "backup.tar.gz", (it) => it.subarray(0, it.length / 2), "incomplete"],
  ["has a changed file", "backup.tar.gz", (it) => edited(it, "planted", "changed"), STAGED],
  ["is from a newer release", "backup.tar.gz", (it) => edited(it, '"0001-', '"9999-'), "9999-"],
  ["ends between two entries", "myriarch-backup.tar", (it) => it.subarray(0, 512), "no complete"],
])("an archive that %s is refused, and leaves no data", async (_, file, damage, cause) => {
  await writeFile(at("damaged"), damage(readFileSync(at(file))));
  await expect(restore(at("refused"), at("damaged"), log)).rejects.toThrow(cause);
  expect(readdirSync(at("refused"))).toEqual(["logs"]);
});

test("a killed backup leaves no archive, and the next one cleans up and has the tables of one moment", async () => {
  await mkdir(at("out"));
  await withCluster("myriarch-data", async (pool) => {
    const writer = await pool.connect();
    await writer.query("begin; lock staging; update staging set holder = 'during'");
    const waiting = async () => (await pool.query("select from pg_locks where not granted")).rowCount;
    const first = spawn(process.execPath, [programPath("myriarchd"), "backup", "--data=myriarch-data", "out/a"], {
      cwd: home,
    });
    await expect.poll(waiting).toBe(1);
    first.kill("SIGKILL");
    await once(first, "exit");
    expect(existsSync(at("out/a"))).toBe(false);
    const second = backUp(at("myriarch-data"), at("out/a"), log);
    await expect.poll(waiting).toBe(2);
    await writer.query("commit");
    writer.release();
    await second;
  });
  expect(readdirSync(at("out"))).toEqual(["a"]);
  expect(execFileSync("tar", ["-xzOf", at("out/a"), ".myriarch-backup/staging.copy"]).toString()).toContain(
    "old-machine",
  );
});

test("a killed restore does not start, and the next one completes it in a newer PostgreSQL", async () => {
  const bin = await ensureCondaPackage("postgresql", String(DEFAULT_MAJOR), { log, env: process.env });
  vi.stubEnv("MYRIARCH_POSTGRES_BIN", bin);
  onTestFinished(() => void vi.unstubAllEnvs());
  for (const sign of ["", "draft/postgres-password", "draft/logs/postgres.log"]) {
    // The program kills itself, so that it cannot finish while this process is delayed.
    const watch = `setInterval(() => process.getBuiltinModule("fs").existsSync("killed/restore-incomplete/${sign}") && process.kill(process.pid, 9)).unref()`;
    const args = [
      `--import=data:text/javascript,${watch}`,
      programPath("myriarchd"),
      "restore",
      "--data=killed",
      "backup.tar.gz",
    ];
    expect(await once(spawn(process.execPath, args, { cwd: home, stdio: "ignore" }), "exit")).toEqual([
      null,
      "SIGKILL",
    ]);
    await expect(checkFolder(layoutOf(at("killed")))).rejects.toMatchObject({ code: "config_invalid" });
  }
  await restore(at("killed"), at("backup.tar.gz"), log);
  expect(await expectRestored("killed")).toBe(DEFAULT_MAJOR);
});
