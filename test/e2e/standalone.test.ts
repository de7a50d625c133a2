/**
 * The lifecycle of one standalone installation, using the commands of docs/operate/standalone.md, with simulated hosts.
 */
import { randomUUID } from "node:crypto";
import { readdirSync, readFileSync, readlinkSync, statSync } from "node:fs";
import { chmod, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Agent, fetch } from "undici";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { openDemoRepository } from "../../src/demo/stage/repository.ts";
import { logTail, type Child } from "../../src/embedded/child.ts";
import { openDataFolder } from "../../src/embedded/data-folder.ts";
import { startPostgres } from "../../src/embedded/postgres.ts";
import { findProcesses, signalProcess } from "../../src/embedded/processes.ts";
import { startTemporal } from "../../src/embedded/temporal.ts";
import { eventually } from "../support/eventually.ts";
import { lowPort } from "../support/low-port.ts";
import { blockOf } from "../support/page-commands.ts";
import { hasLinuxTools, PATIENCE_MS, stepOf } from "../support/page-steps.ts";
import { guardsOf } from "../support/processes/host-process.ts";
import { launchBrowser, noBrowser, shot } from "../support/worlds/browser-pages.ts";
import { FLEET, prepareSources } from "../support/worlds/standalone-fleet.ts";
import { openStandaloneMachine, type StandaloneMachine } from "../support/worlds/standalone.ts";

const PAGE = "docs/operate/standalone.md";
const RESTART = "myriarchd standalone --data ~/myriarch-data";
const canDump = hasLinuxTools("pg_dump") || hasLinuxTools("micromamba");

let folder: string;
let url: string;
let machine: StandaloneMachine;
let standalone: Child & { said: string };
let external: Awaited<ReturnType<typeof startExternal>> | undefined;

const read = (file: string): string => readFileSync(join(machine.data, file), "utf8").trim();
const processes = () =>
  findProcesses(
    (args) => args.some((arg) => arg.includes(machine.data)) && !args.some((arg) => arg.includes("myriarch-sim")),
  );
const until = <T>(what: string, probe: () => Promise<T | false> | T | false) =>
  eventually(what, probe, PATIENCE_MS, { pause: () => new Promise((resolve) => setTimeout(resolve, 500)) });

const adminHeaders = (hasBody: boolean): Record<string, string> => ({
  authorization: `Bearer ${read("secrets/admin-token")}`,
  ...(hasBody && { "content-type": "application/json" }),
});

async function call(path: string, options: { method?: string; body?: string } = {}, headers?: Record<string, string>) {
  const dispatcher = new Agent({ connect: { ca: read("enroll/ca.pem") } });

  try {
    const response = await fetch(new URL(path, url), {
      ...options,
      dispatcher,
      redirect: "manual",
      headers: headers ?? adminHeaders(options.body !== undefined),
    });
    return { status: response.status, headers: response.headers, text: await response.text() };
  } finally {
    await dispatcher.close();
  }
}
const get = async <T>(path: string): Promise<T> => JSON.parse((await call(`/api/v1${path}`)).text) as T;
const rollout = () => get<{ state: string; run: number; counts: Record<string, number> }>("/rollouts/linux/1");
const collectors = async () =>
  (await get<{ items: { connected: boolean; version: string }[] }>("/agents?kind=collector")).items;
const allConnected = () =>
  until("three hosts are connected", async () => (await collectors()).filter((it) => it.connected).length === 3);

async function stop(): Promise<void> {
  expect(await standalone.stop(), logTail(standalone)).toEqual({ code: 0, signal: null });
  expect(processes()).toEqual([]);
}

async function refusal(command: string): Promise<string> {
  const child = await machine.start(command);
  expect((await child.exited).code, logTail(child)).toBe(78);
  return logTail(child);
}

/** `ADDRESS:PORT` in the kernel's hexadecimal form, for each socket on which one of these processes listens. */
function listeners(pids: number[]): string[] {
  const target = (path: string): string => {
    try {
      return readlinkSync(path);
    } catch {
      return ""; // closed meanwhile
    }
  };
  const sockets = new Set(
    pids.flatMap((pid) => readdirSync(`/proc/${pid}/fd`).map((fd) => target(`/proc/${pid}/fd/${fd}`))),
  );
  return readdirSync("/proc/net")
    .filter((table) => /^tcp6?$/.test(table))
    .flatMap((table) => readFileSync(`/proc/net/${table}`, "utf8").split("\n"))
    .map((line) => line.trim().split(/\s+/))
    .filter((fields) => fields[3] === "0A" && sockets.has(`socket:[${fields[9]}]`))
    .map((fields) => fields[1] ?? "");
}

/** Files that another account could read, given the modes of their folders. */
const exposed = (path: string): string[] => {
  const stat = statSync(path);
  if (!stat.isDirectory()) return (stat.mode & 0o044) === 0 ? [] : [path.slice(machine.data.length + 1)];
  return (stat.mode & 0o011) === 0 ? [] : readdirSync(path).flatMap((name) => exposed(join(path, name)));
};

async function startExternal() {
  const { path: dataDir, ports } = await openDataFolder(join(folder, "external"), console.error);
  const options = { dataDir, ports, log: console.error };
  const postgres = await startPostgres({ ...options, settings: { fsync: "off" } });
  return { postgres, temporal: await startTemporal({ ...options, headless: true }) };
}

describe.skipIf(!canDump)("a standalone installation", () => {
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), `myriarch-test-${process.pid}-`));
    await chmod(folder, 0o711);
    url = `https://127.0.0.1:${await lowPort()}`;
    const { places, artifacts } = await prepareSources(folder, url);
    machine = await openStandaloneMachine(join(folder, "home"), places, { artifacts });
  });
  afterAll(async () => {
    await machine.stop();
    await Promise.all([external?.postgres.stop(), external?.temporal.stop()]);
    await rm(folder, { recursive: true, force: true });
  });

  test("starts in production mode, accepts its login link only once, and keeps secrets and services private", async () => {
    standalone = await machine.serve(stepOf("docs/operate/standalone.md", "Start the server"));
    expect(standalone.said).toMatch(/^PostgreSQL: .*\(\d+\.\d+, from .+\)$/m);
    expect(standalone.said).toMatch(/^Temporal: .*\(\d+\.\d+\.\d+, from .+\)$/m);
    expect(await get("/system")).toMatchObject({ mode: "production" });

    const link = /https:\S+login\?link=(\S+)/.exec(standalone.said) ?? ["", ""];
    const remote = { "x-forwarded-for": "192.0.2.7" };
    const cookie = (await call(link[0], {}, remote)).headers.getSetCookie()[0]?.split(";")[0] ?? "";
    expect((await call("/api/v1/tokens/api", {}, { cookie })).status).toBe(200);
    expect((await call(link[0], {}, remote)).status).toBe(403);

    const open = listeners(processes().map(({ pid }) => pid));
    expect(open.length).toBeGreaterThan(5);
    expect(open.filter((address) => !address.startsWith("0100007F:"))).toEqual([]);
    const isPublic = /^(lock|trusted_root\.json|postgres\/programs-.*)$/;
    expect(exposed(machine.data).filter((file) => !isPublic.test(file))).toEqual([]);
    const logs = readdirSync(join(machine.data, "logs")).map((name) => read(`logs/${name}`));
    expect(logs.join("")).not.toContain(link[1]);
    const visible = [standalone.said, ...logs, ...processes().flatMap(({ args }) => args)].join("");
    for (const file of ["secrets/admin-token", "secrets/key", "enroll/token", "postgres-password"])
      expect(visible).not.toContain(read(file));
  });

  test("resumes a rollout after kill -9, with its services and its API process left over", async () => {
    const files = "--token-file ~/myriarch-data/enroll/token --ca-file ~/myriarch-data/enroll/ca.pem";
    await machine.start(`myriarch-sim --server ${url.replace("https", "wss")} ${files} --hosts 3`);
    await allConnected();
    const repository = await openDemoRepository(join(folder, "git"));
    await repository.commit("Add a fleet", (work) => writeFile(join(work, "linux.yaml"), FLEET));
    await call("/api/v1/gitops/sync", { method: "POST" });
    await until("the canary is done", async () => (await rollout()).state === "waiting_approval");

    const before = processes();
    const kept = ["ports.json", "secrets/server.pem", "secrets/admin-token"].map(read);
    for (const { pid } of guardsOf(before.map((it) => it.pid))) signalProcess(pid, "SIGKILL");
    // A stopped process cannot notice that its parent is gone, and keeps the port.
    for (const { pid } of before.filter(({ args }) => args.at(-1) === "api")) signalProcess(pid, "SIGSTOP");
    standalone.signal("SIGKILL");
    await standalone.exited;

    standalone = await machine.serve(RESTART);
    expect(processes().filter(({ pid }) => before.some((it) => it.pid === pid))).toEqual([]);
    expect(["ports.json", "secrets/server.pem", "secrets/admin-token"].map(read)).toEqual(kept);
    expect(standalone.said).not.toContain("link=");
    expect(await rollout()).toMatchObject({ state: "waiting_approval", counts: { succeeded: 1 } });
  });

  test.skipIf(noBrowser)(
    "shows an admin the rollout's history in the Temporal UI, and lets nobody else in",
    async (it) => {
      const { temporalUrl } = await get<{ temporalUrl: string }>("/rollouts/linux/1");
      const statusAs = async (rights: object) => {
        const body = JSON.stringify({
          name: `t${Object.keys(rights).length}-${randomUUID()}`,
          owner: "kim",
          ...rights,
        });
        const { token } = JSON.parse((await call("/api/v1/tokens/api", { method: "POST", body })).text) as {
          token: string;
        };
        const as = { authorization: `Bearer ${token}` };
        for (const path of ["/rollouts/linux/1", "/rollouts", "/overview", "/system"])
          expect((await call(`/api/v1${path}`, {}, as)).text).toMatch(
            /^(?![^]*\/temporal\b)[^]*"(temporalUrl|uiUrl)":null/,
          );
        return (await call(temporalUrl, {}, as)).status;
      };
      const terminate = "/temporal/api/v1/namespaces/default/workflows/rollout%2Flinux%2F1/terminate";
      expect([
        (await call(temporalUrl, {}, {})).status,
        await statusAs({ role: "operator" }),
        await statusAs({ fleetRoles: [{ role: "admin", fleets: ["linux"] }] }),
        (await call(terminate, { method: "POST", body: "{}" })).status,
      ]).toEqual([401, 403, 403, 400]);

      const browser = await launchBrowser();
      it.onTestFinished(() => browser.close());
      const context = await browser.newContext({ ignoreHTTPSErrors: true, viewport: { width: 1400, height: 1000 } });
      const page = await context.newPage();
      await page.goto(temporalUrl);
      expect(new URL(page.url()).pathname).toBe("/");
      await context.request.post(`${url}/api/v1/session`, { headers: adminHeaders(false) });
      await page.goto(temporalUrl);
      await page
        .getByText(/\bcanary: update\b/)
        .first()
        .waitFor({ timeout: 60_000 });
      await shot(page, "standalone-temporal");
      expect(await page.getByRole("button", { name: "Request Cancellation", disabled: false }).count()).toBe(0);
      expect(JSON.parse((await call("/temporal/api/v1/settings")).text)).toMatchObject({ DisableWriteActions: true });
      await page.goto(page.url().replace(/\/\w+(?:\?.*)?$/, "/user-metadata"));
      await page.frameLocator("iframe >> nth=2").getByText("Fleet linux, rollout 1").waitFor({ timeout: 60_000 });
    },
  );

  test("is moved to external PostgreSQL and Temporal, where the rollout finishes", async () => {
    await stop();
    standalone = await machine.serve(`${RESTART} --no-server`);

    external = await startExternal();
    const { postgres, temporal } = external;
    const move = blockOf(PAGE, "pg_dump")
      .replace("temporal.example.com:7233", temporal.address)
      .replace("namespace: myriarch", "namespace: default");
    await machine.run(move.replaceAll(/^ {3}/gm, ""), {
      NEW_URL: postgres.url,
      PATH: `${postgres.program.bin}:${process.env["PATH"]}`,
    });
    await stop();
    const empty = postgres.url.replace(/myriarch$/, "postgres");
    expect(await refusal(`env DATABASE_URL=${empty} ${RESTART}`)).toContain("empty");

    standalone = await machine.serve(RESTART);
    expect(processes().filter(({ args }) => /\/(postgres|temporal)$/.test(args[0] ?? ""))).toEqual([]);
    await allConnected();
    const approval = await until("a worker answers", async () => {
      const headers = { ...adminHeaders(true), "idempotency-key": "once" };
      const answer = await call(
        "/api/v1/rollouts/linux/1/approve",
        { method: "POST", body: '{"wave":"others"}' },
        headers,
      );
      return !answer.text.includes("control_unanswered") && answer;
    });
    expect(approval.status, approval.text).toBe(200);
    await until("the rollout succeeds", async () => (await rollout()).state === "succeeded");
    expect(await rollout()).toMatchObject({ counts: { succeeded: 3 } });
    expect((await collectors()).map(({ version }) => version)).toEqual(["0.161.0", "0.161.0", "0.161.0"]);
    await stop();
  });

  test("runs after-restore with --no-server, and does not fall back to the embedded data", async () => {
    standalone = await machine.serve(`${RESTART} --no-server`);
    expect(await machine.run("myriarchd after-restore --config ~/myriarch-data/server.yaml")).toMatch(
      /missing from the backup.*: 0$/m,
    );
    await stop();
    const settings = join(machine.data, "settings.yaml");
    await writeFile(settings, (await readFile(settings, "utf8")).replace(/^database:.*$/m, ""));
    expect(await refusal(RESTART)).toContain("standalone.json");
  });
});
