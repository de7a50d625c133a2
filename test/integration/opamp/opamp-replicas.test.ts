/**
 * Restarts two API processes and their database while simulated hosts are connected. Afterward the database must agree
 * with the simulator. MYRIARCH_FULL=1 uses 1,000 agents and ten kills, and takes minutes.
 */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { WebSocket } from "ws";
import { EARLY_MESSAGES } from "../../../src/domain/agents/identity.ts";
import { CHANNELS } from "../../../src/domain/channels.ts";
import { decodeServerToAgent, encodeAgentToServer } from "../../../src/protocol/codec.ts";
import { hasBit, REMOTE_CONFIG_STATUS, SERVER_FLAG, type AgentToServer } from "../../../src/protocol/messages.ts";
import type { HostAccount } from "../../../src/sim/account.ts";
import { startSimulation, type Simulation } from "../../../src/sim/run.ts";
import { parseScenario } from "../../../src/sim/scenario.ts";
import { transaction } from "../../../src/store/database.ts";
import { createTestDatabase, deleteAgents, type TestDatabase } from "../../support/database.ts";
import { startLoadBalancer, type LoadBalancer } from "../../support/fakes/load-balancer.ts";
import { eventually } from "../../support/eventually.ts";
import { agentRowWhere } from "../../support/rows/agent-rows.ts";
import { description, health, newUid, silentLog } from "../../support/worlds/opamp.ts";
import { enroll, startReplicas, type Replica, type Replicas } from "../../support/processes/replicas.ts";
import { seededChance } from "../../support/seeded-chance.ts";
import { ownServices } from "../../support/own-services.ts";
import { withConnection } from "../../../src/store/connections.ts";
import { inspectProcess } from "../../../src/embedded/processes.ts";

const FULL = process.env["MYRIARCH_FULL"] === "1";
const SEED = Number(process.env["MYRIARCH_SEED"] ?? 20_261_130);
const HOSTS = FULL ? 500 : 100;
const KILLS = FULL ? 10 : 3;
const BACK_MS = 120_000;
const sha256 = (text: string): Buffer => createHash("sha256").update(text).digest();

const scenario = (name: string, hosts: number, heartbeat: string): string => `
seed: ${SEED % 1_000_000}
hosts: ${hosts}
connectPerSecond: 80
heartbeat: ${heartbeat}
failedRetryBackoff: 1s
groups:
  - {name: ${name}, share: 90%, step: {min: 50ms, max: 300ms}, download: hash}
  - name: ${name}-odd
    share: 10%
    step: {min: 50ms, max: 300ms}
    download: hash
    faults:
      - {kind: config_failed, share: 30%}
      - {kind: fail, step: verifying, share: 40%}
      - {kind: rolled_back, share: 30%, version: 0.162.0}
`;

let db: TestDatabase;
let token: string;
let replicas: Replicas | undefined;
let front: LoadBalancer | undefined;
let simulation: Simulation | undefined;
const artifacts = new Map<string, string>();

beforeAll(async () => {
  db = await createTestDatabase();
  token = await enroll(db.pool, "replicas");
  await db.pool.query(
    `insert into rollouts (fleet, n, kind, wanted_key, commit, policy, state)
     values ('f', 1, 'change', 'k', 'c', '{}', 'running')`,
  );
  for (const version of ["0.160.0", "0.161.0", "0.162.0"]) {
    const { rows } = await db.pool.query<{ id: string }>(
      `insert into artifacts (distribution, version, os, arch, file_name, sha256, bundle, source_url, state)
       values ('otelcol-contrib', $1, 'linux', 'amd64', 'a.tar.gz', $2, '{}', 'x', 'verified') returning id`,
      [version, sha256(version)],
    );
    artifacts.set(version, rows[0]?.id ?? "");
  }
});
afterEach(async () => {
  await simulation?.stop();
  await front?.stop();
  await replicas?.stop();
  simulation = front = replicas = undefined;
  await db.pool.query("delete from offers");
  await deleteAgents(db.pool);
});
afterAll(() => db?.drop());

/** Starts replicas behind a load balancer, and simulated hosts. Waits until all hosts are connected and linked. */
async function begin(
  name: string,
  hosts: number,
  count: number,
  { heartbeat = "1s", ...agents }: { heartbeat?: string; acceptRate?: number } = {},
) {
  const chance = seededChance(SEED);
  replicas = await startReplicas({
    databaseUrl: db.url,
    temporalAddress: ownServices().temporalAddress,
    count,
    agents,
  });
  const ports = replicas.all.map(({ port }) => port);
  front = await startLoadBalancer(ports, chance);
  const read = parseScenario(scenario(name, hosts, heartbeat), "scenario.yaml");
  if (!read.ok) throw new Error(JSON.stringify(read.issues));
  simulation = await startSimulation({
    server: `ws://127.0.0.1:${front.port}`,
    token,
    scenario: read.scenario,
    // Download URLs point at the replica that sent the offer, not at the load balancer.
    allowedUrlPrefixes: ports.map((port) => `http://127.0.0.1:${port}/api/v1/artifacts/`),
    log: silentLog,
  });
  await simulation.allConnected(AbortSignal.timeout(90_000));
  await eventually("linked hosts", async () => (await linked()) === hosts);
  return { replicas, front, simulation, chance };
}

async function linked(): Promise<number> {
  const { rowCount } = await db.pool.query("select 1 from agents where kind = 'updater' and link = 'linked'");
  return rowCount ?? 0;
}

async function connected(): Promise<number> {
  const { rowCount } = await db.pool.query("select from agents where connected");
  return rowCount ?? 0;
}

async function allBeyond(sequence: bigint): Promise<boolean> {
  const { rowCount } = await db.pool.query("select from agents where sequence_num <= $1", [sequence]);
  return rowCount === 0;
}

type Wanted = { config: Map<string, string>; version: Map<string, string> };
const nothingWanted = (): Wanted => ({ config: new Map(), version: new Map() });

/** Closes these hosts' previous offers and opens new ones, as the rollout engine does. Records them in `wanted`. */
async function offer(hosts: readonly HostAccount[], wanted: Wanted, round: number): Promise<void> {
  const body = `receivers: {otlp: {}}
exporters: {debug: {}}
service: {pipelines: {traces: {receivers: [otlp], exporters: [debug]}}}
# ${round}
`;
  const hash = sha256(body);
  await db.pool.query("insert into configs (hash, body) values ($1, $2) on conflict do nothing", [
    hash,
    Buffer.from(body),
  ]);
  // Alternate between two versions. The updater allows both the upgrade and the one-step rollback.
  const version = round % 2 === 1 ? "0.161.0" : "0.162.0";
  for (const [i, { collector, updater }] of hosts.entries()) {
    const isConfig = (i + round) % 2 === 0;
    if (isConfig) wanted.config.set(collector.uid, hash.toString("hex"));
    else wanted.version.set(updater.uid, version);
  }
  const uids = hosts.map(({ collector, updater }, i) => ({
    host: collector.uid,
    config: (i + round) % 2 === 0,
    recipient: (i + round) % 2 === 0 ? collector.uid : updater.uid,
  }));
  const recipients = uids.map(({ recipient }) => recipient);
  await db.pool.query("update offers set closed_at = now() where closed_at is null and host = any($1::uuid[])", [
    uids.map(({ host }) => host),
  ]);
  await db.pool.query(
    `with opened as (insert into offers (host, recipient, kind, direction, fleet, n, attempt, config_hash, version,
         artifact, packages_hash)
       select o.host, o.recipient, case when o.config then 'config' else 'package' end, 'forward', 'f', 1, $8,
         case when o.config then $4::bytea end, case when not o.config then $5 end,
         case when not o.config then $6::uuid end, case when not o.config then $7::bytea end
       from unnest($1::uuid[], $2::uuid[], $3::boolean[]) as o(host, recipient, config) returning recipient)
     select pg_notify('${CHANNELS.offers}', recipient::text) from opened`,
    [
      uids.map(({ host }) => host),
      recipients,
      uids.map(({ config }) => config),
      hash,
      version,
      artifacts.get(version),
      sha256(`set ${version} ${round}`),
      round,
    ],
  );
}

const unsent = async (): Promise<number> =>
  (await db.pool.query("select 1 from offers where closed_at is null and sent_at is null")).rowCount ?? 0;

type Row = {
  uid: string;
  connected: boolean;
  healthy: boolean;
  version: string;
  config: string | null;
  configStatus: number;
  package: { status: string; offeredVersion: string; error: string } | null;
  attempt: { status: string; version: string; startNanos: string } | null;
};
/** Reads each agent's state from the database, in the same shape as `saidOf` returns for the simulator. */
async function rowsOf(): Promise<Map<string, unknown>> {
  const { rows } = await db.pool.query<Row & { kind: string }>(
    `select uid, kind, connected, healthy, version, encode(remote_config_hash, 'hex') as config,
       remote_config_status as "configStatus", package_status as package, update_attempt as attempt from agents`,
  );
  return new Map(
    rows.map(({ uid, kind, connected, healthy, version, config, configStatus, package: its, attempt }) => [
      uid,
      kind === "collector"
        ? { connected, healthy, version, config: config === "" ? null : config, configStatus }
        : {
            connected,
            package: its && { status: its.status, version: its.offeredVersion, error: its.error },
            attempt: attempt && { status: attempt.status, version: attempt.version, startNanos: attempt.startNanos },
          },
    ]),
  );
}
const snake = (name: string): string => name.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
function saidOf(hosts: readonly HostAccount[]): Map<string, unknown> {
  return new Map(
    hosts.flatMap(({ collector, updater }): [string, unknown][] => {
      const { uid, connected, healthy, version, config } = collector;
      const status = REMOTE_CONFIG_STATUS[config?.status ?? "unset"];
      const its = updater.package;
      const { attempt } = updater;
      return [
        [uid, { connected, healthy, version, config: config?.hash ?? null, configStatus: status }],
        [
          updater.uid,
          {
            connected: updater.connected,
            package: its && {
              status: snake(its.status),
              version: its.offeredVersion.replace(/^v/, ""),
              error: its.error,
            },
            attempt: attempt && { status: attempt.status, version: attempt.version, startNanos: attempt.startNanos },
          },
        ],
      ];
    }),
  );
}

/** Waits until the hosts have finished all offers, and the database agrees with the simulator about every agent. */
async function everythingArrived(simulated: Simulation, wanted: Wanted): Promise<void> {
  let open: HostAccount[] = [];
  let rows = new Map<string, unknown>();
  let said = new Map<string, unknown>();
  const settled = async (): Promise<boolean> => {
    const hosts = simulated.account();
    open = hosts.filter(({ collector, updater }) => {
      const config = wanted.config.get(collector.uid);
      const version = wanted.version.get(updater.uid);
      const failed = collector.config?.status === "failed";
      return !(
        collector.connected &&
        updater.connected &&
        (config === undefined ||
          failed ||
          (collector.config?.hash === config && collector.config.status === "applied")) &&
        (version === undefined || updater.package?.offeredVersion === `v${version}`) &&
        ["installed", "installFailed", undefined].includes(updater.package?.status)
      );
    });
    if (open.length > 0) return false;
    said = saidOf(hosts);
    rows = await rowsOf();
    return rows.size === said.size && Array.from(said).every(([uid, it]) => same(rows.get(uid), it));
  };
  try {
    await eventually("rows like the account", settled, BACK_MS);
  } catch (error) {
    // Fail with the unfinished hosts or the differing agents, which is more useful than a timeout.
    const uids = open.flatMap(({ collector, updater }) => [collector.uid, updater.uid]);
    const { rows: offers } = await db.pool.query("select * from offers where recipient = any($1::uuid[])", [uids]);
    expect({ open, offers }).toEqual({ open: [], offers: [] });
    const differ = Array.from(said).filter(([uid, it]) => !same(rows.get(uid), it));
    expect(Object.fromEntries(differ.map(([uid]) => [uid, rows.get(uid)]))).toEqual(Object.fromEntries(differ));
    throw error;
  }
}
const same = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);

const allBack = (simulated: Simulation, hosts: number): boolean => simulated.counts().connected === hosts;
async function replicasInRows(): Promise<number | undefined> {
  const { rows } = await db.pool.query<{ n: number }>("select count(distinct replica)::int as n from agents");
  return rows[0]?.n;
}

it("a transaction whose connection ends between two statements fails, and the pool keeps working", async () => {
  const cut = transaction(db.pool, async (tx) => {
    const { rows } = await tx.query<{ pid: number }>("select pg_backend_pid() as pid");
    const ended = new Promise((resolve) => void tx.once("end", resolve)); // events.once would reject on the error
    await db.pool.query("select pg_terminate_backend($1)", [rows[0]?.pid]);
    await ended;
    await tx.query("select 1");
  });
  await expect(cut).rejects.toThrow();
  expect((await transaction(db.pool, (tx) => tx.query("select 1"))).rowCount).toBe(1);
});

describe("two replicas of one database", () => {
  it(
    `${2 * HOSTS} agents on both get their offers wherever they are; one of the two is killed ${KILLS} times at random, and nothing is lost [A1]`,
    async () => {
      const hosts = HOSTS;
      const at = await begin("pair", hosts, 2);
      const [one, two] = at.replicas.all as [Replica, Replica];
      for (const count of at.front.open().values()) expect(count).toBeGreaterThan(hosts / 4);
      const wanted = nothingWanted();
      for (let round = 1; round <= KILLS; round++) {
        const chosen = at.simulation.account().filter(() => at.chance() < 0.6);
        await offer(chosen, wanted, round);
        const left = Math.floor(at.chance() * chosen.length);
        await eventually("a part of the offers sent", async () => (await unsent()) <= left);
        const victim = at.chance() < 0.5 ? one : two;
        const survivor = victim === one ? two : one;
        await victim.kill();
        const onOther = (): boolean => at.front.open().get(survivor.port) === 2 * hosts;
        await eventually("all of them on the other one", () => onOther() && allBack(at.simulation, hosts), BACK_MS);
        await victim.start();
        // Drop half of the connections, so that the agents spread over both replicas again.
        at.front.cut(0.5);
        const onBoth = (): boolean => Array.from(at.front.open().values()).every((count) => count > hosts / 8);
        const isWhole = (): boolean => onBoth() && at.front.connections() === 2 * hosts;
        await eventually("all of them, on both", () => isWhole() && allBack(at.simulation, hosts), BACK_MS);
        // Wait before the next round closes these offers, because a closed offer is never sent.
        await everythingArrived(at.simulation, wanted);
      }
      await eventually("rows of both", async () => (await replicasInRows()) === 2);
      expect(at.simulation.account()).toHaveLength(hosts);
    },
    FULL ? 1_200_000 : 240_000,
  );
});

/** Returns a function that sends one message, and says whether its answer asks for full state. The replica closes the socket. */
async function connectAgent({ port }: Replica, instanceUid: string) {
  const socket = new WebSocket(`ws://127.0.0.1:${port}/v1/opamp`, { headers: { Authorization: `Bearer ${token}` } });
  await once(socket, "open");
  return async (sequenceNum: bigint, more: Partial<AgentToServer> = {}): Promise<boolean> => {
    socket.send(encodeAgentToServer({ instanceUid, sequenceNum, capabilities: 0x2801n, flags: 0n, ...more }));
    const [answer] = (await once(socket, "message")) as [Buffer];
    return hasBit(decodeServerToAgent(answer).flags, SERVER_FLAG.reportFullState);
  };
}

describe("one replica", () => {
  it("after a kill -9 its agents reconnect gradually and send only changes, and nothing is lost [A2]", async () => {
    const hosts = HOSTS;
    // The small run has fewer hosts, so lower the accept rate to get the same reconnect storm.
    const at = await begin("storm", hosts, 1, FULL ? {} : { acceptRate: 100 });
    const [only] = at.replicas.all;
    const again = async (): Promise<void> => {
      await only.kill();
      at.front.forget();
      at.front.refuse(false);
      await only.start();
      const came = (): boolean => at.front.said().connections >= 2 * hosts;
      await eventually("every host back", () => came() && allBack(at.simulation, hosts), BACK_MS);
    };
    const wanted = nothingWanted();
    await everythingArrived(at.simulation, wanted);
    await eventually("nobody has just begun", () => allBeyond(EARLY_MESSAGES));
    // Disconnect before the kill, so that each row has the agent's last sequence number. Heartbeat writes lag by up to
    // two seconds.
    at.front.refuse(true);
    at.front.hangUp();
    await eventually("rows know that everybody is gone", async () => (await connected()) === 0);
    await again();
    await everythingArrived(at.simulation, wanted);
    expect(at.front.said().long).toBe(0);
    await offer(at.simulation.account(), wanted, 1);
    await eventually("half of the offers sent", async () => (await unsent()) <= hosts / 2);
    await again();
    await everythingArrived(at.simulation, wanted);
    const { rows } = await db.pool.query<{ n: number }>(
      "select count(*)::int as n from agents where package_status is not null group by package_status->>'status'",
    );
    expect(rows.reduce((sum, { n }) => sum + n, 0)).toBe(wanted.version.size);
  });

  it("after a kill -9 only agents whose last message may be missing from their row are asked for full state [A7]", async () => {
    replicas = await startReplicas({ databaseUrl: db.url, temporalAddress: ownServices().temporalAddress, count: 1 });
    const [only] = replicas.all;
    const later = EARLY_MESSAGES + 1n;
    const cases = [
      { last: later, ending: {}, lost: 0n, asked: false },
      { last: later, ending: { health: health(false) }, lost: 0n, asked: false },
      // The lost message may have been a heartbeat, but the server cannot know.
      { last: later, ending: {}, lost: 1n, asked: true },
      // With a low sequence number, the agent may have restarted and reached the same number unnoticed.
      { last: 2n, ending: {}, lost: 0n, asked: true },
    ].map((it) => ({ ...it, uid: newUid() }));
    const written = (uid: string, sequence: bigint) =>
      agentRowWhere(db.pool, uid, "the sequence number", (row) => String(row["sequence_num"]) === String(sequence));
    await Promise.all(
      cases.map(async ({ uid, last, ending }) => {
        const say = await connectAgent(only, uid);
        await say(0n, { agentDescription: description({ "service.name": "otelcol" }, { "host.name": uid }) });
        await written(uid, 0n);
        for (let sequence = 1n; sequence <= last; sequence++) await say(sequence, sequence === last ? ending : {});
        await written(uid, last);
      }),
    );
    await only.kill();
    await only.start();
    const asked = cases.map(async ({ uid, last, lost }) => (await connectAgent(only, uid))(last + lost + 1n));
    expect(await Promise.all(asked)).toEqual(cases.map((it) => it.asked));
  });

  it("survives a database restart: it becomes ready again, keeps its agents connected, and sends offers [A3]", async () => {
    const hosts = 20;
    // An agent reconnects after three heartbeats without an answer, and this test counts connections.
    const at = await begin("database", hosts, 1, { heartbeat: "30s" });
    const [only] = at.replicas.all;
    const pid = only.pid();
    const connections = at.front.said().connections;
    const ready = async (): Promise<number> => {
      const answer = await fetch(`http://127.0.0.1:${only.port}/readyz`);
      await answer.body?.cancel();
      return answer.status;
    };
    await expect.poll(ready).toBe(200);
    // Stop the whole PostgreSQL server. The process that supervises it restarts it.
    const { rows } = await db.pool.query<{ file: string }>("select pg_read_file('postmaster.pid') as file");
    const pidOfPostgres = Number(rows[0]?.file.split("\n")[0]);
    const allowConnections = (allow: boolean): Promise<unknown> =>
      withConnection(ownServices().databaseUrl, "test", (client) =>
        client.query(`alter database ${new URL(db.url).pathname.slice(1)} allow_connections ${allow}`),
      );
    // Refuse connections until the outage is seen, because the restart could finish between two probes.
    await allowConnections(false);
    process.kill(pidOfPostgres, "SIGINT");
    await eventually("PostgreSQL has ended", () => inspectProcess(pidOfPostgres) === undefined);
    await expect.poll(ready).toBe(503);
    await eventually("PostgreSQL is back", () => allowConnections(true).catch(() => false));
    await expect.poll(ready).toBe(200);
    const wanted = nothingWanted();
    await offer(at.simulation.account(), wanted, 1);
    await everythingArrived(at.simulation, wanted);
    expect(only.pid()).toBe(pid);
    expect(at.simulation.counts().connected).toBe(hosts);
    // The only new connections are those of collectors whose service an update restarted.
    expect(at.front.said().connections - connections).toBeLessThanOrEqual(hosts);
  });
});
