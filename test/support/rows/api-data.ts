/** Rows for every API resource, and the path parameters that identify them, for tests that call every operation. */
import type { Pool } from "../../../src/store/database.ts";
import { audit } from "../../../src/store/auth/audit.ts";
import { registerDepot } from "../../../src/store/depot/depots.ts";
import { HOSTS, insertHosts, insertSnapshot } from "./api-rows.ts";
import { insertManyTargets } from "./rollout-rows.ts";

const ARTIFACT = "0190c000-0000-7000-8000-000000000001";

/** A schemathesis configuration (TOML) with example values for the path parameters. */
export const EXAMPLES = `
[parameters]
"path.fleet" = "demo"
"path.name" = "demo"
"path.n" = 1
"path.kind" = "Fleet"
"path.host" = "us-web-000090"
"path.uid" = "${HOSTS.edge}"
"path.nodeId" = "depot-1"
"path.distribution" = "otelcol-contrib"
"path.version" = "0.162.0"
`;

export async function insertEverything(pool: Pool): Promise<void> {
  await insertHosts(pool);
  await insertSnapshot(pool);
  await insertBlueprint(pool);
  await insertManyTargets(pool, 100);
  await pool.query("update gitops_state set state = 'error', rejected_commit = 'c2', error_message = '1 error'");
  await pool.query(
    `insert into gitops_issues (commit, n, issue, excerpt) values ('c2', 1, $1, '{"first": 1, "lines": ["a"]}'), ('c2', 2, $1, null)`,
    [
      JSON.stringify({
        code: "unknown_field",
        severity: "error",
        kind: "Fleet",
        name: "demo",
        file: "fleets/demo.yaml",
        line: 12,
        column: 3,
        path: "spec.prioritty",
        message: "unknown field",
        hint: "did you mean priority?",
      }),
    ],
  );
  await registerDepot(pool, {
    nodeId: "depot-1",
    zone: "a",
    controlUrl: "http://127.0.0.1:1",
    readUrl: "http://127.0.0.1:1",
  });
  await pool.query("insert into releases (distribution, version) values ('otelcol-contrib', '0.162.0')");
  await pool.query(
    `insert into artifacts (id, distribution, version, os, arch, file_name, sha256, size_bytes, source_url, state, wanted)
     values ($1, 'otelcol-contrib', '0.162.0', 'linux', 'amd64', 'otelcol-contrib_0.162.0_linux_amd64.tar.gz', $2, 61000000,
       'https://example.com/a.tar.gz', 'verified', true)`,
    [ARTIFACT, Buffer.alloc(32, 7)],
  );
  await pool.query("insert into copies (node_id, sha256, disks) values ('depot-1', $1, 1)", [Buffer.alloc(32, 7)]);
  for (const [second, action] of ["rollout.pause", "rollout.resume", "gitops.sync"].entries())
    await audit(
      pool,
      { principal: "ana", action, object: "rollout/demo/1", outcome: "accepted", detail: { reason: "x" } },
      new Date(Date.UTC(2026, 10, 29, 2, 0, second)),
    );
}

/** Adds the fleet's blueprint, which contains a plain-text secret. */
async function insertBlueprint(pool: Pool): Promise<void> {
  const blueprint = {
    kind: "Blueprint",
    name: "base",
    metadata: { name: "base" },
    spec: {
      parameters: {},
      config: {
        receivers: { otlp: { protocols: { grpc: null } } },
        exporters: { debug: { host: "{{ agent.hostName }}", headers: { "api-key": "planted-git-secret" } } },
        service: { pipelines: { traces: { receivers: ["otlp"], exporters: ["debug"] } } },
      },
      fragments: [],
    },
    source: { file: "blueprints/base.yaml", line: 3 },
  };
  await pool.query("update snapshots set objects = objects || $1::jsonb", [JSON.stringify([blueprint])]);
}
