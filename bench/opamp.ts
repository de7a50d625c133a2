/**
 * The OpAMP side of one real `myriarchd --roles api` with PostgreSQL under 10,000 agents of a load generator in Go
 * (bench/opamp-go): time to connect, memory, CPU at rest, messages per CPU second, and reconnects after kill -9.
 * The baseline, the server of opamp-go, stores nothing.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { EARLY_MESSAGES } from "../src/domain/agents/identity.ts";
import { startServices } from "../src/embedded/services.ts";
import { openPool, type Pool } from "../src/store/database.ts";
import { migrate } from "../src/store/migrate.ts";
import { enroll, startReplicas, type Replica } from "../test/support/processes/replicas.ts";
import { buildGo, collectGarbage, cpuSeconds, residentKib, talkTo, type Talking } from "./opamp-process.ts";
import { atLeastTimes, atMost, withoutTarget } from "./report.ts";

const AGENTS = Number(process.env["BENCH_AGENTS"] ?? 10_000);
const ROUNDS = Number(process.env["BENCH_ROUNDS"] ?? 3);
/** Long enough to include a write of the heartbeats. */
const ROUND_S = 2;
/** The default interval: each agent sends one heartbeat, and our server pings each once. */
const HEARTBEAT_S = 30;
/** The most that `ws` may cost (docs/adr/0011-agent-frames.md). */
const WS_PERCENT = 5;
/** The server writes heartbeats within 2 s. Paced heartbeats run for two such periods before the kill. */
const BEFORE_KILL_S = 4;
/** Agents in the reconnect storm at the default accept rate: 1,000 hosts with two agents each. */
const STORM_AGENTS = 2_000;
/** Connections per second. The default of 200 would be the bottleneck: 10,000 agents would need 50 s. */
const ACCEPT_RATE = 1_000;
const INSPECT_PORT = 19_229;
const KINDS = ["beat", "same", "changing"] as const;
const NAMES = { beat: "heartbeats", same: "unchanged health", changing: "changing health" } as const;

type Server = { name: string; pid: () => number; load: Talking };

const folder = await mkdtemp(join(tmpdir(), "myriarch-bench-"));
const ends: (() => Promise<unknown>)[] = [() => rm(folder, { recursive: true, force: true })];
try {
  if (!(await buildGo(join(import.meta.dirname, "opamp-go"), join(folder, "load"))))
    throw new Error("no Go here to build the load generator: a generator in JavaScript would be the limit");
  await buildGo(join(import.meta.dirname, "../test/interop/peers/reference"), join(folder, "reference"));
  await measure();
} finally {
  for (const end of ends.toReversed()) await end();
}

async function measure(): Promise<void> {
  const services = await startServices({ dataDir: folder, log: () => undefined, env: {} });
  ends.push(() => services.stop());
  const pool = openPool(services.databaseUrl, () => undefined, 2);
  ends.push(() => pool.end());
  await migrate(pool);
  const token = await enroll(pool, "bench");
  const { databaseUrl, temporalAddress } = services;
  const replicas = await startReplicas({
    databaseUrl,
    temporalAddress,
    count: 1,
    agents: { acceptRate: ACCEPT_RATE, offlineAfter: "1h" },
    env: { NODE_OPTIONS: `--inspect-port=${INSPECT_PORT}` },
  });
  ends.push(() => replicas.stop());
  const [replica] = replicas.all;
  const ours = await connectOurs(pool, replica, token);
  const reference = await startOther("opamp-go", join(folder, "reference"), [
    "server",
    "-listen",
    "127.0.0.1:0",
    "-quiet",
  ]);
  for (const { load } of [ours, reference]) await command(load, "beat 1"); // warms up
  await compare(ours, reference);
  await reference.load.stop();
  await atRest(ours);
  await storm(pool, replica, ours.load, AGENTS, `at ${ACCEPT_RATE} per second`);
  await ours.load.stop();
  await replicas.stop();
  await stormAtDefault(pool, { databaseUrl, temporalAddress }, token);
  console.log(`Load average: ${loadavg()[1]?.toFixed(1)}.`);
}

function pidOf(replica: Replica): number {
  return replica.pid() ?? 0;
}

async function startLoad(address: string, token: string, agents = AGENTS): Promise<Talking> {
  const load = talkTo(join(folder, "load"), [`-address=${address}`, `-token=${token}`, `-agents=${agents}`]);
  ends.push(() => load.stop());
  await load.next();
  return load;
}

async function command(load: Talking, line: string): Promise<Record<string, number>> {
  load.tell(line);
  return (await load.next()) as Record<string, number>;
}

/** Connects all agents to our server, waits until their reports are stored, and prints the time and memory used. */
async function connectOurs(pool: Pool, replica: Replica, token: string): Promise<Server> {
  const load = await startLoad(`127.0.0.1:${replica.port}`, token);
  await collectGarbage(pidOf(replica), INSPECT_PORT);
  const before = await residentKib(pidOf(replica));
  const startedAt = performance.now();
  const { refused = 0 } = await command(load, "connect");
  await allWritten(pool, AGENTS);
  const seconds = (performance.now() - startedAt) / 1000;
  await collectGarbage(pidOf(replica), INSPECT_PORT);
  const perAgent = ((await residentKib(pidOf(replica))) - before) / AGENTS;
  console.log(`${AGENTS} agents, acceptRate ${ACCEPT_RATE}; ${refused} connections were deferred.`);
  console.log(JSON.stringify(atMost(`${AGENTS} agents connected and described`, seconds, 30, "s")));
  console.log(JSON.stringify(atMost("memory per agent", perAgent, 20, "KiB")));
  return { name: "ours", pid: () => pidOf(replica), load };
}

async function allWritten(pool: Pool, agents: number): Promise<void> {
  for (const deadline = performance.now() + 300_000; performance.now() < deadline; await delay(50)) {
    const { rows } = await pool.query<{ n: number }>(
      "select count(*)::int as n from agents where connected and healthy and service_name <> ''",
    );
    if (rows[0]?.n === agents) return;
  }
  throw new Error("not every agent has a row");
}

async function startOther(name: string, program: string, args: readonly string[]): Promise<Server> {
  const server = talkTo(program, args);
  ends.push(() => server.stop());
  const { address } = await server.next();
  const load = await startLoad(String(address), "none");
  await command(load, "connect");
  return { name, pid: () => server.pid, load };
}

/** Compares messages per CPU second. The two servers alternate, so that other load affects both equally. */
async function compare(ours: Server, other: Server): Promise<void> {
  for (const kind of KINDS) {
    const rate = async ({ name, pid, load }: Server): Promise<number> => {
      const before = await cpuSeconds(pid());
      const { messages = 0, askedForAll = 0 } = await command(load, `${kind} ${ROUND_S}`);
      if (askedForAll > 0) throw new Error(`${name} asked ${askedForAll} times for full state`);
      return messages / ((await cpuSeconds(pid())) - before) / 1000;
    };
    const rounds: { ours: number; other: number }[] = [];
    for (let round = 0; round < ROUNDS; round++) rounds.push({ ours: await rate(ours), other: await rate(other) });
    const figure = atLeastTimes(`${NAMES[kind]} vs. ${other.name}`, rounds, 0, "k per CPU s");
    console.log(JSON.stringify(withoutTarget(figure)));
  }
}

/** The cost of `ws` is its CPU use minus that of bare sockets, which is the most that our own parser could save. */
async function atRest(ours: Server): Promise<void> {
  const floors: Server[] = [];
  for (const kind of ["ws", "bare"]) {
    const floor = await startOther(kind, process.execPath, [join(import.meta.dirname, "opamp-floor.ts"), kind]);
    await command(floor.load, "beat 1"); // warms up
    floors.push(floor);
  }
  const percentOf = async ({ pid, load }: Server): Promise<number> => {
    const before = await cpuSeconds(pid());
    await command(load, `paced ${HEARTBEAT_S}`);
    // Per interval, not per wall time: a generator that falls behind must not lower the figure.
    return (100 * ((await cpuSeconds(pid())) - before)) / HEARTBEAT_S;
  };
  const [whole = NaN, ws = NaN, bare = NaN] = await Promise.all([ours, ...floors].map(percentOf));
  for (const { load } of floors) await load.stop();
  console.log(
    `At rest, a minimal server took ${ws.toFixed(1)}% of a core with \`ws\`, and ${bare.toFixed(1)}% on bare sockets.`,
  );
  const load = `${AGENTS} agents with ${HEARTBEAT_S} s heartbeats`;
  console.log(JSON.stringify(atMost(`cost of \`ws\`, ${load}`, ws - bare, WS_PERCENT, "% of a core")));
  console.log(JSON.stringify(withoutTarget(atMost(`API process, ${load}`, whole, 0, "% of a core"))));
}

/**
 * Kills the server with SIGKILL during heartbeats and restarts it. Measures from the first reconnect to the last. An
 * agent must be asked for full state if its last message was not written yet, or if it has only just started.
 */
async function storm(pool: Pool, replica: Replica, load: Talking, agents: number, how: string): Promise<void> {
  await command(load, `age ${EARLY_MESSAGES}`);
  await command(load, `paced ${BEFORE_KILL_S}`);
  load.tell("storm");
  await replica.kill();
  await replica.start();
  const { ms = Number.NaN, askedForAll = 0, bytes = 0, refused = 0 } = (await load.next()) as Record<string, number>;
  await allWritten(pool, agents);
  console.log(
    `Storm of ${agents} ${how}: ${askedForAll} were asked for full state, ${bytes} bytes sent, ${refused} connections were deferred.`,
  );
  console.log(JSON.stringify(atMost(`${agents} agents reconnect, ${how}`, ms / 1000, 60, "s")));
  console.log(JSON.stringify(atMost(`share of ${agents} asked for full state`, (100 * askedForAll) / agents, 10, "%")));
}

async function stormAtDefault(
  pool: Pool,
  services: { databaseUrl: string; temporalAddress: string },
  token: string,
): Promise<void> {
  await pool.query("delete from agents");
  const replicas = await startReplicas({ ...services, count: 1 });
  ends.push(() => replicas.stop());
  const [replica] = replicas.all;
  const load = await startLoad(`127.0.0.1:${replica.port}`, token, STORM_AGENTS);
  await command(load, "connect");
  await allWritten(pool, STORM_AGENTS);
  await storm(pool, replica, load, STORM_AGENTS, "at the default rate");
}
