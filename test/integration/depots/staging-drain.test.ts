/**
 * A server with the only copy of an artifact delays its shutdown until depots have it, and loses nothing if it is
 * killed.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from "vitest";
import { Client } from "@temporalio/client";
import { stringify } from "yaml";
import { drainStaging } from "../../../src/server/drain.ts";
import { CHANNELS } from "../../../src/domain/channels.ts";
import { programPath } from "../../../src/embedded/program.ts";
import { registerDepot } from "../../../src/store/depot/depots.ts";
import { createListener, type Listener } from "../../../src/store/listen.ts";
import { createApiToken } from "../../../src/store/auth/tokens.ts";
import { openSigningAuthority } from "../../../src/demo/signing/authority.ts";
import { packArchive, publishRelease } from "../../../src/demo/signing/release.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";
import { startDepots, TOKENS, type DepotProcess } from "../../support/processes/depot-process.ts";
import { myrctl } from "../../support/myrctl.ts";
import { openNamespace } from "../../support/own-namespace.ts";
import { ownServices } from "../../support/own-services.ts";
import { findProcesses } from "../../../src/embedded/processes.ts";
import { eventually } from "../../support/eventually.ts";

/** Each test starts a server, and one does so three times, which is slow on a busy machine. */
vi.setConfig({ testTimeout: 400_000, hookTimeout: 400_000 });

let root: string;
let folder: string;
let database: TestDatabase;
let listener: Listener;
let group: Awaited<ReturnType<typeof startDepots>>;
let depot: DepotProcess;
let server: Server;
const NAME = "otelcol-contrib_0.162.0_linux_amd64.tar.gz";

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), "myriarch-drain-"));
  const authority = await openSigningAuthority(join(root, "authority"));
  const content = await packArchive([{ name: "otelcol-contrib", content: randomBytes(50_000), mode: 0o755 }]);
  await publishRelease(join(root, "mirror"), authority, [{ name: NAME, content }], { tag: "v0.162.0" });
  folder = join(root, "mirror", "v0.162.0");
  for (const [name, text] of [
    ["control", TOKENS.control],
    ["read", TOKENS.read],
    ["key", randomBytes(32).toString("hex")],
  ] as const)
    await writeFile(join(root, name), text, { mode: 0o600 });
});
afterAll(() => rm(root, { recursive: true, force: true }));

/** Each test starts with a registered but unreachable depot, and a server that has staged an uploaded release. */
beforeEach(async () => {
  database = await createTestDatabase();
  listener = await createListener({ url: database.url, channels: [CHANNELS.artifacts], onError: () => undefined });
  group = await startDepots(1);
  [depot] = group.depots as [DepotProcess];
  await depot.kill();
  await registerDepot(database.pool, {
    nodeId: depot.nodeId,
    zone: "",
    controlUrl: depot.controlUrl,
    readUrl: depot.readUrl,
  });
  const made = await createApiToken(database.pool, {
    name: "t",
    owner: "ada",
    role: "admin",
    createdBy: "t",
    expiresAt: null,
    at: new Date(),
  });
  await writeFile(join(root, "token"), made?.token ?? "", { mode: 0o600 });
  server = await prepareServer();
  await server.start();
  const said = await upload();
  expect(said, said.err).toMatchObject({ code: 0 });
  expect(await staged()).toHaveLength(1);
});
afterEach(async () => {
  await server.end();
  await until("no process of the server is left", async () => server.processes() === 0);
  await group.remove();
  await listener.close();
  await database.drop();
});

const staged = async (): Promise<string[]> =>
  (await readdir(server.stagingDir)).filter((name) => /^[0-9a-f]{64}$/.test(name));
const upload = () =>
  myrctl(["--server", server.url, "--token-file", join(root, "token"), "artifacts", "upload", folder]);
const copies = async (): Promise<number> =>
  (await database.pool.query("select from copies where disks > 0")).rowCount ?? 0;

const until = (what: string, holds: () => Promise<boolean>): Promise<unknown> =>
  eventually(what, holds, 300_000, { explain: () => server.log() });

const isDraining = (log: string): boolean => /"archives":\d+,"until":/.test(log);

type Server = {
  url: string;
  stagingDir: string;
  start(): Promise<void>;
  /** Sends a signal to the server's parent process. */
  signal(name: "SIGTERM" | "SIGKILL"): void;
  /** Waits for the server to exit, and returns its exit code. */
  ended(): Promise<number | null>;
  isAlive(): boolean;
  /** Counts the server's processes, including role processes that outlive a killed parent. */
  processes(): number;
  log(): string;
  end(): Promise<void>;
};

async function prepareServer(): Promise<Server> {
  const home = await mkdtemp(join(root, "server-"));
  const address = ownServices().temporalAddress;
  const { namespace, connection } = await openNamespace(address);
  await connection.close();
  await writeFile(join(home, "database"), database.url);
  const stagingDir = join(home, "staging");
  const config = join(home, "server.yaml");
  await writeFile(
    config,
    stringify({
      mode: "development",
      server: { listen: "127.0.0.1:0", publicUrl: "http://127.0.0.1:1" },
      secrets: { keyFile: join(root, "key") },
      gitops: { url: join(home, "none.git") },
      artifacts: {
        sourceBaseUrl: `file://${join(root, "nowhere")}`,
        trustedRootFile: join(root, "authority", "trusted_root.json"),
        stagingDir,
      },
      depots: { controlTokenFile: join(root, "control"), readTokenFile: join(root, "read") },
      database: { urlFile: join(home, "database") },
      temporal: { address, namespace },
      telemetry: { metricsListen: "127.0.0.1:0" },
    }),
  );
  let child: ChildProcess | undefined;
  let exit: Promise<[number | null]> | undefined;
  let log = "";
  const made: Server = {
    url: "",
    stagingDir,
    start: async () => {
      const { DATABASE_URL: _d, TEMPORAL_ADDRESS: _t, ...env } = process.env;
      child = spawn(process.execPath, [programPath("myriarchd"), "--config", config], {
        env,
        stdio: ["ignore", "pipe", "inherit"],
      });
      exit = once(child, "exit") as Promise<[number | null]>;
      log = "";
      const waiting = new Set(["ready", "worker ready"]);
      await new Promise<void>((resolve, reject) => {
        createInterface({ input: child?.stdout ?? process.stdin }).on("line", (line) => {
          log += `${line}\n`;
          const said = JSON.parse(line) as { ready?: boolean; url?: string; msg?: string };
          if (said.ready === true) made.url = said.url ?? "";
          waiting.delete(said.ready === true ? "ready" : (said.msg ?? ""));
          if (waiting.size === 0) resolve();
        });
        void exit?.then(() => reject(new Error(`the server ended:\n${log}`)));
      });
    },
    signal: (name) => void child?.kill(name),
    ended: async () => (await exit)?.[0] ?? null,
    isAlive: () => child?.exitCode === null && child.signalCode === null,
    processes: () => findProcesses((args) => args.includes(config)).length,
    log: () => log,
    end: async () => {
      if (!made.isAlive()) return;
      made.signal("SIGTERM");
      // Pending signals of the same kind are merged, so send the second only after the first was handled.
      const answered = async () => !made.isAlive() || isDraining(log);
      await until("it waits or has ended", answered);
      made.signal("SIGTERM");
      await exit;
    },
  };
  return made;
}

test("a stopping worker refuses new work, reports it, and exits once a depot has everything [R46]", async () => {
  server.signal("SIGTERM");
  const ready = async () => (await (await fetch(`${server.url}/readyz`)).json()) as { draining: number };
  await until("it says that it waits", async () => (await ready()).draining === 1);
  expect(await upload()).toMatchObject({ code: 3, err: expect.stringContaining("no_staging_here") as string });
  expect(isDraining(server.log())).toBe(true);
  expect(server.isAlive()).toBe(true);
  await depot.start();
  expect(await server.ended(), server.log()).toBe(0);
  expect((await depot.files())[0]).toHaveLength(1);
  expect(server.log()).toContain('"waitedMs":');
});

/** A second drain of the server's staging folder, in this process and with a short timeout. */
async function expectDrainToTimeOut(): Promise<void> {
  const warnings: unknown[] = [];
  const { rows } = await database.pool.query<{ holder: string }>("select holder from staging");
  const { connection, namespace } = await openNamespace(ownServices().temporalAddress);
  const startedAt = performance.now();
  await drainStaging({
    pool: database.pool,
    listener,
    client: new Client({ connection, namespace }),
    holder: rows[0]?.holder ?? "",
    settings: { minCopies: 1, drainTimeoutMs: 300, stagingDir: server.stagingDir },
    log: { info: () => undefined, warn: (fields: unknown) => void warnings.push(fields) },
  });
  await connection.close();
  expect(performance.now() - startedAt).toBeGreaterThanOrEqual(290);
  expect(warnings.at(-1)).toEqual({ archives: 1, stagingDir: server.stagingDir });
}

test("a drain that times out, SIGKILL and a second SIGTERM each keep the archive; the next start replicates it [R45]", async () => {
  const [digest] = await staged();
  await expectDrainToTimeOut();
  expect(await staged()).toEqual([digest]);

  server.signal("SIGKILL");
  await server.ended();
  await until("no process of the server is left", async () => server.processes() === 0);
  expect(await staged()).toEqual([digest]);

  await server.start();
  server.signal("SIGTERM");
  await until("it waits for the archive that it found", async () => isDraining(server.log()));
  server.signal("SIGTERM");
  await server.ended();
  expect(await staged()).toEqual([digest]);
  expect(await copies()).toBe(0);

  await depot.start();
  await server.start();
  await until("the depot has it", async () => (await copies()) === 1);
  expect((await depot.files())[0]).toEqual([digest]);
});
