/**
 * Data stored by each release must open intact. Each store is tested alone, so that no other program can repair it
 * first.
 */
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { readdir, readFile, readlink, rename, rm } from "node:fs/promises";
import { basename, join } from "node:path";
import { promisify } from "node:util";
import { beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { programPath, startProgram } from "../../src/embedded/program.ts";
import { openPool, type Pool } from "../../src/store/database.ts";
import { dumpDatabase, loadDatabase } from "../../src/store/dump.ts";
import { migrate } from "../../src/store/migrate.ts";
import { myrctl } from "../support/myrctl.ts";
import { unpackDataFolder, type Unpacked } from "./support/data-folder.ts";
import { restoreDatabase } from "./support/database.ts";
import { hostEnvironment, OLD_HOST, quarantinedOn, UPGRADED_HOST } from "./support/installation.ts";
import { fixturePath, readJsonFixture, recordedReleases, standaloneReleases } from "./support/releases.ts";

const MIGRATIONS = new URL("../../src/store/migrations/", import.meta.url);
const sha256 = (bytes: Uint8Array): string => createHash("sha256").update(bytes).digest("hex");
const readJson = async (path: string): Promise<unknown> => JSON.parse(await readFile(path, "utf8"));

type Table = { name: string; columns: string[] };

async function tablesOf(pool: Pool): Promise<Table[]> {
  const { rows } = await pool.query<Table>(
    `select table_name as name, array_agg(quote_ident(column_name)) as columns
     from information_schema.columns where table_schema = 'public' group by 1`,
  );
  return rows;
}

async function rowsOf(pool: Pool, tables: readonly Table[]): Promise<Record<string, unknown[]>> {
  const result: Record<string, unknown[]> = {};
  for (const { name, columns } of tables)
    result[name] = (await pool.query(`select ${columns.map((it) => `${it}::text`).join()} from "${name}"`)).rows;
  return result;
}

async function run(program: string, args: string[], env: object = {}): Promise<string> {
  const options = { env: { ...process.env, ...env } };
  return (await promisify(execFile)(process.execPath, [programPath(program), ...args], options)).stdout;
}

async function expectRowsSurvive(url: string, folder: string): Promise<void> {
  const pool = openPool(url, () => undefined);
  onTestFinished(() => pool.end());
  // The dump stands in for the embedded cluster, which only the same major version can open.
  const { rows } = await pool.query<{ server_version: string }>("show server_version");
  expect(`${rows[0]?.server_version.split(".")[0]}\n`).toBe(await readFile(join(folder, "PG_VERSION"), "utf8"));

  const tables = await tablesOf(pool);
  const before = await rowsOf(pool, tables);
  expect(before["rollouts"]).not.toEqual([]);
  await migrate(pool);
  const after = await rowsOf(pool, tables);
  for (const { name } of tables) expect(after[name], name).toEqual(expect.arrayContaining(before[name] ?? []));
}

test.each(standaloneReleases())("the standalone database of %s survives a dump and the migrations", async (release) => {
  const folder = await unpackDataFolder(release, "standalone.tar.gz");
  onTestFinished(() => folder.remove());
  const { url, bin, stop } = await restoreDatabase(release, join(folder.path, "data"), "standalone.sql.gz");
  onTestFinished(stop);
  const tool = async (name: string, ...args: string[]) =>
    (await promisify(execFile)(join(bin, name), args, { maxBuffer: 2 ** 28 })).stdout;
  const data = async (from: string) =>
    (await tool("pg_dump", "--data-only", from))
      .split("\n")
      .filter((line) => !/^\\(un)?restrict /.test(line))
      .toSorted();
  await tool("psql", url, "-c", "create database myriarch_copy");
  expect(await loadDatabase(`${url}_copy`, await dumpDatabase(url, folder.path), folder.path)).toEqual([]);
  expect(await data(`${url}_copy`)).toEqual(await data(url));
  await expectRowsSurvive(url, folder.path);
});

describe.each(recordedReleases())("data of %s", (release) => {
  let folder: Unpacked;
  beforeEach(async () => {
    const unpacked = await unpackDataFolder(release);
    folder = unpacked;
    onTestFinished(() => unpacked.remove());
  });

  test("no released migration is edited, and new ones come after them", async () => {
    const recorded = readJsonFixture(release, "migrations.json") as Record<string, string>;
    const names = (await readdir(MIGRATIONS)).toSorted().slice(0, Object.keys(recorded).length);
    const digests = names.map(async (name) => [name, sha256(await readFile(new URL(name, MIGRATIONS)))]);
    expect(Object.fromEntries(await Promise.all(digests))).toEqual(recorded);
  });

  test("the database keeps every table, column and row through the migrations", async () => {
    const { url, stop } = await restoreDatabase(release, folder.path);
    onTestFinished(stop);
    await expectRowsSurvive(url, folder.path);
  });

  test("the example repositories validate and render, and a scenario loads", async () => {
    const examples = fixturePath(release, "examples");
    for (const [name, fleets] of Object.entries({ quickstart: ["demo", "edge", "gateway"], starter: ["linux"] })) {
      const repository = join(examples, name);
      for (const args of [["validate", repository], ...fleets.map((it) => ["render", repository, "--fleet", it])])
        expect(await myrctl(args), args.join(" ")).toMatchObject({ code: 0 });
    }
    await run("myriarch-sim", ["check", join(examples, "scenarios/mixed-fleet.yaml")]);
  });

  test("a depot trusts its stored configuration and serves every artifact", async () => {
    const depots = join(folder.path, "depots");
    const args = ["--config", join(depots, "depot-1", "depot.yaml")];
    const depot = await startProgram({
      name: "depot",
      script: programPath("myriarch-depot"),
      args,
      dataDir: folder.path,
    });
    onTestFinished(async () => void (await depot.stop()));
    expect(JSON.parse(await run("myriarch-depot", ["status", "--json", ...args]))).toMatchObject({
      config: { wanted: 3, complete: 3, partial: 0, missing: 0 },
      problem: null,
    });
    const headers = { authorization: `Bearer ${(await readFile(join(depots, "read-token"), "utf8")).trim()}` };
    for (const version of ["0.161.0", "0.162.0", "0.163.0"]) {
      const archive = join(folder.path, "mirror", `v${version}`, `otelcol-contrib_${version}_linux_amd64.tar.gz`);
      const digest = sha256(await readFile(archive));
      const url = `http://127.0.0.1:${folder.ports["depot-1-read"]}/artifact/sha256/${digest}`;
      expect(sha256(await (await fetch(url, { headers })).bytes())).toBe(digest);
    }
  });

  test("an updater reads its install marker, last attempt and backoff", async () => {
    const config = ["--config", join(folder.path, "hosts", OLD_HOST, "updater.yaml")];
    await run("myriarch-updater", ["recover", ...config], await hostEnvironment(folder.path));
    expect(await quarantinedOn(folder.path, OLD_HOST)).toEqual([]);
    expect(JSON.parse(await run("myriarch-updater", ["status", "--json", ...config]))).toMatchObject({
      active: { version: "0.161.0", marker: true, previousVersion: "0.160.0" },
      lastAttempt: { version: "0.163.0", status: "rolled_back" },
    });
  });

  test.each([
    { host: UPGRADED_HOST, phase: "swapping", version: "0.161.0" },
    { host: OLD_HOST, phase: "rolling_back", version: "0.163.0" },
  ])("an updater recovers from a journal in phase $phase", async ({ host: name, phase, version }) => {
    const host = join(folder.path, "hosts", name);
    await rm(host, { recursive: true });
    await rename(join(folder.path, "interrupted", name), host);
    const [config, journal] = [["--config", join(host, "updater.yaml")], join(host, "updater", "journal.json")];
    expect(await readJson(journal)).toMatchObject({ phase, version });

    await run("myriarch-updater", ["recover", ...config], await hostEnvironment(folder.path));
    expect(basename(await readlink(join(host, "install", "current")))).toBe("0.161.0");
    // An unreadable journal is quarantined, and recovery from the disk alone could give the same result. Rule that out.
    expect(await quarantinedOn(folder.path, name)).toEqual([]);
    expect(existsSync(journal)).toBe(false);
    expect(await readJson(join(host, "updater", "attempt.json"))).toMatchObject({ version, healthy: true });
  });
});
