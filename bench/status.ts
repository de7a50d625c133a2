/** `myrctl status` for 200 fleets and 10,000 hosts. The hosts are rows, and the client and the API share this process. */
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { status } from "../src/domain/api-schemas/overview.ts";
import { SIGNALS, type FlowSummary } from "../src/domain/data-flow/summary.ts";
import { storeFlowReports } from "../src/store/data-flow/flow-reports.ts";
import { myrctl } from "../test/support/myrctl.ts";
import { insertSnapshot, POLICY } from "../test/support/rows/api-rows.ts";
import { insertFlowFleet, summaryOf } from "../test/support/rows/flow-rows.ts";
import { startOne } from "../test/support/setup/services.ts";
import { createTestApi } from "../test/support/worlds/api.ts";
import { atMost, median } from "./report.ts";

const [FLEETS, HOSTS_EACH, ROUNDS] = [200, 50, 5];
const ERROR = "request to https://backend.example.com/v1/logs responded with HTTP Status Code 401";
const HEADLINE = "Processor filter drops 45% of the logs";

/** In the first `failing` fleets, every exporter fails. The last `held` fleets have a stopped canary. */
const CASES = [
  { name: "all is well", failing: 0, held: 0 },
  { name: "500 failing hosts and 20 held rollouts", failing: 10, held: 20 },
  { name: "all hosts failing and 20 held rollouts", failing: FLEETS, held: 20 },
  { name: "200 held rollouts", failing: 0, held: FLEETS },
];

/** Each host has a configuration of its own. */
const configOf = (host: string): string =>
  JSON.stringify({
    receivers: { otlp: { protocols: { http: { endpoint: `${host}:4318` } } } },
    exporters: { otlp_http: { endpoint: "https://backend.example.com" } },
    service: {
      pipelines: Object.fromEntries(SIGNALS.map((it) => [it, { receivers: ["otlp"], exporters: ["otlp_http"] }])),
    },
  });

const reportOf = (isFailing: boolean): FlowSummary =>
  summaryOf({
    receivers: SIGNALS.map((signal) => ({ id: "otlp", signal, accepted: 6_000, refused: 0 })),
    exporters: SIGNALS.map((signal) => ({
      id: "otlp_http",
      signal,
      queueSize: 0,
      queueCapacity: 1_000,
      ...(isFailing ? { sent: 0, failed: 6_000, error: ERROR } : { sent: 6_000, failed: 0 }),
    })),
  });

const services = await startOne();
const api = await createTestApi({ serverUrl: services.addresses.databaseUrl, now: () => new Date() });
const { pool } = api.database;
const folder = await mkdtemp(join(tmpdir(), "myriarch-bench-"));
try {
  const env = {
    MYRIARCH_SERVER: await api.app.listen({ host: "127.0.0.1", port: 0 }),
    MYRIARCH_TOKEN_FILE: join(folder, "token"),
    MYRIARCH_CONFIG: join(folder, "contexts"),
  };
  await writeFile(env.MYRIARCH_TOKEN_FILE, api.tokens.viewer);
  await insertSnapshot(pool);
  const fleets: string[][] = [];
  for (let i = 0; i < FLEETS; i++)
    fleets.push(
      await insertFlowFleet(pool, {
        name: `fleet-${i}`,
        hosts: HOSTS_EACH,
        configOf,
        report: reportOf(false),
      }),
    );
  let stopped = 0;
  for (const it of CASES) {
    while (stopped < it.held) await insertStoppedCanary(`fleet-${FLEETS - ++stopped}`);
    // A failure is shown for a while after it has ended.
    await pool.query("update flow_hosts set troubles = null where troubles is not null");
    for (const [i, hosts] of fleets.entries())
      await storeFlowReports(
        pool,
        hosts.map((host) => ({ host, atMs: Date.now(), report: reportOf(i < it.failing) })),
      );
    // A host that is down may be the gateway of those that fail.
    await pool.query("update agents set connected = $1 where host_name like '%-50'", [it.failing === 0]);
    await pool.query("vacuum analyze");
    await measure(it, env);
  }
  console.log(`Load average: ${loadavg()[0]?.toFixed(1)}.`);
} finally {
  await api.close();
  await services.stop();
  await rm(folder, { recursive: true });
}

async function insertStoppedCanary(fleet: string): Promise<void> {
  const holds = { threshold: { at: new Date().toISOString(), by: "system", reason: HEADLINE } };
  await pool.query(
    `with f as (insert into fleets (name, next_n) values ($1, 2))
     insert into rollouts (fleet, n, kind, wanted_key, commit, state, reason, policy, started_at, holds, wave, size)
     values ($1, 1, 'change', 'k', 'c1', 'paused', $2, $3, now(), $4, 0, $5)`,
    [fleet, HEADLINE, POLICY, holds, HOSTS_EACH],
  );
  for (const sql of [
    `insert into waves (fleet, n, k, name, approval, state, size)
     values ($1, 1, 0, 'canary', 'none', 'running', 1), ($1, 1, 1, 'rest', 'none', 'pending', null)`,
    `insert into targets (fleet, n, host, host_name, ord, wave)
     select $1, 1, host, host_name, row_number() over (), case when host_name like '%-1' then 0 end
       from wanted join agents on uid = host where fleet = $1`,
    `insert into attempts (fleet, n, host, attempt, direction, wave, phase, offered_at, finished_at, failure_class)
     select fleet, n, host, 1, 'forward', wave, 'rolled_back', now(), now(), 'data_flow' from targets where fleet = $1 and wave = 0
     union all select fleet, n, host, 1, 'forward', null, 'pending', null, null, null from targets where fleet = $1 and wave is null`,
    `insert into flow_checks (fleet, n, host, wave, offered_at, state, status)
     select fleet, n, host, 0, now(), 'regressed', '{"says": "${HEADLINE}", "allowances": []}' from targets where fleet = $1 and wave = 0`,
  ])
    await pool.query(sql, [fleet]);
}

async function measure({ name, failing, held }: (typeof CASES)[number], env: NodeJS.ProcessEnv): Promise<void> {
  const { problems } = status.parse(JSON.parse((await myrctl(["status", "--json"], env)).out));
  const fleetsWith = (kind: string): number => problems.flatMap((it) => (it.kind === kind ? it.fleets : [])).length;
  if (fleetsWith("export_failing") !== failing || fleetsWith("rollout_paused") !== held)
    throw new Error(`${name}: the server lists other problems: ${problems.map(({ id }) => id).join(", ")}`);
  const [before, cpu, timesMs] = [await backendCpuMs(), process.cpuUsage(), [] as number[]];
  for (let round = 0; round < ROUNDS; round++) {
    const startMs = performance.now();
    const { err } = await myrctl(["status"], env);
    timesMs.push(performance.now() - startMs);
    if (err !== "") throw new Error(err);
  }
  const { user, system } = process.cpuUsage(cpu);
  const databaseMs = [...(await backendCpuMs())].reduce((sum, [pid, ms]) => sum + ms - (before.get(pid) ?? 0), 0);
  const [node, postgres] = [(user + system) / 1_000, databaseMs].map((ms) => Math.round(ms / ROUNDS));
  console.log(`${name}: CPU time per call ${node} ms in Node.js, ${postgres} ms in PostgreSQL.`);
  console.log(JSON.stringify(atMost(name, median(timesMs), 1_000, "ms")));
}

/** By process ID. NaN without Linux's /proc. */
async function backendCpuMs(): Promise<Map<number, number>> {
  const { rows } = await pool.query<{ pid: number }>(
    "select pid from pg_stat_activity where datname = current_database() and backend_type = 'client backend'",
  );
  const times = new Map<number, number>();
  for (const { pid } of rows) {
    const stat = (await readFile(`/proc/${pid}/stat`, "utf8").catch(() => "")).split(" ");
    times.set(pid, 10 * (Number(stat[13]) + Number(stat[14])));
  }
  return times;
}
