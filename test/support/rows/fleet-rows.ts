/** Rows for the fleet and agent pages: a fleet with a version choice, and hosts in the states that these pages show. */
import { createHash } from "node:crypto";
import { createConfigCipher } from "../../../src/api/opamp/effective-config/encryption.ts";
import type { Pool } from "../../../src/store/database.ts";
import { HOSTS } from "./api-rows.ts";

/** The encryption keys of `createTestApi`. */
export const TEST_KEYS = [new TextEncoder().encode("key of this test")];
export const SECRET = "planted-in-git";
export const HOST_SECRET = "planted-on-host";

const SENT = `receivers:
  otlp:
    protocols:
      grpc:
exporters:
  otlphttp:
    endpoint: https://a.example.com
    headers:
      x-team: ${SECRET}
service:
  pipelines:
    traces:
      receivers: [otlp]
      exporters: [otlphttp]
`;
const EFFECTIVE = SENT.replace("https://a.", `https://u:${HOST_SECRET}@b.`).replace(SECRET, "[REDACTED]");

const OBJECTS = [
  {
    kind: "Fleet",
    name: "demo",
    metadata: { name: "demo", description: "the demo" },
    spec: {
      selector: {},
      priority: 0,
      blueprint: "base",
      parameters: {},
      update: { params: {} },
      version: {
        distribution: "otelcol-contrib",
        allowDowngrade: false,
        choice: { range: ">=0.160.0 <0.170.0", default: "0.162.0" },
      },
    },
    source: { file: "fleets/demo.yaml", line: 1 },
  },
  {
    kind: "Blueprint",
    name: "base",
    metadata: { name: "base" },
    spec: {
      parameters: {},
      config: {
        receivers: { otlp: { protocols: { grpc: null } } },
        exporters: {
          otlphttp: { endpoint: "https://c.example.com/{{ agent.hostName }}", headers: { "x-team": SECRET } },
        },
        service: { pipelines: { traces: { receivers: ["otlp"], exporters: ["otlphttp"] } } },
      },
      fragments: [],
    },
    source: { file: "blueprints/base.yaml", line: 3 },
  },
];

/**
 * Call this after `insertHosts` and `insertSnapshot`. It makes edge-1 drift from the configuration that it was sent.
 */
export async function insertFleetPages(pool: Pool): Promise<void> {
  await pool.query("update snapshots set objects = $1", [JSON.stringify(OBJECTS)]);
  const hash = createHash("sha256").update(SENT).digest();
  await pool.query("insert into configs (hash, body) values ($1, $2)", [hash, Buffer.from(SENT)]);
  const sealed = createConfigCipher(TEST_KEYS).seal(Buffer.from(JSON.stringify([{ name: "", body: EFFECTIVE }])));
  await pool.query(
    `update agents set remote_config_hash = $1, remote_config_status = 1, sent_config_hash = $1, sent_config_at = now(),
        effective_config = $3, drift = '{exporters.otlphttp.endpoint}', drift_of = $1, capabilities = 1047
      where uid = $2`,
    [hash, HOSTS.edge, sealed],
  );
  await pool.query("update wanted set config_hash = $1", [hash]);
  await pool.query(
    "insert into releases (distribution, version) values ('otelcol-contrib', '0.161.0'), ('otelcol-contrib', '0.163.1')",
  );
}

/**
 * Inserts offline collectors with an outdated version. The first ten have no fleet, and the others belong to `many`.
 */
export async function insertManyAgents(pool: Pool, count: number): Promise<void> {
  await pool.query(
    `insert into agents (uid, kind, kind_reason, credential, host_name, service_name, version, os, arch, connected, healthy, link,
        link_reason, attributes)
      select ('0190b000-0000-7000-8000-' || lpad(k::text, 12, '0'))::uuid, 'collector', 'it accepts remote configuration', 'token:t',
        'many-' || lpad(k::text, 5, '0'), 'otelcol-contrib', '0.161.0', 'linux', 'amd64', false, false, 'none', '', '{}'
      from generate_series(0, $1 - 1) k`,
    [count],
  );
  await pool.query(
    `insert into wanted (host, fleet, fleet_reason, distribution, version, commit)
      select uid, case when host_name < 'many-00010' then null else 'many' end, 'selector matches', 'otelcol-contrib', '0.162.0', 'c1'
      from agents where host_name like 'many-%'`,
  );
}
