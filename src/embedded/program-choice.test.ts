/**
 * Tests the order in which PostgreSQL and Temporal binaries are chosen, with scripts in place of the programs. The
 * integration tests run the real ones.
 */
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { ensurePostgres, type WantedMajor } from "./postgres-program.ts";
import { ensureTemporal } from "./temporal-program.ts";

let folder: string;
let env: NodeJS.ProcessEnv;
const log = (): void => undefined;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "myriarch-choice-"));
  env = {
    PATH: join(folder, "bin"),
    MYRIARCH_CACHE: join(folder, "cache"),
    MYRIARCH_TEMPORAL_MIRROR: "file:///no/mirror",
  };
});
afterEach(() => rm(folder, { recursive: true, force: true }));

async function script(path: string, body: string): Promise<void> {
  await mkdir(dirname(join(folder, path)), { recursive: true });
  await writeFile(join(folder, path), `#!/bin/sh\nPATH=/usr/bin:/bin\n${body}\n`, { mode: 0o755 });
}
const temporalVersion = (server: string): string => `temporal version 1.0.0 (Server ${server}, UI 2.0.0)`;
const temporalIn = (bin: string, server: string) => script(`${bin}/temporal`, `echo "${temporalVersion(server)}"`);
async function postgresIn(bin: string, version: string): Promise<void> {
  await script(`${bin}/postgres`, `echo "postgres (PostgreSQL) ${version}"`);
  await script(`${bin}/initdb`, "");
}
/** A fake micromamba that copies the folder `conda` to the prefix, and records each call. */
const micromamba = (exitCode = 0) =>
  script(
    "bin/micromamba",
    `echo "$*" >> "${folder}/calls"; mkdir "$5"; cp -R "${folder}/conda" "$5/bin"; exit ${exitCode}`,
  );
const calls = async (): Promise<string[]> =>
  (await readFile(join(folder, "calls"), "utf8").catch(() => "")).split("\n").slice(0, -1);

async function postgres(wanted: WantedMajor, cluster?: number) {
  const home = { home: folder, cluster: join(folder, "data"), account: undefined };
  if (cluster !== undefined) {
    await mkdir(home.cluster, { recursive: true });
    await writeFile(join(home.cluster, "PG_VERSION"), `${cluster}\n`);
  }
  return await ensurePostgres(home, wanted, { log, env });
}

test.each([
  { createdBy: undefined, source: "PATH" },
  { createdBy: "1.40.0", source: "PATH" },
  { createdBy: "1.31.2", source: "conda-forge" },
  { createdBy: "1.20.0", source: "PATH" },
])("a Temporal database created by server $createdBy uses the binary from $source", async ({ createdBy, source }) => {
  await Promise.all([temporalIn("bin", "1.40.1"), temporalIn("conda", "1.31.0"), micromamba()]);
  const found = await ensureTemporal(log, env, undefined, createdBy && temporalVersion(createdBy));
  expect(found.source).toBe(source);
  expect(await calls()).toHaveLength(source === "PATH" ? 0 : 1);
});

test("a Temporal database whose version cannot be installed is not opened with another version", async () => {
  await temporalIn("bin", "1.40.1");
  await expect(ensureTemporal(log, env, undefined, temporalVersion("1.31.0"))).rejects.toThrow("1.31");
});

test("an old Temporal on PATH is used only for its own database, or if no other can be installed", async () => {
  await temporalIn("bin", "1.9.0");
  expect((await ensureTemporal(log, env)).source).toBe("PATH");
  await Promise.all([temporalIn("conda", "1.31.0"), micromamba()]);
  expect((await ensureTemporal(log, env)).source).toBe("conda-forge");
  expect((await ensureTemporal(log, env, undefined, temporalVersion("1.9.0"))).source).toBe("PATH");
});

test.each(["exit 126", "echo another program"])(
  "a command on PATH that is not Temporal is passed over: %s",
  async (body) => {
    await Promise.all([script("bin/temporal", body), temporalIn("conda", "1.31.0"), micromamba()]);
    expect((await ensureTemporal(log, env)).source).toBe("conda-forge");
    // Only that command may be able to open this database.
    await expect(ensureTemporal(log, env, undefined, temporalVersion("1.40.0"))).rejects.toThrow("1.40");
  },
);

test("concurrent and later starts share one installation from conda-forge", async () => {
  await Promise.all([temporalIn("conda", "1.31.0"), micromamba()]);
  const found = await Promise.all([ensureTemporal(log, env), ensureTemporal(log, env), ensureTemporal(log, env)]);
  await rm(join(folder, "bin", "micromamba"));
  found.push(await ensureTemporal(log, env));
  expect(new Set(found.map(({ path }) => path)).size).toBe(1);
  expect(await calls()).toEqual([expect.stringContaining("--override-channels -c conda-forge temporalio-cli=")]);
});

test("a failed installation leaves no programs, and is not repeated at each start", async () => {
  await Promise.all([postgresIn("conda", "99.1"), micromamba(1)]);
  await expect(postgres(99)).rejects.toThrow("PostgreSQL 99");
  await expect(postgres(99)).rejects.toThrow("PostgreSQL 99");
  expect(await calls()).toHaveLength(1);
  expect(await readdir(join(folder, "cache", "tools"))).toEqual(["conda-postgresql-99.failed"]);
});

test.each([
  { wanted: "any", cluster: undefined, expected: { source: "PATH", major: 14 } },
  { wanted: 99, cluster: undefined, expected: { source: "conda-forge", major: 99 } },
  { wanted: "any", cluster: 99, expected: { source: "conda-forge", major: 99 } },
  { wanted: 99, cluster: 14, expected: { source: "PATH", major: 14 } },
] as const)(
  "PostgreSQL $wanted with existing cluster $cluster resolves to $expected",
  async ({ wanted, cluster, expected }) => {
    await Promise.all([postgresIn("bin", "14.2"), postgresIn("conda", "99.1"), micromamba()]);
    expect(await postgres(wanted, cluster)).toMatchObject(expected);
  },
);

test("a PostgreSQL that is too old is skipped on PATH, and rejected in MYRIARCH_POSTGRES_BIN", async () => {
  await Promise.all([postgresIn("bin", "13.9"), postgresIn("conda", "18.1"), micromamba()]);
  expect((await postgres("any")).source).not.toBe("PATH");
  env["MYRIARCH_POSTGRES_BIN"] = join(folder, "bin");
  await expect(postgres("any")).rejects.toThrow(/MYRIARCH_POSTGRES_BIN=.*13\.9/);
});
