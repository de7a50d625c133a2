/**
 * 10,000 watched collectors in 50 groups on real OpAMP connections: the time to load their report, and a rollout to other
 * hosts with and without them. `BENCH_HOSTS` sets the number of watched collectors.
 */
import { randomBytes } from "node:crypto";
import { readFile } from "node:fs/promises";
import { loadavg } from "node:os";
import { setTimeout as pause } from "node:timers/promises";
import { stringify } from "yaml";
import { startHosts } from "../src/demo/stage/stage.ts";
import type { WatchedReport } from "../src/domain/api-schemas/watched.ts";
import { createAgentClient, type AgentClient, type AgentState } from "../src/protocol/agent-client.ts";
import { uuidV7 } from "../src/protocol/uid.ts";
import { atMost, atMostTimes, type Figure } from "./report.ts";
import { configureFleet, rollOut, SIMULATOR_ARGS, sizesOr, until, withInstallation } from "./rollout/scenario.ts";
import type { Bench } from "./rollout/scenario.ts";

const [WATCHED = 0] = sizesOr([10_000]);
const [GROUPS, MANAGED] = [50, 1_000];
/** Below the server's limit (`agents.acceptRate`, 200). */
const CONNECTS_PER_SECOND = 150;
/** The capabilities that the collector's `opamp` extension reports. */
const CAPABILITIES = 0x6805n;
const LOADS = 10;
const SILENT = { info: () => undefined, warn: () => undefined, error: () => undefined };

const print = (figure: Figure): void => console.log(JSON.stringify(figure));

/** About 8 KiB, like the dump of a collector with a dozen components. Each host has its own address in it. */
function configOf(group: number, ip: string): string {
  const exporter = (n: number): [string, object] => [
    `otlphttp/${n}`,
    {
      endpoint: `https://backend-${(n * group) % 7}.example.com`,
      headers: [{ name: "authorization", value: "[REDACTED]" }],
      retry_on_failure: { enabled: true, initial_interval: "5s", max_elapsed_time: "5m0s", multiplier: 1.5 },
      sending_queue: { batch: null, block_on_overflow: false, num_consumers: 10, queue_size: 1_000, storage: null },
      ...Object.fromEntries(Array.from({ length: 20 }, (_, i) => [`setting_${i}`, i])),
    },
  ];
  const exporters = Object.fromEntries(Array.from({ length: 10 }, (_, n) => exporter(n)));
  const pipeline = { receivers: ["otlp"], processors: ["batch"], exporters: Object.keys(exporters) };
  return stringify(
    {
      exporters,
      processors: { batch: { send_batch_size: 1_000 + group } },
      receivers: { otlp: { protocols: { grpc: { endpoint: `${ip}:4317` } } } },
      service: { pipelines: { logs: pipeline, traces: pipeline } },
    },
    { aliasDuplicateObjects: false },
  );
}
const TEMPLATES = Array.from({ length: GROUPS }, (_, group) => configOf(group, "ADDRESS"));

function stateOf(n: number): AgentState {
  const body = Buffer.from(TEMPLATES[n % GROUPS]?.replace("ADDRESS", `10.1.${n >> 8}.${n & 255}`) ?? "");
  const identity = { "service.name": "otelcol-contrib", "service.version": `0.${120 + (n % 5) * 10}.0` };
  const host = { "host.name": `watched-${n}`, "os.type": "linux", "host.arch": "amd64" };
  const times = { startTimeUnixNano: 1n, statusTimeUnixNano: 1n };
  return {
    agentDescription: {
      identifyingAttributes: new Map(Object.entries(identity)),
      nonIdentifyingAttributes: new Map(Object.entries(host)),
    },
    health: { healthy: true, status: "StatusOK", lastError: "", componentHealthMap: new Map(), ...times },
    effectiveConfig: { configMap: new Map([["", { body, contentType: "text/yaml" }]]) },
  };
}

async function connectWatched({ stage, db }: Bench, clients: AgentClient[]): Promise<void> {
  const token = (await readFile(stage.credentials.enrollmentTokenFile, "utf8")).trim();
  for (let n = 0; n < WATCHED; n++) {
    const state = stateOf(n);
    const client = createAgentClient({
      endpoint: `${stage.server.url.replace(/^http/, "ws")}/v1/opamp`,
      headers: { Authorization: `Bearer ${token}` },
      instanceUid: uuidV7(Date.now(), randomBytes(10)),
      capabilities: CAPABILITIES,
      state: () => state,
      onMessage: () => undefined,
      log: SILENT,
      chance: Math.random,
    });
    client.start();
    clients.push(client);
    if (n % 15 === 14) await pause((15 / CONNECTS_PER_SECOND) * 1_000);
  }
  const count = "select from agents where watched and connected and watched_config is not null";
  await until("connected", async () => (await db.query(count)).rowCount === WATCHED);
}

async function loadReport({ stage }: Bench): Promise<number> {
  const startedAt = performance.now();
  const headers = { authorization: `Bearer ${stage.credentials.adminToken}` };
  const response = await fetch(`${stage.server.url}/api/v1/watched/report`, { headers });
  const { groups, hosts } = (await response.json()) as WatchedReport;
  if (groups.length !== GROUPS || hosts.connected !== WATCHED)
    throw new Error(`the report has ${hosts.connected} hosts in ${groups.length} groups`);
  return performance.now() - startedAt;
}

async function measure(bench: Bench, isWatching: boolean): Promise<number> {
  const clients: AgentClient[] = [];
  try {
    await startHosts(bench.stage, { realHosts: [], simArgs: SIMULATOR_ARGS });
    await configureFleet(bench);
    if (isWatching) {
      const startedAt = performance.now();
      await connectWatched(bench, clients);
      console.log(
        `${WATCHED} watched hosts were listed after ${((performance.now() - startedAt) / 1_000).toFixed(0)} s.`,
      );
      const times: number[] = [];
      for (let i = 0; i < LOADS; i++) times.push(await loadReport(bench));
      print(atMost(`report on ${WATCHED} watched hosts, slowest of ${LOADS} loads`, Math.max(...times), 1_000, "ms"));
    }
    return (await rollOut(bench)).wallMs / 1_000;
  } finally {
    await Promise.all(clients.map((client) => client.stop()));
  }
}

const alone = await withInstallation(MANAGED, (bench) => measure(bench, false));
const beside = await withInstallation(MANAGED, (bench) => measure(bench, true));
print(atMostTimes(`rollout to ${MANAGED} other hosts, with vs. without them`, beside, alone, 1.1, "s"));
console.log(`Load average: ${(loadavg()[0] ?? 0).toFixed(1)}.`);
