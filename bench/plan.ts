/**
 * Times the planner with 1,000, 10,000 and 100,000 agents in 200 fleets, on a real PostgreSQL. The cases are a commit
 * that changes every agent, no change, one new host, the periodic plan of all fleets, and one fleet taking all hosts.
 * The cost per agent must stay nearly constant.
 */
import { chmod, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createPlanner, type Planner } from "../src/activities/plan/plan-changes.ts";
import { notifyLosses } from "../src/activities/plan/plan-losses.ts";
import { SETTLE_MS } from "../src/domain/fleet/host-losses.ts";
import { SPECS, type GitObject } from "../src/domain/gitops/kinds.ts";
import { startServices } from "../src/embedded/services.ts";
import type { Pool } from "../src/store/database.ts";
import { readLosses } from "../src/store/fleet/host-losses.ts";
import { createTestDatabase } from "../test/support/database.ts";
import { POSTGRES_SETTINGS, startMeter } from "./rollout/meter.ts";
import { atMost, atMostTimes, growthOf } from "./report.ts";

const SIZES = (process.env["BENCH_AGENTS"] ?? "1000,10000,100000").split(",").map(Number);
const FLEETS = 200;
const MAX_S = 10;
const MAX_IDLE_S = 1;
const GROWTH = 1.3;

const object = (kind: GitObject["kind"], name: string, spec: object): GitObject =>
  ({
    kind,
    name,
    metadata: { name },
    source: { file: `${name}.yaml`, line: 1 },
    spec: SPECS[kind].parse(spec),
  }) as GitObject;

function objectsFor(version: string): GitObject[] {
  const blueprint = object("Blueprint", "base", {
    parameters: { endpoint: { type: "string", default: "otlp.example.com:4317" } },
    config: {
      receivers: { otlp: { protocols: { grpc: {} } } },
      processors: { resource: { attributes: [{ key: "fleet", value: "{{ fleet.name }}", action: "upsert" }] } },
      exporters: { otlp: { endpoint: "{{ parameters.endpoint }}" } },
      service: { pipelines: { traces: { receivers: ["otlp"], processors: ["resource"], exporters: ["otlp"] } } },
    },
  });
  const policy = object("RolloutPolicy", "waves", {
    waves: [
      { name: "canary", upTo: 1 },
      { name: "half", upTo: "50%" },
    ],
  });
  const fleets = Array.from({ length: FLEETS }, (_, k) =>
    object("Fleet", `fleet-${k}`, {
      selector: { matchLabels: { group: String(k) } },
      blueprint: "base",
      version: { target: version },
      rolloutPolicy: "waves",
    }),
  );
  return [blueprint, policy, ...fleets];
}

async function apply(pool: Pool, commit: string, objects: GitObject[]): Promise<void> {
  await pool.query(
    `with g as (update gitops_state set state = 'ok', applied_commit = $1, seen_commit = $1, generation = generation + 1,
       applied_at = now() returning generation)
     insert into snapshots (commit, generation, author, subject, objects) select $1, generation, 'bench', 'bench', $2 from g`,
    [commit, JSON.stringify(objects)],
  );
}

async function time(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await work();
  return (performance.now() - startedAt) / 1000;
}

const timePlan = (planner: Planner): Promise<number> => time(() => planner.plan(() => undefined));

/** One fleet takes the hosts of all other fleets, which creates one `hosts_lost` notification for each. */
async function takeAllHosts(pool: Pool, planner: Planner): Promise<void> {
  await pool.query("truncate rollouts cascade");
  const taker = object("Fleet", "taker", { selector: {}, priority: 1, blueprint: "base", rolloutPolicy: "waves" });
  await apply(pool, "taken", [...objectsFor("0.161.0"), taker]);
  const planS = await timePlan(planner);
  const now = (): Date => new Date(Date.now() + SETTLE_MS);
  const notifyS = await time(() => notifyLosses({ pool, now }));
  const readS = await time(() => readLosses(pool, "shown", now()));
  const { rowCount } = await pool.query("select from notifications where kind = 'hosts_lost'");
  if (rowCount !== FLEETS) throw new Error(`${rowCount} notifications for ${FLEETS} fleets`);
  const [plan, notify, read] = [planS, notifyS, readS].map((seconds) => `${seconds.toFixed(2)} s`);
  console.log(`One fleet takes all hosts: ${plan} to plan, ${notify} to notify, ${read} to read the losses.`);
}

/** Like `timePlan`, but also prints CPU time, which is more reliable than wall time on a busy machine. */
async function profile(pool: Pool, planner: Planner): Promise<number> {
  const stop = await startMeter(pool);
  const before = process.cpuUsage();
  const seconds = await timePlan(planner);
  const { user, system } = process.cpuUsage(before);
  const { cpuMs } = await stop();
  console.error(`CPU: planner ${Math.round((user + system) / 1000)} ms, PostgreSQL ${cpuMs.get("PostgreSQL")} ms`);
  return seconds;
}

async function addAgents(pool: Pool, from: number, to: number): Promise<void> {
  await pool.query(
    `insert into agents (uid, kind, kind_reason, credential, host_name, service_name, version, os, arch, attributes,
       capabilities, connected, healthy, healthy_since)
     select gen_random_uuid(), 'collector', 'bench', 'token:b', 'host-' || i, 'otelcol-contrib', '0.160.0', 'linux', 'amd64',
       jsonb_build_object('group', (i % $3)::text, 'rack', (i % 40)::text), 3, true, true, now()
       from generate_series($1::int, $2) i`,
    [from, to, FLEETS],
  );
}

type Times = { changeS: number; idleS: number; hostS: number; fullS: number };

/** Starts from fleets that have settled on 0.160.0, then times each kind of plan. */
async function measure(serverUrl: string, agents: number): Promise<Times> {
  const database = await createTestDatabase(serverUrl);
  const { pool } = database;
  const planner = createPlanner({ pool, now: () => new Date() });
  try {
    await addAgents(pool, 1, agents);
    await apply(pool, "settled", objectsFor("0.160.0"));
    await timePlan(planner);
    await pool.query(
      `update agents a set remote_config_hash = w.config_hash, remote_config_status = 1 from wanted w where w.host = a.uid`,
    );
    await pool.query("truncate rollouts, events cascade");
    await timePlan(planner);
    await pool.query("vacuum analyze");
    await apply(pool, "moved", objectsFor("0.161.0"));
    const changeS = await (process.env["BENCH_STATEMENTS"] === undefined ? timePlan(planner) : profile(pool, planner));
    const { rows } = await pool.query<{ targets: number }>("select count(*)::int as targets from targets");
    if (rows[0]?.targets !== agents) throw new Error(`${rows[0]?.targets} targets for ${agents} agents`);
    // Mark all deferred planning as urgent, so that it is included in the measurement.
    await pool.query("update plan_marks set is_urgent = true");
    const idleS = await timePlan(planner);
    await addAgents(pool, agents + 1, agents + 1);
    const hostS = await timePlan(planner);
    await pool.query("delete from plan_state");
    const fullS = await timePlan(planner);
    await takeAllHosts(pool, planner);
    return { changeS, idleS, hostS, fullS };
  } finally {
    await database.drop();
  }
}

const dataDir = await mkdtemp(join(tmpdir(), "myriarch-bench-"));
await chmod(dataDir, 0o711);
const services = await startServices({ dataDir, log: () => undefined, env: {}, postgresSettings: POSTGRES_SETTINGS });
try {
  const found = new Map<number, Times>();
  for (const agents of SIZES) {
    const times = await measure(services.databaseUrl, agents);
    found.set(agents, times);
    const [change, idle, host, full] = Object.values(times).map((seconds) => `${seconds.toFixed(2)} s`);
    console.log(
      `${agents} agents: ${change} for a commit that moves all of them, ${idle} when nothing changed, ${host} for a new host, ${full} for the periodic plan of all fleets.`,
    );
  }
  const [least = 0, most = 0] = [SIZES[0], SIZES.at(-1)];
  const perAgentMs = (agents: number): number => ((found.get(agents)?.changeS ?? 0) / agents) * 1000;
  console.log(JSON.stringify(atMost(`plan of ${most} agents`, found.get(most)?.changeS ?? 0, MAX_S, "s")));
  console.log(
    JSON.stringify(atMostTimes(`per agent, ${most} vs. ${least}`, perAgentMs(most), perAgentMs(least), GROWTH, "ms")),
  );
  console.log(JSON.stringify(atMost(`no change, ${most} agents`, found.get(most)?.idleS ?? 0, MAX_IDLE_S, "s")));
  const at = (work = 0) => ({ work, cost: found.get(work)?.changeS ?? 0 });
  for (const [i, larger] of SIZES.slice(1).entries())
    console.log(JSON.stringify(growthOf(`commit, ${larger} vs. ${SIZES[i]} agents`, at(SIZES[i]), at(larger), "s")));
} finally {
  await services.stop();
  await rm(dataDir, { recursive: true, force: true });
}
