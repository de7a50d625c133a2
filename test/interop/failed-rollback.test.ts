/** A rollback with two real hosts, on one of which another process has taken the port that the old configuration needs. */
import { once } from "node:events";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { stringify } from "yaml";
import { startRealHost } from "../../src/demo/stage/real-host.ts";
import { editYaml } from "../../src/demo/stage/repository.ts";
import type { Stage } from "../../src/demo/stage/stage.ts";
import type { TourApi } from "../../src/demo/tour/api.ts";
import { openPeers, realSoftware, skipPeers, type Peers } from "../support/processes/peers.ts";
import { openInteropStage, pollApi } from "../support/worlds/interop-stage.ts";

/** The canary is updated first, so it is rolled back last. */
const HOSTS = ["canary", "blocked"] as const;
type Name = (typeof HOSTS)[number];
type Release = "old" | "bad";
const WAIT_MS = 240_000;

describe.skipIf(skipPeers() !== undefined)("a rollback with real collectors", () => {
  let dataDir: string;
  let stage: Stage;
  let api: TourApi;
  const ports = new Map<string, number>();
  const intruder = createServer((socket) => socket.destroy());

  beforeAll(async () => {
    const peers = await openPeers();
    dataDir = await mkdtemp(join(tmpdir(), "myriarch-failed-rollback-"));
    ({ stage, api } = await openInteropStage(dataDir));
    await Promise.all(HOSTS.map((name) => startHost(name, peers)));
    await pollApi("two collectors", async () => (await api.collectors()).length === HOSTS.length, WAIT_MS);
    await commit("old");
    await pollApi("both first configurations", haveFirstConfigs, WAIT_MS);
    await commit("bad");
    await rolloutIs("succeeded");
  }, 1_800_000);
  afterAll(async () => {
    if (intruder.listening) intruder.close();
    await stage?.stop();
    if (dataDir !== undefined) await rm(dataDir, { recursive: true, force: true });
  });

  async function startHost(name: Name, peers: Peers): Promise<void> {
    const { path } = stage.services.folder;
    const take = (what: string): Promise<number> => stage.services.folder.ports.take(`${name}-${what}`);
    const [folder, old, bad] = [join(path, name), await take("old"), await take("bad")];
    ports.set(`${name} old`, old).set(`${name} bad`, bad);
    await mkdir(folder);
    const host = await startRealHost({
      name,
      folder,
      dataDir: path,
      serverUrl: stage.server.url,
      enrollmentTokenFile: stage.credentials.enrollmentTokenFile,
      trustedRootFile: join(path, "authority", "trusted_root.json"),
      ports: { supervisorHealth: await take("supervisor"), collectorHealth: await take("health") },
      attributes: { "port.old": String(old), "port.bad": String(bad) },
      software: realSoftware(peers),
    });
    stage.hosts.push(host);
  }

  async function commit(release: Release): Promise<void> {
    const endpoint = `127.0.0.1:{{ agent.attributes["port.${release}"] | default: 4318 }}`;
    await stage.repository.commit(`Listen on the ${release} port`, async (work) => {
      const write = (file: string, kind: string, spec: object): Promise<void> =>
        writeFile(
          join(work, file),
          stringify({ apiVersion: "myriarch.dev/v1alpha1", kind, metadata: { name: "ports" }, spec }),
        );
      await write("blueprints/ports.yaml", "Blueprint", {
        config: {
          receivers: { otlp: { protocols: { http: { endpoint } } } },
          exporters: { debug: {} },
          service: { pipelines: { logs: { receivers: ["otlp"], exporters: ["debug"] } } },
        },
      });
      await write("policies/ports.yaml", "RolloutPolicy", {
        waves: [{ name: "canary", selector: { matchLabels: { "host.name": "canary" } } }],
        maxConcurrent: 1,
        healthWait: "2s",
        dataFlow: false,
      });
      const spec = { selector: {}, blueprint: "ports", rolloutPolicy: "ports" };
      await editYaml(join(work, "fleets", "demo.yaml"), ["spec"], spec);
    });
    await api.syncGit();
  }

  const accepts = (name: Name, release: Release): Promise<boolean> =>
    fetch(`http://127.0.0.1:${ports.get(`${name} ${release}`) ?? 0}/v1/logs`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: "{}",
    }).then(
      ({ ok }) => ok,
      () => false,
    );

  async function haveFirstConfigs(): Promise<boolean> {
    const targets = await api.targets("demo", 0).catch(() => []);
    return targets.filter(({ phase }) => phase === "succeeded").length === HOSTS.length;
  }

  const rolloutIs = (state: string): Promise<unknown> =>
    pollApi(state, async () => (await api.rollout("demo", 1).catch(() => undefined))?.state === state, WAIT_MS);

  it("continues past a host whose old configuration does not start, keeps its collector up, and can be retried", async () => {
    await once(intruder.listen(ports.get("blocked old"), "127.0.0.1"), "listening");
    await api.control("demo", 1, "rollback", { reason: "drops logs" });
    await rolloutIs("failed");
    expect(await api.rollout("demo", 1)).toMatchObject({ substate: "rollback_incomplete", notRolledBack: 1 });
    const blocked = (await api.targets("demo", 1)).find(({ hostName }) => hostName === "blocked");
    expect(blocked?.attempts.at(-1)).toMatchObject({ direction: "back", phase: "failed" });
    expect([await accepts("blocked", "bad"), await accepts("canary", "old")]).toEqual([true, true]);

    await once(intruder.close(), "close");
    await api.control("demo", 1, "retry", {});
    await rolloutIs("rolled_back");
    expect(await api.rollout("demo", 1)).toMatchObject({ notRolledBack: 0 });
    expect([await accepts("blocked", "old"), await accepts("canary", "old")]).toEqual([true, true]);
  }, 600_000);
});
