/** Real programs with a log that cannot be written, a full disk and a renewed certificate. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { Connection } from "@temporalio/client";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { readCertificate } from "../../../src/activities/notify/read-certificate.ts";
import { editYaml } from "../../../src/demo/stage/repository.ts";
import { logTail } from "../../../src/embedded/child.ts";
import { openPortBook } from "../../../src/embedded/ports.ts";
import { programPath } from "../../../src/embedded/program.ts";
import { startTemporal } from "../../../src/embedded/temporal.ts";
import { readDepotDisks } from "../../../src/store/low-disks.ts";
import { createTestAuthority } from "../../support/fakes/certificates.ts";
import { myrctl } from "../../support/myrctl.ts";
import { BROKEN_LOGS, canBreakLogs, onFullDisk } from "../../support/processes/broken-log.ts";
import { prepareInstallation, type SmallInstallation } from "../../support/worlds/small-installation.ts";

vi.setConfig({ testTimeout: 600_000 });

let it: SmallInstallation;
let depotConfig: string;
const closers: (() => Promise<unknown>)[] = [];
const env = { ...process.env, DATABASE_URL: undefined, TEMPORAL_ADDRESS: undefined };
const poll = <T>(read: () => T) => expect.poll(read, { timeout: 180_000, interval: 200 });
const newFolder = () => mkdtemp(join(it.root, "folder-"));
const quiet = (): void => undefined;

beforeAll(async () => {
  it = await prepareInstallation(["0.160.0"], (close) => closers.push(close));
  depotConfig = join(it.depot.disks[0] ?? "", "../depot.yaml");
  await it.depot.stop();
});
afterAll(async () => {
  for (const close of closers.toReversed()) await close();
});

function start(prefix: readonly string[], program: "myriarchd" | "myriarch-depot", config: string) {
  const [command, ...args] = [...prefix, process.execPath, programPath(program), "--config", config];
  const child = spawn(command, args, { env, stdio: "ignore" });
  const exited = once(child, "exit");
  onTestFinished(() => void child.kill("SIGKILL"));
  const stop = async (): Promise<unknown> => {
    child.kill("SIGTERM");
    return (await exited)[0];
  };
  return { pid: child.pid, stop };
}

describe.skipIf(!canBreakLogs)("on Linux", () => {
  test.each(Object.entries(BROKEN_LOGS))(
    "server and depot work and stop with their log on %s",
    async (name, prefix) => {
      const folder = await newFolder();
      const depot = start(prefix(await newFolder()), "myriarch-depot", depotConfig);
      await poll(async () => (await fetch(it.depot.controlUrl)).status).toBeGreaterThan(0);
      const server = start(prefix(folder), "myriarchd", it.server.configFile);
      await poll(async () => (await fetch(`${it.server.url}/healthz`)).status).toBe(200);
      expect(await myrctl(["freeze", "--reason", `${name}\u009b2J`], it.env)).toMatchObject({ code: 0 });
      const commit = await it.repository.commit(name, (work) => writeFile(join(work, "NOTES.md"), name));
      const applied = "select from gitops_state where applied_commit = $1";
      await poll(async () => (await it.db.pool.query(applied, [commit])).rowCount).toBe(1);
      await poll(() => readDepotDisks(it.db.pool)).toHaveLength(2);

      if (name === "a full disk") {
        const warnings = "select data from notifications where kind = 'disk_low' and data->>'path' = $1";
        await poll(async () => (await it.db.pool.query(warnings, [join(folder, "log")])).rows).toMatchObject([
          { data: { freeBytes: 0 } },
        ]);
        const disk = `/proc/${server.pid}/root${folder}`;
        await rm(join(disk, "filler"));
        await poll(() => readFile(join(disk, "log"), "utf8")).toContain("disk is nearly full");
      } else await expectEscapedReason();
      expect([await server.stop(), await depot.stop()]).toEqual([0, 0]);
    },
  );

  test("doctor fails on a full data disk", async () => {
    const [folder, config] = [await newFolder(), `${it.server.configFile}.full`];
    await writeFile(config, await readFile(it.server.configFile));
    await editYaml(config, ["artifacts", "stagingDir"], join(folder, "staging"));
    const [command, ...args] = [...onFullDisk(folder), process.execPath, programPath("myriarchd")];
    const options = ["--config", config, "--skip", "depot", "git", "releases", "temporal"];
    await expect(promisify(execFile)(command, [...args, "doctor", ...options], { env })).rejects.toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/FAILED +disks: \S+staging has 0 MiB free/),
    });
  });
});

async function expectEscapedReason(): Promise<void> {
  for (const format of ["json", "yaml"])
    expect((await myrctl(["freezes", "list", "-o", format], it.env)).out).toContain(String.raw`\u009b2J`);
  const authorization = `Bearer ${(await readFile(it.env.MYRIARCH_TOKEN_FILE, "utf8")).trim()}`;
  const exported = await fetch(`${it.server.url}/api/v1/audit/export`, { headers: { authorization } });
  expect(await exported.text()).toContain(String.raw`\u009b2J`);
}

test("server and depot serve a renewed certificate, but only once both certificate and key are replaced", async () => {
  const authority = await createTestAuthority();
  const issue = (commonName: string) => authority.issue({ commonName, ip: ["127.0.0.1"] });
  const [old, renewed] = [await issue("old"), await issue("renewed")];
  const tls = { certFile: join(it.root, "cert.pem"), keyFile: join(it.root, "key.pem") };
  await Promise.all([writeFile(tls.certFile, old.cert), writeFile(tls.keyFile, old.key)]);
  await editYaml(it.server.configFile, ["server", "tls"], tls);
  await editYaml(depotConfig, ["read", "tls"], tls);
  const api = await it.start("api");
  start([], "myriarch-depot", depotConfig);
  const urls = [new URL(it.server.url), new URL(it.depot.readUrl)];
  const served = () => Promise.all(urls.map(async (url) => (await readCertificate(url)).subject));
  await poll(served).toEqual(["old", "old"]);

  await writeFile(tls.certFile, renewed.cert);
  await poll(() => logTail(api)).toContain("cannot reload the TLS certificate");
  expect(await served()).toEqual(["old", "old"]);
  await writeFile(tls.keyFile, renewed.key);
  await poll(served).toEqual(["renewed", "renewed"]);
});

test("embedded Temporal lowers its retention, down to Temporal's minimum", async () => {
  const dataDir = await newFolder();
  await mkdir(join(dataDir, "logs"));
  const ports = await openPortBook(join(dataDir, "ports.json"), quiet);
  const temporal = await startTemporal({ dataDir, ports, log: quiet, headless: true, retentionMs: 60_000 });
  onTestFinished(() => temporal.stop());
  const connection = Connection.lazy({ address: temporal.address });
  onTestFinished(() => connection.close());
  const { config } = await connection.workflowService.describeNamespace({ namespace: "default" });
  expect(Number(config?.workflowExecutionRetentionTtl?.seconds)).toBe(3_600);
});
