/** End to end with real programs: Git, API, worker, depots, updater, upstream's supervisor and a Go collector. */
import { execFile } from "node:child_process";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { stringify } from "yaml";
import { assetName } from "../../src/domain/artifact/asset.ts";
import { runningPlatform } from "../../src/demo/host/binary.ts";
import { binaryPath, currentVersion, startRealHost, type RealHost } from "../../src/demo/stage/real-host.ts";
import { editYaml } from "../../src/demo/stage/repository.ts";
import type { Stage } from "../../src/demo/stage/stage.ts";
import type { Agent, TourApi } from "../../src/demo/tour/api.ts";
import { createFacts } from "../../src/demo/tour/facts.ts";
import type { GitopsStatus } from "../../src/domain/api-schemas/gitops.ts";
import { openSigningAuthority } from "../../src/demo/signing/authority.ts";
import { publishRelease } from "../../src/demo/signing/release.ts";
import { myrctl } from "../support/myrctl.ts";
import { archiveOf, NEW, OLD, openPeers, realSoftware, skipPeers, type Peers } from "../support/processes/peers.ts";
import { openInteropStage } from "../support/worlds/interop-stage.ts";

const DISTRIBUTION = "otelcol-contrib";
const NAME = "real-1";
const { until } = createFacts(
  () => undefined,
  () => performance.now(),
);

describe.skipIf(skipPeers() !== undefined)("a commit", () => {
  let peers: Peers;
  let dataDir: string;
  let stage: Stage;
  let api: TourApi;
  let host: RealHost;
  let collectorHealth: number;

  beforeAll(async () => {
    peers = await openPeers();
    dataDir = await mkdtemp(join(tmpdir(), "myriarch-interop-"));
    ({ stage, api } = await openInteropStage(dataDir));
    for (const version of [OLD, NEW]) await publishCollector(version);
    const { path, ports } = stage.services.folder;
    const folder = join(path, NAME);
    await mkdir(folder);
    collectorHealth = await ports.take("collector");
    host = await startRealHost({
      name: NAME,
      folder,
      dataDir: path,
      serverUrl: stage.server.url,
      enrollmentTokenFile: stage.credentials.enrollmentTokenFile,
      trustedRootFile: join(path, "authority", "trusted_root.json"),
      ports: { supervisorHealth: await ports.take("supervisor"), collectorHealth },
      attributes: {},
      software: realSoftware(peers),
    });
    stage.hosts.push(host);
    await until("the updater is linked", async () => (await api.agents()).find(({ link }) => link.state === "linked"));
    await collector((it) => it.healthy && it.version === OLD);
  });
  afterAll(async () => {
    await stage?.stop();
    if (dataDir !== undefined) await rm(dataDir, { recursive: true, force: true });
  });

  /** Publishes a release on the mirror in upstream's layout, signed by the test authority. */
  async function publishCollector(version: string): Promise<void> {
    const { path } = stage.services.folder;
    const [os, arch] = runningPlatform().split("_") as [string, string];
    const content = await archiveOf(peers, version);
    const name = assetName({ distribution: DISTRIBUTION, version, os, arch });
    const authority = await openSigningAuthority(join(path, "authority"));
    await publishRelease(join(path, "mirror"), authority, [{ name, content }], { tag: `v${version}` });
  }

  const blueprint = (exporter: string, settings: object): string =>
    stringify({
      apiVersion: "myriarch.dev/v1alpha1",
      kind: "Blueprint",
      metadata: { name: "interop" },
      spec: {
        config: {
          extensions: { health_check: { endpoint: `127.0.0.1:${collectorHealth}` } },
          receivers: { nop: {} },
          exporters: { [exporter]: settings },
          service: {
            extensions: ["health_check"],
            pipelines: { traces: { receivers: ["nop"], exporters: [exporter] } },
          },
        },
      },
    });
  const push: Stage["repository"]["commit"] = async (...args) => {
    const commit = await stage.repository.commit(...args);
    await api.syncGit();
    return commit;
  };
  const exportTo = (work: string, exporter: string, settings: object = {}): Promise<void> =>
    writeFile(join(work, "blueprints", "interop.yaml"), blueprint(exporter, settings));
  const collector = (fits: (it: Agent) => boolean): Promise<Agent> =>
    until("the collector", async () => (await api.collectors()).find((it) => it.connected && fits(it)));
  const rolloutIs = (n: number, state: string): Promise<unknown> =>
    until(`rollout ${n} ${state}`, async () => (await api.rollout("demo", n)).state === state, {
      withinMs: 180_000,
      seen: async () => JSON.stringify([await api.rollout("demo", n), await api.targets("demo", n)]),
    });
  const effective = (): Promise<string> => readFile(join(host.folder, "supervisor", "effective.yaml"), "utf8");

  it("brings its version and configuration to the host, as the collector itself confirms", async () => {
    await push(`The fleet runs ${NEW}`, async (work) => {
      await exportTo(work, "debug");
      const fleet = join(work, "fleets", "demo.yaml");
      await editYaml(fleet, ["spec", "blueprint"], "interop");
      await editYaml(fleet, ["spec", "rolloutPolicy"], "at-once");
      await editYaml(fleet, ["spec", "version"], { distribution: DISTRIBUTION, target: NEW });
    });
    await rolloutIs(1, "succeeded");
    expect(await collector(({ version }) => version === NEW)).toMatchObject({ healthy: true });
    expect(await currentVersion(host)).toBe(NEW);
    const { stdout } = await promisify(execFile)(binaryPath(host), ["--version"]);
    expect(stdout.trim()).toBe(`${DISTRIBUTION} version ${NEW}`);
    expect(await effective()).toMatch(/debug/);
  });

  it("can start from myrctl import --agent: the collector accepts what was imported", async () => {
    const { uid } = await collector(({ remoteConfig }) => remoteConfig.drift !== null);
    const [repo, tokenFile, file] = [join(dataDir, "imported"), join(dataDir, "token"), join(dataDir, "imported.yaml")];
    await writeFile(tokenFile, stage.credentials.adminToken);
    const env = { MYRIARCH_SERVER: stage.server.url, MYRIARCH_TOKEN_FILE: tokenFile };
    const imported = await myrctl(["import", "--agent", uid, "--name", "real", "--into", repo], env);
    expect(imported).toMatchObject({ code: 0, err: "" });
    const { out } = await myrctl(["render", "--fleet", "real", repo]);
    expect(out).toMatch(/debug/);
    expect(out).not.toMatch(/opamp|service\.instance\.id/);
    await writeFile(file, out);
    await promisify(execFile)(binaryPath(host), ["validate", "--config", file]);
  });

  it("that uses a component missing from the build is incompatible and never sent", async () => {
    const before = await effective();
    await push("An exporter that this build does not have", (work) => exportTo(work, "kafka"));
    await rolloutIs(2, "failed");
    const [target] = await api.targets("demo", 2);
    expect(target).toMatchObject({ phase: "cancelled", attempts: [{ failureClass: "incompatible", offeredAt: null }] });
    expect(await effective()).toBe(before);
    await collector((it) => it.healthy && it.version === NEW);
  });

  it("whose configuration the collector refuses stops its rollout, and the host's previous configuration is restored", async () => {
    await push("A level of detail that does not exist", (work) => exportTo(work, "debug", { verbosity: "loud" }));
    await rolloutIs(3, "failed");
    expect((await api.rollout("demo", 3)).holds).toHaveProperty("threshold");
    const [target] = await api.targets("demo", 3);
    expect(target?.attempts).toMatchObject([{ failureClass: "configuration" }]);
    expect(target?.phase).toBe("rolled_back");
    await collector((it) => it.healthy && it.version === NEW);
    expect(await effective()).toMatch(/debug/);
    expect(await effective()).not.toMatch(/loud/);
  });

  it.each([
    ["is cut in the middle", "spec: {config: {receivers: {nop: "],
    ["has a key twice", "spec:\n  config:\n    receivers: {nop: {}}\n    receivers: {otlp: {}}\n"],
    ["holds two documents", "receivers: {nop: {}}\n---\nreceivers: {otlp: {}}\n"],
  ])("whose blueprint %s never leaves the server", async (_, text) => {
    const { uid } = await collector(() => true);
    const state = async () => [(await api.agent(uid)).remoteConfig.hash, await effective()];
    const before = await state();
    const status = () => api.get<GitopsStatus>("/api/v1/gitops/status");
    const commit = await push("A blueprint that is no YAML", (work) =>
      writeFile(
        join(work, "blueprints", "interop.yaml"),
        `apiVersion: myriarch.dev/v1alpha1\nkind: Blueprint\nmetadata: {name: interop}\n${text}`,
      ),
    );
    await until("the refusal", async () => {
      const { state: now, issuesCommit, issues } = await status();
      return (
        now === "error" && issuesCommit === commit && issues.some(({ file }) => file === "blueprints/interop.yaml")
      );
    });
    expect(await state()).toEqual(before);
    const good = await stage.repository.revert(1);
    await api.syncGit();
    await until("the way back", async () => (await status()).appliedCommit === good);
    expect(await state()).toEqual(before);
  });
});
