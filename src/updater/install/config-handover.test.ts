import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { parse } from "yaml";
import { Mortal } from "../../../test/support/fakes/mortal-ports.ts";
import {
  BINARY,
  makeArchive,
  offerOf,
  openTestAuthority,
  removeAuthority,
  script,
  serveArchives,
  TestHost,
  type Archive,
  type ArchiveServer,
} from "../../../test/support/worlds/updater-host.ts";
import { decodeRemoteConfig, encodeRemoteConfig } from "../../protocol/remote-config.ts";
import type { SigningAuthority } from "../../demo/signing/authority.ts";
import { composeConfig, readLaunch } from "./collector-launch.ts";
import { configSha256 } from "./config-handover.ts";
import { recover } from "../recovery/recover.ts";
import { beginTracking, runAttempt } from "./run-attempt.ts";
import { SystemShutdown } from "../host/shutdown.ts";
import { sweepState } from "../disk/state-file.ts";

const [OLD, NEW] = ["0.160.0", "0.161.0"];
const UID = "0192f3a0-0000-7000-8000-000000000001";
const encoded = (body: string, hash: string) =>
  encodeRemoteConfig({
    config: new Map([["", { body: Buffer.from(body), contentType: "text/yaml" }]]),
    configHash: Buffer.from(hash),
  });
const configFor = (version: string) => encoded(`for: v${version}\n`, version);
const pairOf = (version: string) => ({ binary: version, config: version, reported: version, uid: UID });

let authority: SigningAuthority;
let archive: Archive;
let server: ArchiveServer;
beforeAll(async () => {
  authority = await openTestAuthority();
  const content = script(NEW, `[ "$1" = validate ] && exec grep -q v${NEW} "$3"`);
  archive = await makeArchive(authority, NEW, [{ name: BINARY, content, mode: 0o755 }]);
  server = await serveArchives([archive]);
});
afterAll(async () => {
  removeAuthority(authority);
  await server.close();
});

/** A host on which each version is healthy only with its own configuration. */
class PairedHost extends TestHost {
  readonly savedFile = join(this.storageDir, "last_recv_remote_config.dat");
  readonly stateFile = join(this.storageDir, "persistent_state.yaml");
  newIsBroken = false;
  shuttingDown = false;

  constructor() {
    super();
    writeFileSync(this.savedFile, configFor(OLD));
    writeFileSync(join(this.storageDir, "effective.yaml"), `for: v${OLD}\n`);
    const status = `{status: 1, last_remote_config_hash: ${Buffer.from(OLD).toString("hex")}, error_message: ""}`;
    writeFileSync(this.stateFile, `instance_id: ${UID}\nlast_remote_config_status: ${status}\n`);
    this.healthOf = (version) => (version === this.pair.config && !(version === NEW && this.newIsBroken) ? 200 : 503);
  }

  get pair() {
    const state = parse(readFileSync(this.stateFile, "utf8"), { schema: "failsafe" }) as {
      instance_id: string;
      last_remote_config_status: { last_remote_config_hash: string };
    };
    const saved = existsSync(this.savedFile) ? decodeRemoteConfig(readFileSync(this.savedFile)).configHash : [];
    return {
      binary: this.active,
      config: Buffer.from(saved).toString(),
      reported: Buffer.from(state.last_remote_config_status.last_remote_config_hash, "hex").toString(),
      uid: state.instance_id,
    };
  }

  ports(mortal = new Mortal(Infinity)) {
    const host = this.deps(server, authority, { files: mortal.files(), service: mortal.service(this.service()) });
    host.preflight.validate = async () => ({
      ...(await host.service.account()),
      environment: { PATH: "/usr/bin:/bin" },
    });
    host.preflight.effectiveConfig = join(this.storageDir, "effective.yaml");
    host.health.deps.isShuttingDown = async () => this.shuttingDown;
    return host;
  }

  async update(config: Uint8Array | undefined, mortal = new Mortal(Infinity)) {
    const host = this.ports(mortal);
    const offer = offerOf(archive, server, { config });
    const store = this.state(host.files).storeAttempt;
    const tracker = await beginTracking(offer, host, { clock: host.clock, log: host.log, store, changed: () => {} });
    return await runAttempt(offer, tracker, host);
  }

  async restart() {
    await sweepState(this.stateFolder());
    return await recover({ host: this.ports(), state: this.state(), backoff: await this.backoff() });
  }
}

function pairedHost(): PairedHost {
  const host = new PairedHost();
  onTestFinished(() => host.remove());
  return host;
}

describe("a version that is offered with its configuration", () => {
  it("is validated with that configuration, and both are installed", async () => {
    const host = pairedHost();
    expect(await host.update(undefined)).toMatchObject({
      status: "failed",
      error: expect.stringMatching(/^preflight/) as string,
    });
    expect(await host.update(configFor(NEW))).toMatchObject({ status: "succeeded" });
    expect([host.pair, host.leftovers]).toEqual([pairOf(NEW), []]);
  });

  it.each([
    ["that the binary refuses", configFor(OLD)],
    ["that is not YAML", encoded("a: [", "x")],
    ["that does not decode", Buffer.from([0x0a, 0xff])],
    ["without files", encodeRemoteConfig({ config: new Map(), configHash: Buffer.from("x") })],
  ])("changes nothing with a configuration %s", async (_, config) => {
    const host = pairedHost();
    expect((await host.update(config)).error).toMatch(/^preflight: /);
    expect([host.pair, host.calls, host.leftovers]).toEqual([pairOf(OLD), [], []]);
  });

  it("rolls back to no saved configuration if there was none", async () => {
    const host = pairedHost();
    rmSync(host.savedFile);
    host.healthOf = (version) => (version === OLD ? 200 : 503);
    expect(await host.update(configFor(NEW))).toMatchObject({ status: "rolled_back" });
    expect(existsSync(host.savedFile)).toBe(false);
  });

  it.each([
    ["succeeds", false, "kept"],
    ["is rolled back", true, "kept"],
    ["is rolled back", true, "damaged"],
  ])(
    "leaves a matching binary and configuration after a kill anywhere, if it %s (broken: %s) with the journal %s",
    { timeout: 180_000 },
    async (_, broken, journal) => {
      const whole = new Mortal(Infinity);
      await pairedHost().update(configFor(NEW), whole);
      const ends = new Set<string>();
      // Neither the binary nor the configuration changes before the journal is written.
      for (let at = whole.names.findIndex((name) => name.endsWith("journal.json")), died = true; died; at++) {
        const host = pairedHost();
        host.newIsBroken = broken;
        const mortal = new Mortal(at);
        await host
          .update(configFor(NEW), mortal)
          .catch((error: unknown) => expect(mortal.dead, String(error)).toBe(true));
        died = mortal.dead;
        if (journal === "damaged" && host.journalExists) writeFileSync(join(host.stateDir, "journal.json"), "{");
        await host.restart();
        const where = mortal.names.at(-1);
        expect([host.pair, host.runs, host.leftovers], where).toEqual([pairOf(host.active), host.active, []]);
        ends.add(host.active);
      }
      expect([...ends]).toEqual(broken ? [OLD] : [OLD, NEW]);
    },
  );

  it("may be tried again at once with another configuration, but not with the same", async () => {
    const host = pairedHost();
    await (await host.backoff()).remember("archive", "preflight: x", configSha256(configFor(OLD)));
    const backoff = await host.backoff();
    const blocked = [OLD, NEW].map((version) => backoff.of("archive", configSha256(configFor(version))) !== undefined);
    expect(blocked).toEqual([true, false]);
  });
});

describe("a shutdown of the system during the health check", () => {
  it("leaves the journal without waiting or rolling back, and the next boot finishes the update", async () => {
    const host = pairedHost();
    const { healthOf, clock } = host;
    const began = clock.monotonicMs();
    host.healthOf = () => {
      [host.shuttingDown, host.runs] = [true, undefined];
      return 200;
    };
    await expect(host.update(configFor(NEW))).rejects.toThrow(SystemShutdown);
    expect([host.pair, host.journalExists, clock.monotonicMs() - began]).toEqual([pairOf(NEW), true, 5_000]);
    await expect(Object.assign(host, { startFails: 1 }).restart()).rejects.toThrow(SystemShutdown);
    [host.shuttingDown, host.healthOf] = [false, healthOf];
    expect(await host.restart()).toEqual({ repair: "finish", ok: true, version: NEW });
    expect([host.pair, host.leftovers]).toEqual([pairOf(NEW), []]);
  });
});

it("the configuration to validate is the host's own files under the offered one, with the supervisor's settings", async () => {
  const host = pairedHost();
  writeFileSync(
    join(host.root, "base.yaml"),
    "extensions: {health_check: {}}\nservice: {extensions: [health_check]}\n",
  );
  const agent = "{config_files: [base.yaml, absent.yaml, $OWN_TELEMETRY_CONFIG], args: [--x], env: {A: '${env:B}'}}";
  writeFileSync(join(host.root, "supervisor.yaml"), `agent: ${agent}\n`);
  const deps = { clock: host.clock, log: host.stateFolder().log };
  const unit = { environment: { B: "b" }, workingDirectory: host.root, command: ["s", "--config", "supervisor.yaml"] };
  const launch = await readLaunch({ ...(await host.service().account()), ...unit }, deps);
  expect(launch).toMatchObject({ args: ["--x"], environment: { A: "b", B: "b" } });
  const remote = decodeRemoteConfig(encoded('day: "2026-01-01"\nservice: {extensions: [pprof]}\n', "x"));
  expect(parse(await composeConfig(launch, remote, deps), { version: "1.1" })).toEqual({
    day: "2026-01-01",
    extensions: { health_check: {} },
    service: { extensions: ["health_check", "pprof"] },
  });
});
