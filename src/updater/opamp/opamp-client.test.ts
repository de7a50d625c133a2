import { setTimeout as delay } from "node:timers/promises";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { BRAND } from "../../domain/brand.ts";
import { beginReport, readUpdateComponent, type UpdateAttempt } from "../../domain/updater/health-report.ts";
import type { AgentClient, AgentClientOptions, AgentState, StateKey } from "../../protocol/agent-client.ts";
import {
  PACKAGE_STATUS,
  PACKAGE_TYPE,
  textAttribute,
  type PackagesAvailable,
  type PackageStatus,
} from "../../protocol/messages.ts";
import type { SigningAuthority } from "../../demo/signing/authority.ts";
import {
  makeArchive,
  openTestAuthority,
  removeAuthority,
  pathOf,
  serveArchives,
  sha256,
  TestHost,
  type Archive,
  type ArchiveServer,
} from "../../../test/support/worlds/updater-host.ts";
import { eventually } from "../../../test/support/eventually.ts";
import type { Clock } from "../clock.ts";
import { parseUpdaterConfig } from "../config.ts";
import type { HostDeps } from "../install/install-deps.ts";
import { Updater } from "./opamp-client.ts";
import { recover } from "../recovery/recover.ts";

type ClientOptions = Parameters<ConstructorParameters<typeof Updater>[0]["connect"]>[0];

/** A fake connection that records each reported state. `state` merges them as in OpAMP: absent means unchanged. */
class Wire {
  readonly told: AgentState[] = [];
  options: ClientOptions | undefined;
  uid = "";
  connect = (options: Omit<AgentClientOptions, "endpoint" | "headers" | "tls" | "log">): AgentClient => {
    this.options = options;
    this.uid = options.instanceUid;
    const uid = () => this.uid;
    const tell = (keys?: readonly StateKey[]) => {
      const state = options.state();
      this.told.push(keys === undefined ? state : Object.fromEntries(keys.map((key) => [key, state[key]])));
    };
    return {
      start: () => tell(),
      update: tell,
      sendFull: () => tell(),
      stop: async () => undefined,
      connected: true,
      get instanceUid() {
        return uid();
      },
    };
  };
  get state(): AgentState {
    return this.told.reduce((all, one) => ({ ...all, ...one }), {});
  }
  get status(): PackageStatus | undefined {
    return this.state.packageStatuses?.packages.get("");
  }
  get attempt(): UpdateAttempt | undefined {
    const component = this.state.health?.componentHealthMap.get(BRAND.updateComponent);
    return component && readUpdateComponent(component);
  }
  async send(packagesAvailable: PackagesAvailable): Promise<void> {
    await this.options?.onMessage({ instanceUid: this.uid, flags: 0n, capabilities: 0n, packagesAvailable });
  }
  /** Waits until the condition is true, with a timeout. */
  async until(holds: () => boolean): Promise<void> {
    await eventually("what the updater tells", holds, undefined, { explain: () => JSON.stringify(this.attempt) });
  }
}

let authority: SigningAuthority;
let archives: Archive[];
let server: ArchiveServer;
let host: TestHost;
let wire: Wire;
let updater: Updater | undefined;

beforeAll(async () => {
  authority = await openTestAuthority();
  archives = await Promise.all(["0.161.0", "0.162.0"].map(async (version) => await makeArchive(authority, version)));
});
afterAll(() => removeAuthority(authority));
beforeEach(async () => {
  host = new TestHost();
  server = await serveArchives(archives);
});
afterEach(async () => {
  await updater?.stop();
  updater = undefined;
  await server.close();
  host.remove();
});

/** A fresh process on the host: repair, then connect. */
async function start(over: Partial<HostDeps> = {}, atRest?: () => void, seed?: () => Promise<void>): Promise<void> {
  await updater?.stop();
  wire = new Wire();
  const read = parseUpdaterConfig(
    `server: {endpoint: "ws://127.0.0.1:4320/v1/opamp", token: t}\nstateDir: ${host.stateDir}\ninstallDir: ${host.installDir}\nhostName: web-01\n` +
      `supervisor: {manager: process, command: [supervisor, --config, x], storageDir: ${host.storageDir}, stateReadInterval: 1ms}\n`,
    "updater.yaml",
  );
  if (!read.ok) throw new Error(JSON.stringify(read.issues));
  // On the virtual clock, the loop that rereads the collector's UID would spin.
  const sleep: Clock["sleep"] = async (ms, signal) => {
    if (ms === 1) await delay(10);
    await host.clock.sleep(ms, signal);
  };
  const clock = { ...host.clock, sleep };
  const deps = {
    host: host.deps(server, authority, { clock, ...over }),
    state: host.state(),
    backoff: await host.backoff(),
  };
  await recover(deps);
  updater = new Updater({
    ...deps,
    settings: read.settings,
    version: "1.2.3",
    instanceUid: await deps.state.instanceUid(),
    connect: wire.connect,
    atRest,
    imageCollectorVersion: seed && "0.160.0",
  });
  await (seed === undefined ? updater.start() : updater.startAndSeed(seed));
}

const archiveOf = (version: string): Archive => {
  const found = archives.find((it) => it.version === version);
  if (found === undefined) throw new Error(`no archive of ${version}`);
  return found;
};

function offer(
  version: string,
  over: { name?: string; type?: number; token?: string; all?: string } = {},
): PackagesAvailable {
  const { name = "", type = PACKAGE_TYPE.topLevel, token = "t1", all = `all-${version}` } = over;
  const archive = archiveOf(version);
  const file = {
    downloadUrl: `${server.base}${pathOf(archive)}`,
    contentHash: Buffer.from(sha256(archive.bytes), "hex"),
    signature: archive.signature,
    headers: [{ key: "Authorization", value: `Bearer ${token}` }],
  };
  const hash = Buffer.from(`package-${version}`);
  return {
    packages: new Map([[name, { type, version: `v${version}`, file, hash }]]),
    allPackagesHash: Buffer.from(all),
  };
}
const ended = (status: string, version: string) => () =>
  wire.attempt?.version === version &&
  wire.attempt.status === status &&
  wire.status?.status !== PACKAGE_STATUS.installing;

describe("the updater's reports", () => {
  it("the first message has description, capabilities and health [U15][U20][U21]", async () => {
    await start();
    const [first] = wire.told;
    expect(wire.options?.capabilities).toBe(0x2819n);
    const described = first?.agentDescription;
    expect(textAttribute(described?.identifyingAttributes ?? new Map(), "service.name")).toBe("myriarch-updater");
    const own = described?.nonIdentifyingAttributes ?? new Map();
    expect(textAttribute(own, "host.name")).toBe("web-01");
    expect(textAttribute(own, BRAND.attributes.installMethod)).toBe("binary");
    expect(textAttribute(own, BRAND.attributes.serverEndpoint)).toBe("ws://127.0.0.1:4320");
    expect(textAttribute(own, BRAND.attributes.supervisorService)).toBe("supervisor");
    expect(own.has(BRAND.attributes.collectorUid)).toBe(false);
    expect(first?.health).toMatchObject({ healthy: true, status: "StatusOK", lastError: "" });
    expect(first?.packageStatuses?.packages.size).toBe(0);
  });

  it("the collector's UID is read from the supervisor's file, survives a partial write, and follows a change [U13][U14]", async () => {
    await start();
    const uid = () =>
      textAttribute(wire.state.agentDescription?.nonIdentifyingAttributes ?? new Map(), BRAND.attributes.collectorUid);
    const file = join(host.storageDir, "persistent_state.yaml");
    const [one, two] = ["0190a1b2-c3d4-7e8f-9a0b-1c2d3e4f5061", "0190a1b2-c3d4-7e8f-9a0b-1c2d3e4f5062"];
    writeFileSync(file, `instance_id: ${one}\nlast_remote_config_status: null\n`);
    await wire.until(() => uid() === one);
    for (const half of ["", `instance_id: ${two.slice(0, 20)}`, `instance_id: ${two}`, "instance_id: nonsense\n"]) {
      writeFileSync(file, half);
      const before = host.clock.monotonicMs();
      await wire.until(() => host.clock.monotonicMs() > before + 20);
      expect(uid()).toBe(one);
    }
    writeFileSync(file, `instance_id: ${two}\n`);
    await wire.until(() => uid() === two);
  });

  it("a new instance UID from the server is reported, and survives a restart [U10][H24]", async () => {
    await start();
    const renamed = "0190a1b2-c3d4-7e8f-9a0b-1c2d3e4f5099";
    wire.uid = renamed;
    await wire.options?.onMessage({
      instanceUid: "",
      flags: 0n,
      capabilities: 0n,
      agentIdentification: { newInstanceUid: renamed },
    });
    const described = () => wire.options?.state().agentDescription?.identifyingAttributes ?? new Map();
    expect(textAttribute(described(), "service.instance.id")).toBe(renamed);
    await start();
    expect(wire.options?.instanceUid).toBe(renamed);
    expect(textAttribute(described(), "service.instance.id")).toBe(renamed);
  });
});

describe("an offer", () => {
  it("reports StatusUpdating and each step while it runs, and installed at the end [U21][U29][U38][U39][U53]", async () => {
    await start();
    await wire.send(offer("0.161.0"));
    await wire.until(ended("succeeded", "0.161.0"));
    const statuses = wire.told.flatMap(({ health }) => (health ? [health.status] : []));
    expect(statuses).toContain("StatusUpdating");
    expect(wire.state.health).toMatchObject({ status: "StatusOK", healthy: true, lastError: "" });
    expect(wire.status).toMatchObject({
      agentHasVersion: "v0.161.0",
      serverOfferedVersion: "v0.161.0",
      status: PACKAGE_STATUS.installed,
      errorMessage: "",
    });
    expect(Buffer.from(wire.status?.agentHasHash ?? []).toString()).toBe("package-0.161.0");
    expect(Buffer.from(wire.state.packageStatuses?.serverProvidedAllPackagesHash ?? []).toString()).toBe("all-0.161.0");
    const phases = wire.told.flatMap(
      ({ health }) => health?.componentHealthMap.get(BRAND.updateComponent)?.status ?? [],
    );
    expect(phases.filter((phase, at) => phase !== phases[at - 1])).toEqual([
      "downloading",
      "verifying",
      "installing",
      "restarting",
      "health_check",
      "succeeded",
    ]);
  });

  it("equal to the installed set is answered with fresh statuses and no attempt [U30]", async () => {
    await start();
    await wire.send(offer("0.161.0"));
    await wire.until(ended("succeeded", "0.161.0"));
    const [before, requests] = [wire.attempt, server.requests.length];
    wire.told.length = 0;
    await wire.send(offer("0.161.0", { all: "another" }));
    expect(wire.status?.status).toBe(PACKAGE_STATUS.installed);
    expect(Buffer.from(wire.state.packageStatuses?.serverProvidedAllPackagesHash ?? []).toString()).toBe("another");
    expect([wire.attempt, server.requests.length]).toEqual([before, requests]);
  });

  it.each([
    ["a named package", { name: "otelcol" }],
    ["an addon", { type: PACKAGE_TYPE.addon }],
  ])("%s fails fast as unsupported, before any download and without an attempt [U27]", async (_, over) => {
    await start();
    await wire.send(offer("0.161.0", over));
    const [status] = wire.state.packageStatuses?.packages.values() ?? [];
    expect(status).toMatchObject({
      status: PACKAGE_STATUS.installFailed,
      errorMessage: expect.stringContaining("unsupported package") as string,
    });
    expect(wire.state.health?.lastError).toMatch(/^last update failed: unsupported package/);
    expect([wire.attempt, server.requests]).toEqual([undefined, []]);
  });

  it("that is empty only clears state, and removes nothing from disk [U26]", async () => {
    await start();
    await wire.send(offer("0.161.0"));
    await wire.until(ended("succeeded", "0.161.0"));
    const { versions } = host;
    await wire.send({ packages: new Map(), allPackagesHash: Buffer.from("empty") });
    expect(wire.state.packageStatuses?.packages.size).toBe(0);
    expect([host.versions, host.active]).toEqual([versions, "0.161.0"]);
  });

  it("that fails is the last error and is tried once per backoff, which survives a restart and expires [U29][U31][U47][U53][H11]", async () => {
    await start();
    host.healthOf = (version) => (version === "0.161.0" ? 503 : 200);
    await wire.send(offer("0.161.0"));
    await wire.until(ended("rolled_back", "0.161.0"));
    const cause = "update to v0.161.0 failed: health: ";
    expect(wire.state.health?.lastError).toContain(`last update failed: ${cause}`);
    expect(wire.state.health?.healthy).toBe(true);
    expect(wire.status).toMatchObject({ agentHasVersion: "v0.160.0", status: PACKAGE_STATUS.installFailed });
    const [attempt, calls] = [wire.attempt, host.calls.length];
    for (let again = 0; again < 20; again++) await wire.send(offer("0.161.0"));
    expect([wire.attempt, host.calls.length]).toEqual([attempt, calls]);
    expect(wire.status?.errorMessage).toMatch(/^update to v0\.161\.0 failed: health: .*\d{4}-\d\d-\d\dT/);

    await start();
    expect(wire.attempt).toEqual(attempt);
    await wire.send(offer("0.161.0"));
    expect(host.calls).toHaveLength(calls);

    host.healthOf = () => 200;
    host.clock.advance(600_000);
    await wire.send(offer("0.161.0"));
    await wire.until(ended("succeeded", "0.161.0"));
    expect(wire.state.health?.lastError).toBe("");
  });

  it.each<[string, number, Parameters<ArchiveServer["overrides"]["set"]>[1], RegExp]>([
    ["is missing", 3, (_, response) => response.writeHead(404).end(), /^download: .*404/],
    ["is always interrupted", 25, (_, response) => void response.destroy(), /^download: .*UND_ERR_SOCKET/],
    ["has another checksum", 1, (_, response) => void response.end("other bytes"), /^verification: .*[0-9a-f]{12}/],
  ])(
    "whose archive %s is INSTALL_FAILED after %i requests, and is not retried early, even after a restart [U31][H11]",
    async (_, tries, answer, error) => {
      await start();
      server.overrides.set(pathOf(archiveOf("0.161.0")), answer);
      await wire.send(offer("0.161.0"));
      await wire.until(ended("failed", "0.161.0"));
      expect(wire.status).toMatchObject({
        status: PACKAGE_STATUS.installFailed,
        errorMessage: expect.stringMatching(error) as string,
      });
      server.overrides.clear();
      const waits = {
        status: PACKAGE_STATUS.installFailed,
        errorMessage: expect.stringMatching(/\d{4}-\d\d-\d\dT/),
      };
      await wire.send(offer("0.161.0"));
      expect(wire.status).toMatchObject(waits);
      await start();
      await wire.send(offer("0.161.0"));
      expect(wire.status).toMatchObject(waits);
      expect([server.requests.length, host.calls, host.leftovers]).toEqual([tries, [], []]);
      host.clock.advance(600_000);
      await wire.send(offer("0.161.0"));
      await wire.until(ended("succeeded", "0.161.0"));
    },
  );

  it("that the policy refuses is INSTALL_FAILED with the reason, and is rechecked each time [U46][U91]", async () => {
    await start({ policy: { allowDowngrade: false, minimumVersion: "0.162.0", allowedUrlPrefixes: [server.prefix] } });
    for (let again = 0; again < 2; again++) {
      await wire.send(offer("0.161.0"));
      await wire.until(ended("failed", "0.161.0"));
      expect(wire.status).toMatchObject({
        status: PACKAGE_STATUS.installFailed,
        errorMessage: expect.stringMatching(/^policy_refused: /) as string,
      });
    }
    expect(server.requests).toEqual([]);
  });

  it("of another set before the stop cancels the attempt and runs next [U28]", async () => {
    await start();
    let began!: () => void;
    const requested = new Promise<void>((resolve) => (began = resolve));
    server.overrides.set(pathOf(archiveOf("0.161.0")), (_, response) => {
      response.writeHead(200, { "content-length": 1_000_000 }).write("x");
      began();
    });
    await wire.send(offer("0.161.0"));
    await requested;
    await wire.send(offer("0.162.0"));
    await wire.until(ended("succeeded", "0.162.0"));
    const withdrawn = wire.told
      .flatMap(({ health }) => health?.componentHealthMap.get(BRAND.updateComponent) ?? [])
      .find(({ status }) => status === "failed");
    expect(withdrawn?.lastError).toMatch(/^withdrawn: /);
    expect(host.calls).toEqual(["stop 0.160.0", "start 0.162.0"]);
    server.overrides.clear();
    await wire.send(offer("0.161.0")); // a withdrawal causes no backoff, so this reaches the policy check
    await wire.until(() => wire.attempt?.version === "0.161.0" && wire.attempt.status === "failed");
    expect(wire.attempt?.error).toMatch(/^policy_refused: /);
  });

  it("is tracked by the watchdog step by step, only while it runs", async () => {
    const seen = new Set<string | undefined>();
    const atRest: (string | undefined)[] = [];
    await start(
      host.watched(() => void seen.add(updater?.activity?.step)),
      () => void atRest.push(updater?.activity?.step),
    );
    expect(updater?.activity).toBeUndefined();
    await wire.send(offer("0.161.0"));
    await wire.until(ended("succeeded", "0.161.0"));
    for (const step of ["downloading", "verifying", "installing", "restarting"]) expect([...seen]).toContain(step);
    expect(updater?.activity).toBeUndefined();
    expect(atRest).toEqual([undefined, undefined]); // after the start, and after the update
  });

  it("of another set after the stop waits for the attempt to finish", async () => {
    let sent: Promise<void> | undefined;
    await start(host.watched((effect) => void (effect === "stop" && (sent ??= wire.send(offer("0.162.0"))))));
    await wire.send(offer("0.161.0"));
    await wire.until(ended("succeeded", "0.162.0"));
    await sent;
    expect(host.calls).toEqual(["stop 0.160.0", "start 0.161.0", "stop 0.161.0", "start 0.162.0"]);
  });

  it("with only a fresh token gives the download in progress the new token, and starts nothing [H20]", async () => {
    await start();
    const archive = archiveOf("0.161.0");
    let cut!: () => void;
    const half = new Promise<void>((resolve) => (cut = resolve));
    server.overrides.set(pathOf(archive), (request, response) => {
      if (request.headers.authorization !== "Bearer t2") {
        if (request.headers.range !== undefined) {
          response.writeHead(403).end();
          return;
        }
        response.writeHead(200, { "content-length": archive.bytes.length, etag: '"1"' });
        response.write(archive.bytes.subarray(0, 100), () => {
          void wire.send(offer("0.161.0", { token: "t2" })).then(() => response.destroy());
          cut();
        });
        return;
      }
      response.writeHead(206, { "content-range": `bytes 100-${archive.bytes.length - 1}/${archive.bytes.length}` });
      response.end(archive.bytes.subarray(100));
    });
    await wire.send(offer("0.161.0"));
    await half;
    await wire.until(ended("succeeded", "0.161.0"));
    expect(server.requests.map(({ authorization }) => authorization)).toEqual(["Bearer t1", "Bearer t2"]);
  });

  it("secrets of the offer are in no log, report or state file [U42][H14]", async () => {
    await start();
    server.overrides.set(pathOf(archiveOf("0.161.0")), (_, response) => response.writeHead(403).end());
    await wire.send(offer("0.161.0", { token: "hunter2" }));
    await wire.until(ended("failed", "0.161.0"));
    const everything = JSON.stringify([
      host.log,
      wire.attempt,
      wire.state.health?.lastError,
      wire.status?.errorMessage,
    ]);
    expect(everything).not.toContain("hunter2");
    for (const name of ["attempt.json", "packages.json", "backoff.json"])
      expect(readFileSync(join(host.stateDir, name), "utf8")).not.toContain("hunter2");
  });
});

describe("a restart", () => {
  it("during an install turns the stale status into INSTALL_FAILED and closes the attempt as interrupted [U32][U48]", async () => {
    await start();
    server.overrides.set(pathOf(archiveOf("0.161.0")), (_, response) => {
      response.writeHead(200, { "content-length": 1_000_000 }).write("x");
    });
    await wire.send(offer("0.161.0"));
    await wire.until(() => wire.status?.status === PACKAGE_STATUS.downloading);
    await start();
    expect(wire.attempt).toMatchObject({
      version: "0.161.0",
      status: "failed",
      healthy: true,
      error: expect.stringContaining("interrupted") as string,
    });
    expect(wire.status).toMatchObject({
      status: PACKAGE_STATUS.installFailed,
      errorMessage: expect.stringContaining("interrupted") as string,
    });
    server.overrides.clear();
    await wire.send(offer("0.161.0")); // nothing was wrong with the content
    await wire.until(ended("succeeded", "0.161.0"));
  });

  it("after a kill also reports the interrupted step as failed [U32][U48][H23]", async () => {
    const deps = host.deps(server, authority);
    const offered = { name: "", offeredVersion: "v0.161.0", offeredHash: "", error: "" };
    for (const status of ["downloading", "installing", "installPending"] as const) {
      await host.state().storeAttempt(beginReport({ version: "0.161.0", from: "0.160.0" }, deps.clock.nowNanos()));
      await host.state().storePackages({
        installed: null,
        answer: { allPackagesHash: "", packages: [{ ...offered, status }] },
        lastFailure: "",
      });
      await start();
      const error = expect.stringContaining("interrupted") as string;
      expect(wire.attempt).toMatchObject({ version: "0.161.0", status: "failed", healthy: true, error });
      expect(wire.status).toMatchObject({ status: PACKAGE_STATUS.installFailed, errorMessage: error });
      expect(wire.state.health).toMatchObject({ healthy: true, status: "StatusOK", lastError: error });
    }
  });
});

describe("during a container's seed", () => {
  it("the updater is connected, and an offer waits until the seed is done", async () => {
    let offered: Promise<void> | undefined;
    await start({}, undefined, async () => {
      expect(wire.state.agentDescription).toBeDefined();
      offered = wire.send(offer("0.161.0"));
      await delay(50);
      expect(wire.status).toBeUndefined();
    });
    await offered;
    await wire.until(ended("succeeded", "0.161.0"));
  });

  it("an empty volume counts as having a collector, until the seed has failed", async () => {
    const installed = () =>
      wire.state.agentDescription?.nonIdentifyingAttributes.get(BRAND.attributes.collectorInstalled);
    host.empty();
    await start({}, undefined, async () => expect(installed()).toBe("true"));
    expect(installed()).toBe("false");
  });
});
