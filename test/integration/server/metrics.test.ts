/** Tests the metrics derived from the database, and checks that alerts and dashboard use only existing metrics. */
import { readFileSync } from "node:fs";
import pg from "pg";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { createMetrics, serveMetrics, type Metrics } from "../../../src/api/observe/metrics.ts";
import { nodeMetrics } from "../../../src/depot/metrics.ts";
import { openPool } from "../../../src/store/database.ts";
import { readGitopsState, recordSync } from "../../../src/store/gitops/gitops.ts";
import { countAgents } from "../../../src/store/views/system.ts";
import { metricsIn, readAlerts } from "../../../scripts/generate-metrics.ts";
import { createWorkerMetrics } from "../../../src/telemetry/worker-metrics.ts";
import { insertManyTargets, PER_HUNDRED } from "../../support/rows/rollout-rows.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";
import { createTestNode } from "../../support/worlds/depot.ts";
import { eventually } from "../../support/eventually.ts";

const TARGETS = 10_000;
const FETCHED = new Date("2026-11-29T02:00:00Z");

let database: TestDatabase;
let metrics: Metrics;
let text: string;
const errors: Error[] = [];
const facts = {
  version: "1.2.3",
  temporal: { reachable: async () => false },
  opamp: { stats: () => ({ connections: 3, connected: 5, refused: 2, messages: { plain: 70, full: 7 } }) },
  onError: (error: Error) => void errors.push(error),
};

beforeAll(async () => {
  database = await createTestDatabase();
  const { pool } = database;
  await insertManyTargets(pool, TARGETS);
  await pool.query(
    `insert into wanted (host, fleet, commit, render_error) select uid, 'demo', 'c1', case when host_name = 'us-web-000001' then 'x' end
       from agents where host_name < 'us-web-000100'`,
  );
  await pool.query(
    `insert into rollouts (fleet, n, kind, wanted_key, commit, state, holds, policy) values
       ('edge', 1, 'change', 'k', 'c1', 'paused', '{"threshold": {"at": "2026-11-29T01:00:00Z", "by": "system", "reason": "2 of 8"}}', '{}'),
       ('core', 0, 'catch_up', 'k', 'c1', 'paused', '{"operator": {"at": "2026-11-29T01:30:00Z", "by": "system", "cause": "window"}}', '{}')`,
  );
  await pool.query(
    `insert into rollouts (fleet, n, kind, wanted_key, commit, state, policy, started_at, finished_at)
       values ('edge', 0, 'change', 'k', 'c0', 'succeeded', '{}', '2026-11-28T01:00:00Z', '2026-11-28T01:10:00Z')`,
  );
  await pool.query("insert into fleets (name) values ('edge')");
  await pool.query(
    `insert into offers (host, recipient, kind, direction, fleet, n, sent_at)
       select uid, uid, 'package', 'forward', 'demo', 1, case when host_name < 'us-web-000002' then now() end
         from agents where host_name < 'us-web-000005'`,
  );
  await pool.query(
    `insert into depots (node_id, zone, control_url, read_url, answered_at, error) values
       ('depot-1', 'a', 'http://c1', 'http://r1', now(), null), ('depot-2', 'b', 'http://c2', 'http://r2', now(), 'refused')`,
  );
  await pool.query(
    `insert into artifacts (distribution, version, os, arch, file_name, sha256, size_bytes, source_url, state, wanted)
       values ('otelcol', '1.0.0', 'linux', 'amd64', 'a.tar.gz', '\\x01', 1, 'http://s', 'verified', true)`,
  );
  await pool.query("insert into replication_words (sha256, word, since) values ('\\x01', 'lost', now())");
  await recordSync(pool, await readGitopsState(pool), { kind: "fetched", commit: "c1" }, FETCHED);
  await recordSync(pool, await readGitopsState(pool), { kind: "failed", message: "away" }, new Date());
  metrics = createMetrics({ ...facts, pool });
  metrics.answered({ method: "GET", route: "/api/v1/agents/:uid", status: 404, seconds: 0.02 });
  // Retry, because a scrape omits the database's metrics if they take more than five seconds.
  text = await eventually("a scrape with the database", async () => {
    const scraped = await metrics.read();
    return scraped.includes("\nmyriarch_database_up 1\n") && scraped;
  });
});
afterAll(() => database.drop());

const valueOf = (series: string): number | undefined => {
  const line = text.split("\n").find((it) => it.startsWith(`${series} `));
  return line === undefined ? undefined : Number(line.slice(series.length + 1));
};
const namesOf = (exposed: string): Set<string> =>
  new Set(Array.from(exposed.matchAll(/^# TYPE (\w+) /gm), ([, name = ""]) => name));

test.each([
  ['myriarch_collectors{fleet="demo",state="healthy"}', undefined],
  ['myriarch_collectors{fleet="demo",state="offline"}', 10],
  ['myriarch_collectors{fleet="demo",state="unhealthy"}', 90],
  ['myriarch_collector_problems{fleet="demo",problem="render_error"}', 1],
  ['myriarch_updaters{state="connected"}', 0],
  ['myriarch_rollouts{state="paused"}', 1],
  ['myriarch_rollouts{state="aborted"}', 0],
  ['myriarch_rollout_targets{fleet="demo",phase="failed"}', (PER_HUNDRED.failed * TARGETS) / 100],
  ['myriarch_rollout_targets{fleet="demo",phase="pending"}', (PER_HUNDRED.pending * TARGETS) / 100],
  [waiting("edge", "threshold"), Date.parse("2026-11-29T01:00:00Z") / 1_000],
  [waiting("core", "window"), Date.parse("2026-11-29T01:30:00Z") / 1_000],
  ['myriarch_rollout_last_duration_seconds{fleet="edge"}', 600],
  ['myriarch_offers_open{kind="package",state="sent"}', 2],
  ['myriarch_offers_open{kind="package",state="waiting"}', 3],
  ['myriarch_git_state{state="error"}', 1],
  ['myriarch_git_state{state="ok"}', 0],
  // The later failed fetch does not change this timestamp.
  ["myriarch_git_fetched_timestamp_seconds", FETCHED.getTime() / 1_000],
  ["myriarch_git_applied_timestamp_seconds", undefined],
  ['myriarch_artifacts{state="lost"}', 1],
  ['myriarch_depot_up{depot="depot-1"}', 1],
  ['myriarch_depot_up{depot="depot-2"}', 0],
  ['myriarch_workers{state="running"}', 0],
  ['myriarch_notifications_undelivered{state="failed"}', 0],
  ['myriarch_audit_head{hash=""}', 0],
  ["myriarch_database_up", 1],
  ["myriarch_temporal_up", 0],
  ["myriarch_opamp_connections", 3],
  ['myriarch_opamp_messages_total{kind="plain"}', 70],
  ['myriarch_http_request_duration_seconds_count{method="GET",route="/api/v1/agents/:uid",status="4xx"}', 1],
])("the series %s has the value %s", (series, value) => {
  expect(valueOf(series)).toBe(value);
});
function waiting(fleet: string, reason: string): string {
  return `myriarch_rollout_waiting_since_timestamp_seconds{fleet="${fleet}",reason="${reason}"}`;
}

test("a rollout that awaits approval is reported as waiting for a user", () => {
  expect(valueOf(waiting("demo", "approval"))).toBeGreaterThan(0);
});

test("agent counts match the web UI", async () => {
  for (const [what, count] of Object.entries(await countAgents(database.pool)))
    expect(valueOf(`myriarch_agents{what="${what}"}`), what).toBe(count);
});

test("alerts and dashboard use only metrics that the API, worker or depot exports", async () => {
  const depot = await createTestNode();
  const ofWorker = await createWorkerMetrics().registry.metrics();
  const names = namesOf(`${text}\n${ofWorker}\n${await (await nodeMetrics(depot.node)).metrics()}`);
  await depot.remove();
  const dashboard = readFileSync(new URL("../../../deploy/observability/dashboard.json", import.meta.url), "utf8");
  const asked = new Set([...readAlerts().flatMap(({ expr }) => metricsIn(expr)), ...metricsIn(dashboard)]);
  expect(asked.size).toBeGreaterThan(20);
  expect([...asked].filter((name) => !names.has(name))).toEqual([]);
});

test("the database does the counting: a scrape of ten thousand agents reads few rows in few queries", async () => {
  const query = vi.spyOn(pg.Client.prototype, "query");
  const parsed = vi.spyOn(pg.Query.prototype as unknown as { handleDataRow(): void }, "handleDataRow");
  onTestFinished(() => void vi.restoreAllMocks());
  await metrics.read();
  expect(query.mock.calls.length).toBeLessThan(40);
  expect(parsed.mock.calls.length).toBeGreaterThan(0);
  expect(parsed.mock.calls.length).toBeLessThan(TARGETS / 100);
});

test("during a database outage, a scrape has process metrics and reports the outage", async () => {
  const pool = openPool(database.url.replace(/\/[^/]*$/, "/nowhere"), () => undefined);
  errors.length = 0;
  const served = await serveMetrics(createMetrics({ ...facts, pool }), { host: "127.0.0.1", port: 0 }, facts.onError);
  const answer = await fetch(served.url);
  const told = await answer.text();
  await served.close();
  await pool.end();
  expect(answer.status).toBe(200);
  expect(told).toMatch(/^myriarch_database_up 0$/m);
  expect(told).toMatch(/^myriarch_opamp_connections 3$/m);
  expect(told).not.toMatch(/^myriarch_(git|rollouts|agents)/m);
  expect(errors).toHaveLength(1);
});
