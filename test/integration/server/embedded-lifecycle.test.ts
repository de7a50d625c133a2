/** How the embedded services behave when processes die. */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { chmod, chown, copyFile, mkdtemp, readFile, rm, stat, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client, Connection } from "@temporalio/client";
import pg from "pg";
import { afterEach, beforeEach, expect, test } from "vitest";
import { ensureTemporal } from "../../../src/embedded/temporal-program.ts";
import {
  guardsOf,
  processesOf,
  PROGRAM,
  startHost,
  type Host,
  type HostReady,
} from "../../support/processes/host-process.ts";
import { mentioning } from "../../support/mentioning.ts";
import { signalProcess } from "../../../src/embedded/processes.ts";

const IS_ROOT = process.getuid?.() === 0;
const WAIT = { timeout: 90_000, interval: 50 };

let dataDir: string;
let hosts: Host[];
beforeEach(async () => {
  dataDir = await mkdtemp(join(tmpdir(), `myriarch-test-${process.pid}-`));
  await chmod(dataDir, 0o711);
  hosts = [];
});
afterEach(async () => {
  for (const { child, ended } of hosts) {
    if (child.exitCode === null && child.signalCode === null) child.kill("SIGKILL");
    await ended;
  }
  await nothingLeft();
  await rm(dataDir, { recursive: true, force: true });
});

const start = (args: string[] = [], options?: Parameters<typeof startHost>[1]): Host => {
  const host = startHost([dataDir, ...args], options);
  hosts.push(host);
  return host;
};
const nothingLeft = () => expect.poll(() => processesOf(dataDir), WAIT).toEqual([]);
const server = (what: "postgres" | "temporal"): number => {
  const found = processesOf(dataDir).find(({ args }) => args[0]?.endsWith(`/${what}`) === true);
  if (found === undefined) throw new Error(`${what} does not run`);
  return found.pid;
};

async function query(url: string, statement: string): Promise<unknown[]> {
  const client = new pg.Client({ connectionString: url });
  await client.connect();
  try {
    return (await client.query(statement)).rows;
  } finally {
    await client.end();
  }
}

async function withTemporal<T>({ temporalAddress }: HostReady, work: (client: Client) => Promise<T>): Promise<T> {
  const connection = await Connection.connect({ address: temporalAddress });
  try {
    return await work(new Client({ connection }));
  } finally {
    await connection.close();
  }
}
const startWorkflow = (client: Client) =>
  client.workflow.start("rollout", { taskQueue: "q", workflowId: "kept", args: [] });
const isRunning = async (client: Client) => (await client.workflow.getHandle("kept").describe()).status.name;

async function expectKept(ready: HostReady, before: HostReady): Promise<void> {
  expect(ready).toMatchObject({ temporalAddress: before.temporalAddress, databaseUrl: before.databaseUrl });
  expect(await query(ready.databaseUrl, "select answer from kept")).toEqual([{ answer: 42 }]);
  expect(await withTemporal(ready, isRunning)).toBe("RUNNING");
}

test("after kill -9 of the host, also of its guards, or of everything, the next start has the same ports and data", async () => {
  const original = start([PROGRAM]);
  const before = await original.ready;
  await query(before.databaseUrl, "create table kept as select 42 as answer");
  await withTemporal(before, startWorkflow);
  expect(await (await fetch(before.url ?? "")).text()).toBe("ok");

  // Killing only the host process must stop all its children.
  original.child.kill("SIGKILL");
  await nothingLeft();
  const first = start([PROGRAM]);
  await expectKept(await first.ready, before);

  // Killing the guards and then the host leaves the servers running as orphans.
  const [postgres, temporal] = [server("postgres"), server("temporal")];
  const guards = guardsOf([postgres, temporal]);
  expect(guards).toHaveLength(2);
  for (const { pid } of guards) process.kill(pid, "SIGKILL");
  first.child.kill("SIGKILL");
  await first.ended;
  expect([server("postgres"), server("temporal")]).toEqual([postgres, temporal]);

  const second = start([PROGRAM]);
  expect(await second.ready).toMatchObject({ databaseUrl: before.databaseUrl });
  expect(second.said()).toContain(`stopping PostgreSQL (process ${postgres})`);
  expect(second.said()).toContain(`stopping Temporal (process ${temporal})`);

  // Finally, kill all processes at once.
  const all = processesOf(dataDir);
  for (const { pid } of [...all, ...guardsOf(all.map(({ pid }) => pid))]) signalProcess(pid, "SIGKILL");
  await second.ended;

  await expectKept(await start().ready, before);
});

async function expectFolderRefused(owner: Host): Promise<void> {
  const second = start();
  expect((await second.ended)[0]).not.toBe(0);
  expect(second.said()).toEqual(mentioning(owner.child.pid ?? 0));
  expect(second.said()).toContain("MYRIARCH_DATA");
  expect(await query((await owner.ready).databaseUrl, "select 1 as one")).toEqual([{ one: 1 }]);
}

async function expectPasswordProtected(url: URL): Promise<void> {
  expect(url.password.length).toBeGreaterThan(20);
  for (const { args } of processesOf(dataDir)) expect(args.join(" ")).not.toContain(url.password);
  for (const file of ["postgres.log", "temporal.log"])
    expect(await readFile(join(dataDir, "logs", file), "utf8")).not.toContain(url.password);
  expect((await stat(join(dataDir, "postgres-password"))).mode & 0o777).toBe(0o600);
  url.password = "wrong";
  await expect(query(url.href, "select 1")).rejects.toThrow("password authentication failed");
}

test("the host process locks its folder, hides its password, restarts a dead server on the same port, and stops cleanly on Ctrl-C", async () => {
  const host = start([PROGRAM]);
  const { databaseUrl, temporalAddress, temporalUiUrl, url } = await host.ready;
  await expectFolderRefused(host);
  await expectPasswordProtected(new URL(databaseUrl));

  for (const what of ["postgres", "temporal"] as const) {
    const before = server(what);
    process.kill(before, "SIGKILL");
    await expect.poll(() => processesOf(dataDir).filter(({ pid }) => pid === before), WAIT).toEqual([]);
  }
  await expect.poll(() => query(databaseUrl, "select 1 as one").catch(() => []), WAIT).toEqual([{ one: 1 }]);
  const serves = () => withTemporal({ databaseUrl, temporalAddress, temporalUiUrl }, () => Promise.resolve(true));
  await expect.poll(() => serves().catch(() => false), WAIT).toBe(true);
  expect((await fetch(url ?? "")).status).toBe(200);
  await expect.poll(() => [server("postgres"), server("temporal")].length, WAIT).toBe(2);

  process.kill(-(host.child.pid ?? 0), "SIGINT");
  expect(await host.ended).toEqual([0, null]);
  expect(processesOf(dataDir)).toEqual([]);
  const ends = host.said().split("\n").slice(-4);
  expect(ends).toEqual(["ending: interrupt", "Temporal ended", "PostgreSQL ended", ""]);
  const log = await readFile(join(dataDir, "logs", "postgres.log"), "utf8");
  expect(log.trimEnd().split("\n").at(-1)).toContain("database system is shut down");
});

test("ports taken by other processes are replaced and reported; a corrupt postmaster.pid is tolerated", async () => {
  const first = start();
  await first.ready;
  process.kill(first.child.pid ?? 0, "SIGTERM");
  await first.ended;
  const kept = JSON.parse(await readFile(join(dataDir, "ports.json"), "utf8")) as Record<string, number>;
  const strangers = Object.values(kept).map((port) => createServer().listen(port, "127.0.0.1"));
  await Promise.all(strangers.map((stranger) => once(stranger, "listening")));
  const pidFile = join(await readHome(), "data", "postmaster.pid");
  try {
    // Without cleanup, PostgreSQL would never start with an empty PID file.
    await writeFile(pidFile, "");
    const second = start();
    const ready = await second.ready;
    expect(await query(ready.databaseUrl, "select 1 as one")).toEqual([{ one: 1 }]);
    expect(second.said().match(/\bport \d+ .*\b\d+\b/g)).toHaveLength(3);
    process.kill(second.child.pid ?? 0, "SIGTERM");
    await second.ended;
  } finally {
    for (const stranger of strangers) stranger.close();
  }
  // Use the PID of another live process of PostgreSQL's account. Without cleanup, PostgreSQL would take it for a
  // server.
  const { uid, gid } = await stat(join(pidFile, ".."));
  const stranger = spawn("sleep", ["600"], { uid, gid, stdio: "ignore" });
  try {
    await writeFile(pidFile, `${stranger.pid}\n${join(pidFile, "..")}\n`);
    expect(await start().ready).toBeDefined();
    expect(stranger.exitCode).toBe(null);
  } finally {
    stranger.kill("SIGKILL");
  }
});

const readHome = async (): Promise<string> =>
  (await readFile(join(dataDir, "postgres-moved-to"), "utf8").catch(() => join(dataDir, "postgres"))).trim();

test.skipIf(!IS_ROOT)("as root, the data moves if the database account cannot enter its parent folder", async () => {
  await chmod(dataDir, 0o700);
  dataDir = join(dataDir, "clone", ".myriarch");
  const host = start();
  const { databaseUrl } = await host.ready;
  const moved = (await readFile(join(dataDir, "postgres-moved-to"), "utf8")).trim();
  try {
    expect(host.said()).toContain(moved);
    expect(moved).toMatch(/^\/var\/lib\/myriarch\/[0-9a-f]+$/);
    await query(databaseUrl, "create table kept as select 42 as answer");
    process.kill(host.child.pid ?? 0, "SIGTERM");
    await host.ended;
    expect(await query((await start().ready).databaseUrl, "select answer from kept")).toEqual([{ answer: 42 }]);
  } finally {
    for (const { child, ended } of hosts) {
      child.kill("SIGTERM");
      await ended;
    }
    await rm(moved, { recursive: true, force: true });
    dataDir = join(dataDir, "..", "..");
  }
});

/** The IDs of the account `nobody`. Undefined unless the test runs as root, since only root can switch to it. */
function ordinaryUser(): { uid: number; gid: number } | undefined {
  if (!IS_ROOT) return undefined;
  const id = (flag: string) => Number(execFileSync("id", [flag, "nobody"], { encoding: "utf8" }));
  return { uid: id("-u"), gid: id("-g") };
}

test.skipIf(!IS_ROOT)("the embedded services run as a non-root user, without a separate database account", async () => {
  const user = ordinaryUser();
  if (user === undefined) return;
  await chown(dataDir, user.uid, user.gid);
  // Reuse root's Temporal binary to avoid a second download. Copy it if the user cannot run it in place.
  const { path } = await ensureTemporal(console.error);
  const temporal =
    spawnSync(path, ["--version"], { ...user, cwd: "/" }).status === 0 ? path : join(dataDir, "temporal-program");
  if (temporal !== path) await copyFile(path, temporal);
  // With no micromamba on the PATH, PostgreSQL comes from the last fallback source.
  const env = {
    MYRIARCH_TEMPORAL_BIN: temporal,
    MYRIARCH_CACHE: join(dataDir, "cache"),
    HOME: dataDir,
    PATH: "/usr/bin:/bin",
  };
  const host = start([PROGRAM], { ...user, env });
  const { databaseUrl, url } = await host.ready;
  expect(await query(databaseUrl, "select 1 as one")).toEqual([{ one: 1 }]);
  expect((await fetch(url ?? "")).status).toBe(200);
  expect((await stat(join(dataDir, "postgres", "data"))).uid).toBe(user.uid);
  host.child.kill("SIGKILL");
  await nothingLeft();
});
