/** One standalone installation through damaged files, hangs, a new port and two restores. The tests run in order. */
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { chmod, copyFile, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { layoutOf } from "../../src/domain/config/standalone.ts";
import { logTail, type Child } from "../../src/embedded/child.ts";
import { deleteCluster } from "../../src/embedded/postgres-cluster.ts";
import { postgresAnswers } from "../../src/embedded/postgres.ts";
import { findProcesses, signalProcess } from "../../src/embedded/processes.ts";
import { temporalAnswers } from "../../src/embedded/temporal.ts";
import { withDatabase } from "../../src/standalone/database.ts";
import { programAnswers } from "../../src/standalone/programs.ts";
import { checkAccount } from "../../src/standalone/state.ts";
import { lowPort } from "../support/low-port.ts";
import { myrctl } from "../support/myrctl.ts";
import { blockOf } from "../support/page-commands.ts";
import { hasLinuxTools, PATIENCE_MS } from "../support/page-steps.ts";
import { FLEET, prepareSources } from "../support/worlds/standalone-fleet.ts";
import { openStandaloneMachine, unprivilegedAccount, type StandaloneMachine } from "../support/worlds/standalone.ts";

const PAGE = "docs/operate/standalone.md";
const START = "myriarchd standalone --data ~/myriarch-data";
const WAIT = { timeout: PATIENCE_MS / 2, interval: 500 };
/** The files that a start cannot rebuild. It rebuilds all others, except PostgreSQL's cluster and the settings. */
const FROM_BACKUP = ["standalone.json", "secrets/ca-key.pem", "secrets/key"];
const TOKENS = ["secrets/admin-token", "enroll/token"];

let folder: string;
let url: string;
let sources: Awaited<ReturnType<typeof prepareSources>>;
const machines: StandaloneMachine[] = [];
let machine: StandaloneMachine;
let server: Child & { said: string };

const at = (file: string): string => join(machine.data, file);
const run = (command: string) =>
  myrctl(command.split(" "), {
    MYRIARCH_SERVER: url,
    MYRIARCH_TOKEN_FILE: at("secrets/admin-token"),
    MYRIARCH_CA_FILE: at("enroll/ca.pem"),
  });
const get = async (command: string): Promise<unknown> => JSON.parse((await run(`${command} -o json`)).out || "null");
const query = (text: string) =>
  withDatabase(readFileSync(at("secrets/database-url"), "utf8").trim(), async (pool) => (await pool.query(text)).rows);
const untilRollout = (expected: object) =>
  expect.poll(() => get("describe rollout linux/1"), WAIT).toMatchObject(expected);
const control = (command: string) =>
  expect.poll(() => run(`${command} --reason test`), WAIT).toMatchObject({ code: 0 });

async function stop(): Promise<void> {
  expect(await server.stop(), logTail(server)).toEqual({ code: 0, signal: null });
}

async function refusal(): Promise<string> {
  const child = await machine.start(START);
  expect((await child.exited).code, logTail(child)).toBeGreaterThan(0);
  return logTail(child, Infinity);
}

const cutTo = (share: number, path: string): void => truncateSync(path, Math.floor(statSync(path).size * share));

async function expectSoundDatabase(): Promise<void> {
  await query("create extension amcheck");
  const own = "relnamespace = 'public'::regnamespace";
  const btree = "relam = (select oid from pg_am where amname = 'btree')";
  expect(
    (await query(`select bt_index_check(oid, true) from pg_class where ${own} and ${btree}`)).length,
  ).toBeGreaterThan(50);
  expect(await query(`select verify_heapam(oid) from pg_class where ${own} and relkind = 'r'`)).toEqual([]);
  expect(await run("audit verify")).toMatchObject({ code: 0 });
}

describe.skipIf(!hasLinuxTools("tar"))("a standalone installation", { timeout: PATIENCE_MS }, () => {
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), `myriarch-test-${process.pid}-`));
    url = `https://127.0.0.1:${await lowPort()}`;
    sources = await prepareSources(folder, url);
    execFileSync("chmod", ["-R", "a+rX", folder]);
    machine = await openStandaloneMachine(join(folder, "home"), sources.places, { artifacts: sources.artifacts });
    machines.push(machine);
    server = await machine.serve(`${START} --git ${sources.repository.url} --url ${url}`);
    await machine.start(`cp ~/myriarch-data/enroll/* .
myriarch-sim --server ${url.replace("https", "wss")} --token-file token --ca-file ca.pem --hosts 3`);
  });
  afterAll(async () => {
    for (const it of machines) await it.stop().then(() => deleteCluster(it.data));
    await rm(folder, { recursive: true, force: true });
  });

  test("is backed up in the middle of a rollout", async () => {
    await expect.poll(() => query("select from agents where connected"), WAIT).toHaveLength(6);
    await sources.repository.commit("Add a fleet", (work) => writeFile(join(work, "linux.yaml"), FLEET));
    await run("gitops sync");
    await untilRollout({ state: "waiting_approval" });
    await machine.run(blockOf(PAGE, "myriarchd backup"));
  });

  test("takes no working part for one that hangs", async () => {
    const ports = JSON.parse(readFileSync(at("ports.json"), "utf8")) as Record<string, number>;
    const answers = await Promise.all([
      postgresAnswers({ url: readFileSync(at("secrets/database-url"), "utf8").trim() }),
      temporalAnswers({ address: `127.0.0.1:${ports["temporal"]}` }),
      programAnswers({ probeUrl: `http://127.0.0.1:${ports["depot-control"]}/missing` }),
    ]);
    expect(answers).toEqual([true, true, true]);
  });

  test("restarts every part that hangs", async () => {
    const parts = () =>
      findProcesses((args) => args.some((arg) => arg.includes(machine.data)) && !args.includes("standalone")).map(
        ({ pid }) => pid,
      );
    const hung = parts();
    expect(hung).toHaveLength(6);
    for (const pid of hung) signalProcess(pid, "SIGSTOP");
    await expect.poll(() => parts().filter((pid) => hung.includes(pid)), WAIT).toEqual([]);
    await control("pause linux/1");
    await control("resume linux/1");
    await untilRollout({ state: "waiting_approval" });
    await stop();
  });

  test.each([0, 0.5])(
    "starts, or prints a remedy that works, when each file is cut to %d of its size",
    async (share) => {
      const files = readdirSync(machine.data, { recursive: true, encoding: "utf8" }).filter(
        (name) => statSync(at(name)).isFile() && !/^(postgres\/data\/|settings\.yaml$)/.test(name),
      );
      expect(files).toEqual(expect.arrayContaining([...FROM_BACKUP, ...TOKENS, "temporal/temporal.db", "ports.json"]));
      for (const file of files) cutTo(share, at(file));
      writeFileSync(at("lock"), share === 0 ? "" : '{"pid":');
      // Half a key could be an operator's own, so that gets only a warning.
      for (const file of FROM_BACKUP.filter((name) => share === 0 || name !== "secrets/key")) {
        const said = await refusal();
        expect(said).toContain(at(file));
        await machine.run(String(/tar -xzf.*/.exec(said)).replace("BACKUP", "~/myriarch-backup.tar.gz"));
      }
      server = await machine.serve(START);
      for (const file of [...TOKENS, "secrets/webhook", ...(share === 0 ? [] : ["secrets/key"])])
        expect(server.said).toContain(`Warning: ${at(file)}`);
      for (const [remedy] of server.said.matchAll(/\(umask.*/g))
        await machine.run(remedy.replace("npx ", "").replace("NAME", `new-${share * 2}`));
      expect(readFileSync(at("enroll/token"), "utf8")).toMatch(/^myr_enroll_\S+\n$/);
      await control("pause linux/1");
      await control("resume linux/1");
      await untilRollout({ state: "waiting_approval" });
      const commit = await sources.repository.commit("Change nothing", (work) =>
        writeFile(join(work, "README"), String(share)),
      );
      await run("gitops sync");
      await expect.poll(() => query("select applied_commit as commit from gitops_state"), WAIT).toEqual([{ commit }]);
      await stop();
    },
  );

  test.each(["PG_VERSION", "global/pg_control"])("names its cluster and a backup when %s is empty", async (name) => {
    const file = at(`postgres/data/${name}`);
    const content = readFileSync(file);
    cutTo(0, file);
    expect(await refusal()).toMatch(/postgres\/data.*backup/);
    writeFileSync(file, content);
  });

  test.each(["the same", "another"])(
    "is restored by %s account in a private home, and finishes its rollout on a new port",
    async (who) => {
      const home = join(folder, who);
      const account = who === "another" ? await unprivilegedAccount(home) : undefined;
      machine = await openStandaloneMachine(home, sources.places, undefined, account);
      machines.push(machine);
      await chmod(home, 0o700);
      const backup = join(home, "myriarch-backup.tar.gz");
      await copyFile(join(folder, "home/myriarch-backup.tar.gz"), backup);
      await chmod(backup, 0o644);
      if (account !== undefined) execFileSync("chown", ["-R", String(account.id), join(folder, "git")]);
      await machine.run(blockOf(PAGE, "myriarchd restore"));
      expect(existsSync(at("temporal/temporal.db"))).toBe(true);
      if (account !== undefined) await expect(checkAccount(layoutOf(machine.data))).rejects.toThrow(String(account.id));
      const moved = `https://127.0.0.1:${await lowPort()}`;
      const since = new Date().toISOString();
      server = await machine.serve(`${START} --url ${moved}`);
      expect(await get("describe rollout linux/1")).toMatchObject({ state: "paused", counts: { succeeded: 1 } });
      await expectSoundDatabase();
      await expect.poll(() => query(`select from agents where last_seen_at > '${since}'`), WAIT).toHaveLength(6);
      expect(JSON.parse(await machine.run(`${blockOf(PAGE, "myriarchd urls").trim()} --json`))).toMatchObject({
        urls: [
          { url: moved, hosts: [] },
          { url, kind: "earlier", hosts: { length: 3 }, offline: [] },
        ],
      });
      await expect.poll(() => machine.run(blockOf(PAGE, "after-restore --finish")), WAIT).toContain("linux/1");
      await control("resume linux/1");
      await control("approve linux/1 --wave others");
      await untilRollout({ state: "succeeded" });
      expect(await query("select from agents where kind = 'collector' and version = '0.161.0'")).toHaveLength(3);
      await stop();
    },
  );
});
