/**
 * Three configurations that upstream's supervisor applies and calls healthy, although the collector delivers nothing. Two
 * real hosts are under steady OTLP load. `FLOW_WINDOW=30s` runs it with the default window and prints the times.
 */
import { once } from "node:events";
import { copyFile, mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { stringify } from "yaml";
import type { z } from "zod";
import { startRealHost } from "../../src/demo/stage/real-host.ts";
import { editYaml } from "../../src/demo/stage/repository.ts";
import type { Stage } from "../../src/demo/stage/stage.ts";
import type { TourApi } from "../../src/demo/tour/api.ts";
import { enrollmentSnippet } from "../../src/domain/agents/enrollment-snippet.ts";
import type { agentFlow } from "../../src/domain/rest/flow.ts";
import { eventually } from "../support/eventually.ts";
import { buildCollector, buildSupervisor } from "../support/processes/go-peers.ts";
import { metricsArgs, skipPeers } from "../support/processes/peers.ts";
import { openInteropStage } from "../support/worlds/interop-stage.ts";

const VERSION = "0.164.1";
const [CANARY, CONTROL] = ["canary", "control"];
const WINDOW = process.env["FLOW_WINDOW"];
/** The filter processor would do as well, but its expression language takes long to compile. */
const SAMPLER = "probabilistic_sampler";
const WAIT_MS = 240_000;
const RECORDS = JSON.stringify({
  resourceLogs: [
    { scopeLogs: [{ logRecords: Array.from({ length: 20 }, () => ({ body: { stringValue: "a line" } })) }] },
  ],
});

type Change = { port?: number; token?: string; processors?: string[] };

describe.skipIf(skipPeers() !== undefined)("the data flow gate with real collectors", () => {
  let dataDir: string;
  let stage: Stage;
  let api: TourApi;
  let backend: Server;
  let closedPort: number;
  const load: NodeJS.Timeout[] = [];
  /** Requests that the backend accepted, by host. */
  const delivered = new Map<string, number>();

  beforeAll(async () => {
    dataDir = await mkdtemp(join(tmpdir(), "myriarch-flow-gate-"));
    backend = createServer((request, response) => {
      const host = String(request.headers["x-host"]);
      const isAllowed = request.headers["x-tenant"] === "known";
      if (isAllowed) delivered.set(host, (delivered.get(host) ?? 0) + 1);
      request.resume().on("end", () => response.writeHead(isAllowed ? 200 : 401).end());
    });
    await once(backend.listen(0, "127.0.0.1"), "listening");
    const software = {
      supervisor: await buildSupervisor("current"),
      collector: await buildCollector({ version: VERSION, generation: "current" }),
    };
    ({ stage, api } = await openInteropStage(dataDir));
    closedPort = await stage.services.folder.ports.take("closed");
    await Promise.all([CANARY, CONTROL].map((name) => startHost(name, software)));
    await eventually(
      "two linked updaters",
      async () => (await api.agents()).filter(({ link }) => link.state === "linked").length >= 2,
      WAIT_MS,
    );
    await commit({});
    await api.syncGit();
    await areDelivering();
  }, 1_800_000);
  afterAll(async () => {
    for (const timer of load) clearInterval(timer);
    await stage?.stop();
    backend?.closeAllConnections();
    backend?.close();
    if (dataDir !== undefined) await rm(dataDir, { recursive: true, force: true });
  });

  async function startHost(
    name: string,
    { supervisor, collector }: Record<"supervisor" | "collector", string>,
  ): Promise<void> {
    const { path, ports } = stage.services.folder;
    const take = (what: string): Promise<number> => ports.take(`${name}-${what}`);
    const [folder, otlpPort] = [join(path, name), await take("otlp")];
    await mkdir(folder);
    const snippet = enrollmentSnippet({ publicUrl: stage.server.url, transport: "websocket" });
    // The current supervisor refuses this setting, which `myriarch-updater setup` removes for it.
    const files = snippet.files.map((it) => ({
      ...it,
      content: it.content.replace(/^ *reports_remote_config: true\n/m, ""),
    }));
    const writeCollector = async (file: string): Promise<void> => {
      await mkdir(dirname(file), { recursive: true });
      await copyFile(collector, file);
    };
    const host = await startRealHost({
      name,
      folder,
      dataDir: path,
      serverUrl: stage.server.url,
      enrollmentTokenFile: stage.credentials.enrollmentTokenFile,
      trustedRootFile: join(path, "authority", "trusted_root.json"),
      ports: { supervisorHealth: await take("supervisor"), collectorHealth: await take("health") },
      attributes: { "otlp.port": String(otlpPort) },
      snippet: { ...snippet, files },
      software: {
        supervisor: [supervisor],
        collectorArgs: metricsArgs(await take("metrics")),
        version: VERSION,
        writeCollector,
      },
    });
    stage.hosts.push(host);
    load.push(setInterval(() => void send(otlpPort), 250));
  }

  /** A collector that restarts refuses the connection. */
  const send = (port: number): Promise<unknown> =>
    fetch(`http://127.0.0.1:${port}/v1/logs`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: RECORDS,
    })
      .then((response) => response.arrayBuffer())
      .catch(() => undefined);

  function configOf({
    port = (backend.address() as AddressInfo).port,
    token = "known",
    processors = ["batch"],
  }: Change) {
    return {
      receivers: {
        otlp: { protocols: { http: { endpoint: '127.0.0.1:{{ agent.attributes["otlp.port"] | default: 4318 }}' } } },
      },
      processors: { batch: {}, ...(processors.includes(SAMPLER) && { [SAMPLER]: { sampling_percentage: 0 } }) },
      exporters: {
        otlp_http: {
          endpoint: `http://127.0.0.1:${port}`,
          headers: { "x-tenant": token, "x-host": "{{ agent.hostName }}" },
        },
      },
      service: { pipelines: { logs: { receivers: ["otlp"], processors, exporters: ["otlp_http"] } } },
    };
  }

  const commit = (change: Change): Promise<string> =>
    stage.repository.commit("Change the pipeline", async (work) => {
      const write = (file: string, kind: string, spec: object): Promise<void> =>
        writeFile(
          join(work, file),
          stringify({ apiVersion: "myriarch.dev/v1alpha1", kind, metadata: { name: "flow" }, spec }),
        );
      await write("blueprints/flow.yaml", "Blueprint", { config: configOf(change) });
      await write("policies/flow.yaml", "RolloutPolicy", {
        waves: [{ name: "canary", selector: { matchLabels: { "host.name": CANARY } } }],
        healthWait: "2s",
        dataFlow: { window: WINDOW ?? "6s" },
      });
      await editYaml(join(work, "fleets", "demo.yaml"), ["spec"], {
        selector: {},
        blueprint: "flow",
        rolloutPolicy: "flow",
      });
    });

  /** The backend gets new data from both hosts, and the server has heard that too. */
  async function areDelivering(): Promise<void> {
    const before = new Map(delivered);
    const isNew = (host: string): boolean => (delivered.get(host) ?? 0) > (before.get(host) ?? 0);
    await eventually("the backend gets data", () => isNew(CANARY) && isNew(CONTROL), WAIT_MS);
    for (const { uid } of await api.collectors())
      await eventually(
        "the server sees data flow",
        async () => {
          const { current } = await api.get<z.output<typeof agentFlow>>(`/api/v1/agents/${uid}/flow`);
          return current?.rates.signals.some(({ sent }) => sent * current.windowSeconds >= 100);
        },
        WAIT_MS,
      );
  }

  it.each<[string, () => Change, RegExp]>([
    ["a closed port", () => ({ port: closedPort }), /otlp_http .* to 0\/s; queue at/],
    ["a backend that answers 401", () => ({ token: "unknown" }), /otlp_http .* to 0\/s; \d+\/s fail/],
    ["a sampler that drops everything", () => ({ processors: [SAMPLER, "batch"] }), /otlp_http .* to 0\/s; .*100%/],
  ])(
    "stops %s at the canary and reverts it, and data flows again",
    async (name, change, finding) => {
      const sha = await commit(change());
      await api.syncGit();
      const { n } = await eventually(
        "the rollout stops",
        async () =>
          (await api.rollouts()).find((it) => it.n > 0 && it.commit === sha && it.holds.threshold !== undefined),
        WAIT_MS,
        { explain: async () => JSON.stringify([await api.get("/api/v1/gitops/status"), await api.rollouts()]) },
      );
      const targets = await api.targets("demo", n);
      expect(Object.fromEntries(targets.map(({ hostName, phase }) => [hostName, phase]))).toEqual({
        [CANARY]: "rolled_back",
        [CONTROL]: "pending",
      });
      const attempt = targets.find(({ hostName }) => hostName === CANARY)?.attempts.at(-1);
      expect(attempt).toMatchObject({ failureClass: "data_flow", error: expect.stringMatching(finding) });
      const { updated, others } = (await api.rollout("demo", n)).waves[0]?.dataFlow ?? {};
      expect(updated?.before.logs.sent).toBeGreaterThan(0);
      expect(others?.after.logs.sent).toBeGreaterThan(0);
      await areDelivering();
      const seconds = (Date.parse(attempt?.finishedAt ?? "") - Date.parse(attempt?.offeredAt ?? "")) / 1000;
      if (WINDOW !== undefined) console.log(`${name}: reverted ${seconds} s after the offer; ${attempt?.error ?? ""}`);
    },
    3 * WAIT_MS,
  );
});
