/** Fleet `gateway` in the middle of a configuration rollout, with flow reports, a version history and a promotion chain. */
import { createHash } from "node:crypto";
import type { FlowSummary } from "../../../src/domain/data-flow/summary.ts";
import type { Pool } from "../../../src/store/database.ts";
import { storeFlowReports } from "../../../src/store/data-flow/flow-reports.ts";
import { SECRET } from "./fleet-rows.ts";

export const COMMITS = { old: "a".repeat(40), next: "b".repeat(40), head: "c".repeat(40) };
export const gatewayHost = (k: number): string => `0190c000-0000-7000-8000-00000000000${k}`;

/** Each host has its own configuration, as with a blueprint that uses the host name. */
const configOf = (k: number, backend: string): string => `connectors:
  spanmetrics: {}
exporters:
  otlphttp:
    endpoint: https://${backend}.example.com/gw-${k}
    headers:
      x-team: ${SECRET}
processors:
  batch: {}
  memory_limiter:
    limit_mib: 400
receivers:
  otlp:
    protocols:
      grpc: null
service:
  pipelines:
    logs:
      receivers: [otlp]
      processors: [memory_limiter, batch]
      exporters: [otlphttp]
    logs/audit:
      receivers: [otlp]
      processors: [memory_limiter]
      exporters: [otlphttp]
    metrics:
      receivers: [spanmetrics]
      exporters: [otlphttp]
    traces:
      receivers: [otlp]
      exporters: [spanmetrics]
`;

const FLOW: FlowSummary = {
  run: "r",
  uptimeMs: 600_000,
  windowMs: 60_000,
  receivers: [
    { id: "otlp", signal: "logs", accepted: 6_000, refused: 0 },
    { id: "otlp", signal: "traces", accepted: 600, refused: 0 },
  ],
  processors: [{ id: "memory_limiter", signal: "logs", incoming: 12_000, outgoing: 12_000 }],
  exporters: [{ id: "otlphttp", signal: "logs", sent: 11_880, failed: 120, queueSize: 0, queueCapacity: 1_000 }],
  memoryBytes: null,
  restarts: 0,
};

const fleetOf = (name: string, leader?: string) => ({
  kind: "Fleet",
  name,
  metadata: { name },
  spec: {
    selector: {},
    priority: 0,
    blueprint: "base",
    parameters: {},
    update: { params: {} },
    version: { distribution: "otelcol-contrib", target: "0.162.0", allowDowngrade: false },
    ...(leader !== undefined && { follows: { fleet: leader, soak: "1h", maxUnhealthy: 0 } }),
  },
  source: { file: `fleets/${name}.yaml`, line: 1 },
});

/**
 * Call it after `insertSnapshot` and `insertRollout`. Host 1 runs the desired configuration, hosts 2 to 4 the last known
 * good one, and host 5 none. Hosts 1 to 3 report their flow.
 */
export async function insertGateway(pool: Pool): Promise<void> {
  const fleets = [fleetOf("staging"), fleetOf("gateway", "staging"), fleetOf("prod", "gateway")];
  await pool.query("update snapshots set objects = objects || $1::jsonb", [JSON.stringify(fleets)]);
  await pool.query(
    `insert into snapshots (commit, generation, author, subject, objects)
     values ($1, -2, 'kim', 'Add the gateway', '[]'), ($2, -1, 'ana', 'Move to the new <b>backend</b>', '[]')`,
    [COMMITS.old, COMMITS.next],
  );
  await pool.query("insert into fleets (name, next_n) values ('gateway', 2)");
  await pool.query(
    `insert into rollouts (fleet, n, kind, wanted_key, commit, state, reason, policy, baseline)
     select 'gateway', 1, 'change', 'g1', $1, 'running', 'wave canary is running', policy, $2 from rollouts limit 1`,
    [COMMITS.next, JSON.stringify({ fleet: "gateway", commit: COMMITS.old, hasRun: true })],
  );
  for (const k of [1, 2, 3, 4, 5]) await insertHost(pool, k);
  await storeFlowReports(
    pool,
    [1, 2, 3].map((k) => ({ host: gatewayHost(k), atMs: Date.now(), report: FLOW })),
  );
  // Keeps the reports fresh however long the tests take.
  await pool.query("update flow_hosts set at = at + interval '1 hour'");
  await pool.query(
    `insert into version_history (fleet, at, hosts) values ('gateway', now() - interval '3 days', '{"0.161.0": 4}'),
       ('gateway', now() - interval '30 hours', '{"0.161.0": 3, "0.162.0": 1}'),
       ('gateway', now() - interval '20 hours', '{"0.162.0": 5}')`,
  );
}

async function insertHost(pool: Pool, k: number): Promise<void> {
  const uid = gatewayHost(k);
  const [old, next] = [await insertConfig(pool, configOf(k, "old")), await insertConfig(pool, configOf(k, "new"))];
  await pool.query(
    `insert into agents (uid, kind, kind_reason, credential, host_name, version, connected, healthy, remote_config_hash,
       remote_config_status) values ($1, 'collector', '', 'token:t', $2, '0.162.0', $3, $3, $4, $5)`,
    [uid, `gw-${k}`, k < 5, k === 5 ? null : k === 1 ? next : old, k === 5 ? 0 : 1],
  );
  await pool.query(
    "insert into wanted (host, fleet, version, config_hash, commit) values ($1, 'gateway', '0.162.0', $2, $3)",
    [uid, next, COMMITS.next],
  );
  await pool.query(
    `insert into targets (fleet, n, host, host_name, ord, from_config_hash, to_config_hash)
     values ('gateway', 1, $1, $2, $3, $4, $5)`,
    [uid, `gw-${k}`, k, k === 5 ? null : old, next],
  );
  await pool.query(
    "insert into attempts (fleet, n, host, attempt, direction, phase) values ('gateway', 1, $1, 1, 'forward', $2)",
    [uid, k === 1 ? "succeeded" : "pending"],
  );
}

async function insertConfig(pool: Pool, yaml: string): Promise<Buffer> {
  const hash = createHash("sha256").update(yaml).digest();
  await pool.query("insert into configs (hash, body) values ($1, $2)", [hash, Buffer.from(yaml)]);
  return hash;
}
