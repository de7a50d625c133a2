/**
 * The fixture for rollout engine tests: a dedicated database and Temporal namespace, and workers that can be killed and
 * started. Git and hosts are simulated as database rows. The hosts get offers through the API's own check, and write
 * their reports as the API would.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { fileURLToPath } from "node:url";
import { randomBytes, randomUUID } from "node:crypto";
import { Client } from "@temporalio/client";
import { NativeConnection, Worker } from "@temporalio/worker";
import type { RolloutDeps } from "../../../src/activities/rollout/rollout-deps.ts";
import { createRolloutActivities } from "../../../src/activities/rollout/rollouts.ts";
import { pokeReconcile } from "../../../src/activities/start-workflows.ts";
import { createRolloutControls, type RolloutControls } from "../../../src/api/temporal/rollout-controls.ts";
import { workflowOptions } from "../../../src/server/workflow-options.ts";
import { CHANNELS } from "../../../src/domain/channels.ts";
import { SPECS, type GitObject } from "../../../src/domain/gitops/kinds.ts";
import { notify, type Pool } from "../../../src/store/database.ts";
import { createListener, type Listener } from "../../../src/store/listen.ts";
import { getRollout, listTargets, type RolloutDetail, type TargetView } from "../../../src/store/rollout/rollouts.ts";
import { QUEUES, WORKFLOW_IDS, type Control } from "../../../src/temporal/messages.ts";
import { openNamespace, registerWhenReady } from "../own-namespace.ts";
import { createTestDatabase, type TestDatabase } from "../database.ts";
import { createRowHosts, type RowHosts } from "../fakes/row-hosts.ts";
import { configureHosts } from "../rows/configure-hosts.ts";
import { ownServices } from "../own-services.ts";
import { bundleOf, type Bundle } from "../workflows/bundles.ts";
import { eventually } from "../eventually.ts";
import { quietRuntime } from "../workflows/quiet-runtime.ts";
import { QUICK_TIMINGS } from "../processes/worker-times.ts";

export type World = {
  /** The fleet of this test. */
  fleet: string;
  /**
   * Gives the next test its own fleet, and removes the previous hosts. With `configured`, the hosts that exist at the first
   * commit already run its configuration. That saves a catch-up, which costs about as much as a rollout.
   */
  begin(hosts?: "new" | "configured"): Promise<void>;
  /** Call it before a commit that `commit` does not make. It configures the hosts if `begin` asked for that. */
  beforeCommit(objects: GitObject[]): Promise<void>;
  database: TestDatabase;
  pool: Pool;
  client: Client;
  listener: Listener;
  controls: RolloutControls;
  hosts: RowHosts;
  /** Starts a worker in this process, with the current workflows unless others are given. */
  startWorker(workflows?: Bundle, deps?: Partial<RolloutDeps>): Promise<{ stop(): Promise<void> }>;
  /** Starts a worker in a separate process, so that the test can kill it. */
  spawnWorker(): Promise<ChildProcess>;
  /** Applies a snapshot that gives this test's fleet this version and policy. Returns the commit ID. */
  commit(
    version: string,
    policy?: Record<string, unknown>,
    changes?: Record<string, unknown>,
    debug?: Record<string, unknown>,
  ): Promise<string>;
  control(
    control: Control,
    input?: { reason?: string; wave?: string; reapply?: boolean },
    n?: number,
  ): ReturnType<RolloutControls["control"]>;
  signal(
    control: Control,
    input?: { by?: string; reason?: string; wave?: string; reapply?: boolean },
    n?: number,
  ): Promise<void>;
  /** Backdates the host's open attempt by a day so that its phase times out, then waits for the next phase. */
  expire(n: number, hostName: string): Promise<void>;
  rollout(n: number): Promise<RolloutDetail>;
  targets(n: number): Promise<TargetView[]>;
  /**
   * Waits until `holds` returns a truthy value. `holds` may read a rollout that does not exist yet. On timeout, the
   * error includes the state of the fleet's rollouts.
   */
  until<T>(what: string, holds: () => Promise<T | false | undefined>, deadlineMs?: number): Promise<T>;
  state(n: number, ...states: string[]): Promise<RolloutDetail>;
  close(): Promise<void>;
};

class NoRollout extends Error {}

/** Allows for a task that was lost with a stopped worker, which Temporal retries after a minute. */
const UNTIL_MS = 180_000;

const workerProgram = fileURLToPath(new URL("../processes/rollout-worker.ts", import.meta.url));

/** Pass `services` if the test project's global setup does not start PostgreSQL and Temporal. */
export async function createRolloutWorld(services?: { databaseUrl: string; temporalAddress: string }): Promise<World> {
  quietRuntime();
  const database = await createTestDatabase(services?.databaseUrl);
  const { pool } = database;
  const address = services?.temporalAddress ?? ownServices().temporalAddress;
  const { namespace, connection } = await openNamespace(address);
  await registerWhenReady(connection, namespace);
  const client = new Client({ connection, namespace });
  const listener = await createListener({
    url: database.url,
    channels: Object.values(CHANNELS),
    onError: () => undefined,
  });
  await client.workflow.start("sweeps", { workflowId: WORKFLOW_IDS.sweeps, taskQueue: QUEUES.control });
  const now = (): Date => new Date();
  const controls = createRolloutControls({ pool, client, now, deadlineMs: 60_000 });
  const hosts = await createRowHosts(database.url, pool);
  const silent = { info: () => undefined, warn: () => undefined, error: () => undefined };
  const native = await NativeConnection.connect({ address });
  const running = new Set<Worker>();

  const startWorker: World["startWorker"] = async (workflows, deps) => {
    const activities = createRolloutActivities({
      pool,
      listener,
      client,
      now,
      log: silent,
      timings: QUICK_TIMINGS,
      directControls: "all",
      ...deps,
    });
    const options = { connection: native, namespace, activities, maxHeartbeatThrottleInterval: "1s" } as const;
    const workers = [
      await Worker.create({
        ...options,
        taskQueue: QUEUES.control,
        workflowBundle: workflows ?? (await bundleOf()),
        ...workflowOptions(() => true),
      }),
      await Worker.create({ ...options, taskQueue: QUEUES.observe }),
    ];
    const runs = workers.map((worker) => worker.run());
    for (const worker of workers) running.add(worker);
    return {
      stop: async () => {
        for (const worker of workers) {
          if (worker.getState() === "RUNNING") worker.shutdown();
          running.delete(worker);
        }
        await Promise.all(runs);
      },
    };
  };
  const stops: { stop(): Promise<void> }[] = [];
  const children: ChildProcess[] = [];
  let tests = 0;
  let mustConfigure = false;
  const world: World = {
    fleet: "",
    begin: async (kind = "new") => {
      tests += 1;
      mustConfigure = kind === "configured";
      world.fleet = `fleet-${tests}`;
      await hosts.reset(world.fleet);
    },
    beforeCommit: async (objects) => {
      if (mustConfigure) await configureHosts(pool, objects);
      mustConfigure = false;
    },
    database,
    pool,
    client,
    listener,
    controls,
    hosts,
    startWorker: async (workflows, deps) => {
      const worker = await startWorker(workflows, deps);
      stops.push(worker);
      return worker;
    },
    spawnWorker: async () => {
      const { codePath } = await bundleOf();
      const child = spawn(process.execPath, [workerProgram, database.url, address, namespace, codePath], {
        stdio: ["ignore", "pipe", "inherit"],
      });
      children.push(child);
      await new Promise<void>((resolve, reject) => {
        child.stdout?.once("data", () => resolve());
        child.once("exit", (code) => reject(new Error(`the worker ended with ${code}`)));
      });
      return child;
    },
    commit: async (version, policy = {}, changes = {}, debug = {}) => {
      const commit = randomBytes(20).toString("hex");
      const objects = objectsFor(world.fleet, version, policy, changes, debug);
      await world.beforeCommit(objects);
      await applySnapshot(pool, commit, objects);
      await pokeReconcile(client, `snapshot ${commit}`);
      return commit;
    },
    control: (control, input = {}, n = 1) => {
      const key = randomUUID();
      // A rollout's row exists a moment before its workflow.
      return eventually(`an answer to ${control}`, () =>
        controls.control(world.fleet, n, control, input, "ada", key).catch((error: unknown) => {
          if ((error as { code?: string }).code !== "control_unanswered") throw error;
          return undefined;
        }),
      );
    },
    expire: (n, hostName) => expireAttempt(pool, world.fleet, n, hostName),
    signal: async (control, input = {}, n = 1) => {
      await client.workflow.getHandle(`rollout/${world.fleet}/${n}`).signal(control, input);
    },
    rollout: async (n) => {
      const found = await getRollout(pool, world.fleet, n);
      if (found === undefined) throw new NoRollout(`no rollout ${n}`);
      return found;
    },
    targets: (n) => listTargets(pool, world.fleet, n),
    until: (what, holds, timeoutMs = UNTIL_MS) =>
      eventually(what, () => holds().catch(unlessUnplanned), timeoutMs, {
        pause: () => listener.next(CHANNELS.rollouts, 200),
        explain: () => lastSeen(pool, world.fleet),
      }),
    state: (n, ...states) =>
      world.until(`rollout ${n} is ${states.join(" or ")}`, async () => {
        // Reading the whole rollout costs ten times as much.
        const text = "select from rollouts where fleet = $1 and n = $2 and state = any($3)";
        if ((await pool.query(text, [world.fleet, n, states])).rowCount === 0) return false;
        const found = await getRollout(pool, world.fleet, n);
        return found !== undefined && states.includes(found.state) ? found : false;
      }),
    close: async () => {
      await hosts.close();
      for (const child of children) child.kill("SIGKILL");
      await Promise.all(stops.map((worker) => worker.stop()));
      await listener.close();
      await native.close();
      await connection.close();
      await database.drop();
    },
  };
  return world;
}

function unlessUnplanned(error: unknown): false {
  if (error instanceof NoRollout) return false;
  throw error;
}

async function expireAttempt(pool: Pool, fleet: string, n: number, hostName: string): Promise<void> {
  const { rows } = await pool.query<{ host: string; attempt: number; phase: string }>(
    "select host, attempt, phase from attempts join targets using (fleet, n, host, attempt) where fleet = $1 and n = $2 and host_name = $3 and finished_at is null",
    [fleet, n, hostName],
  );
  const [open] = rows;
  if (open === undefined) throw new Error(`${hostName} has no open attempt`);
  const same = "fleet = $1 and n = $2 and host = $3 and attempt = $4 and phase = $5";
  const values = [fleet, n, open.host, open.attempt, open.phase];
  // Repeated, because the engine may write back the deadline that it read a moment before.
  await eventually(`${hostName} has left ${open.phase}`, async () => {
    const { rowCount } = await pool.query(
      `update attempts set deadline_at = now(), since = since - interval '1 day', health_from = health_from - interval '1 day'
       where ${same} and deadline_at > now()`,
      values,
    );
    if (rowCount === 1) await notify(pool, CHANNELS.agents);
    return (await pool.query(`select from attempts where ${same}`, values)).rowCount === 0;
  });
}

async function lastSeen(pool: Pool, fleet: string): Promise<string> {
  const { rows } = await pool.query(
    `select r.fleet, r.n, r.state, r.reason, r.holds, r.ending, (select jsonb_object_agg(k, state) from waves w where w.fleet = r.fleet and w.n = r.n) as waves,
      (select jsonb_agg(jsonb_build_object('host', t.host_name, 'w', a.wave, 'p', a.phase, 'd', a.direction, 'e', a.error)) from targets t
        join attempts a using (fleet, n, host, attempt) where t.fleet = r.fleet and t.n = r.n) as targets from rollouts r where fleet = $1 order by n`,
    [fleet],
  );
  return rows.map((row) => `\n  ${JSON.stringify(row)}`).join("");
}

export const QUICK_POLICY = { maxConcurrent: "100%", healthWait: "300ms", targetTimeout: "10m" };

export function objectsFor(
  name: string,
  version: string,
  policy: Record<string, unknown>,
  changes: Record<string, unknown>,
  debug: Record<string, unknown>,
): GitObject[] {
  const envelope = (kind: string, name: string, file: string) => ({
    kind,
    name,
    metadata: { name },
    source: { file, line: 1 },
  });
  const fleet = SPECS.Fleet.parse({
    selector: { matchLabels: { test: name } },
    blueprint: "base",
    version: { target: version },
    rolloutPolicy: "quick",
    ...changes,
  });
  const spec = SPECS.RolloutPolicy.parse({ ...QUICK_POLICY, ...policy });
  const config = {
    receivers: { otlp: { protocols: { grpc: {} } } },
    exporters: { debug },
    service: { pipelines: { traces: { receivers: ["otlp"], exporters: ["debug"] } } },
  };
  const blueprint = SPECS.Blueprint.parse({ config });
  return [
    { ...envelope("Fleet", name, "fleets/demo.yaml"), spec: fleet },
    { ...envelope("RolloutPolicy", "quick", "policies/quick.yaml"), spec },
    { ...envelope("Blueprint", "base", "blueprints/base.yaml"), spec: blueprint },
  ] as GitObject[];
}

/** Makes each fleet follow a leader without hosts, so that only `promote` passes its promotion gate. */
export const withLeader = (objects: readonly GitObject[]): GitObject[] =>
  objects.flatMap((one): GitObject[] => {
    if (one.kind !== "Fleet") return [one];
    const name = `${one.name}-leader`;
    const spec = SPECS.Fleet.parse({ ...one.spec, selector: { matchLabels: { test: name } } });
    const follows = { fleet: name, soak: "0", maxUnhealthy: 0 };
    return [
      { ...one, spec: SPECS.Fleet.parse({ ...one.spec, follows }) },
      { ...one, name, metadata: { ...one.metadata, name }, spec },
    ];
  });

/** Waits until rollout `n` is held because its leader has no hosts. */
export const waitsForLeader = (world: World, n: number): Promise<unknown> =>
  world.until(`rollout ${n} waits for its leader`, async () => {
    const text = "select from rollouts where fleet = $1 and n = $2 and promotion->>'status' = 'no_evidence'";
    return (await world.pool.query(text, [world.fleet, n])).rowCount === 1;
  });

/** Writes the rows that `git-sync` writes when it applies a revision. */
export async function applySnapshot(pool: Pool, commit: string, objects: GitObject[]): Promise<void> {
  await pool.query(
    `with g as (update gitops_state set state = 'ok', applied_commit = $1, seen_commit = $1, generation = generation + 1,
       applied_at = now() returning generation)
     insert into snapshots (commit, generation, author, subject, objects) select $1, generation, 'Ada', 'test', $2 from g`,
    [commit, JSON.stringify(objects)],
  );
}

/** Makes an updated host unhealthy, as if it had been unhealthy for a minute. */
export async function staysUnhealthy(world: World, host: string): Promise<void> {
  await world.hosts.set(host, { healthy: false, healthy_since: null });
  const text =
    "update host_watches set since = since - interval '1 minute' where fleet = $1 and condition = 'unhealthy'";
  await world.until("the server has noticed", async () => (await world.pool.query(text, [world.fleet])).rowCount === 1);
  await world.hosts.set(host, { healthy: false });
}
