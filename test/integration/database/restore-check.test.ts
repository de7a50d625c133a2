/** Which offers are sent and which fleets are paused after an outage, with scripted agents on real sockets. */
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import { createDepotClient } from "../../../src/depot/client.ts";
import { watchRestore } from "../../../src/server/watch-restore.ts";
import { readGeneration, registerDepot } from "../../../src/store/depot/depots.ts";
import { compareDepot } from "../../../src/store/restore-check/compare-depot.ts";
import { readRestoreNotice } from "../../../src/store/restore-check/notice.ts";
import { endWait, expireCheck, extendWait } from "../../../src/store/restore-check/outage.ts";
import { beginLaunch, readJob } from "../../../src/store/offer/executor-work.ts";
import { beginRestore, readCatchUpHolds, readSuspectHolds } from "../../../src/store/restore.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";
import { eventually } from "../../support/eventually.ts";
import { PATIENT, startDepots, TOKENS } from "../../support/processes/depot-process.ts";
import { POLICY } from "../../support/rows/api-rows.ts";
import { configOf } from "../../support/worlds/depot.ts";
import { description, health, newUid, silentLog, startAgent, startOpamp } from "../../support/worlds/opamp.ts";
import type { OpampSetup, TestAgent } from "../../support/worlds/opamp.ts";

const [KNOWN, OFFERED, UNKNOWN] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2), Buffer.alloc(32, 3)];
/** The first letter of a host's name is its fleet. */
const HOSTS = { a1: newUid(), a2: newUid(), b1: newUid() };

const CATCH_UPS = `insert into rollouts (fleet, n, kind, wanted_key, commit, policy, state)
  select fleet, 0, 'catch_up', 'catch-up', commit, policy, state from rollouts`;

let db: TestDatabase;
let opamp: OpampSetup;
let token: string;
const ends: (() => Promise<unknown>)[] = [];

const poll = <T>(read: () => T) => expect.poll(read, { timeout: 120_000, interval: 25 });
const column = async (text: string, ...values: unknown[]): Promise<unknown[]> =>
  (await db.pool.query({ text, values, rowMode: "array" })).rows.flat();
const state = async () => (await readRestoreNotice(db.pool))?.state;
const paused = () => column("select fleet from rollouts where state = 'paused' order by 1");
const configs = (...agents: TestAgent[]) => agents.flatMap((it) => it.received).filter((it) => it.remoteConfig);

function connect(name: string, hash: Buffer, credential = token): TestAgent {
  const agent = startAgent({
    endpoint: opamp.endpoint,
    token: credential,
    uid: new Map(Object.entries(HOSTS)).get(name) ?? newUid(),
    capabilities: 0x3807n,
    state: {
      agentDescription: description({ "service.name": "otelcol-contrib" }, { "host.name": name }),
      health: health(true),
      remoteConfigStatus: { lastRemoteConfigHash: hash, status: 1, errorMessage: "" },
    },
  });
  ends.push(() => agent.stop());
  return agent;
}

async function startServer(): Promise<void> {
  opamp = await startOpamp(db, { sweepMs: 100 });
  ends.push(() => opamp.stop());
  ends.push(await watchRestore({ pool: db.pool, opamp: opamp.server, depotTokens: TOKENS, log: silentLog }, 25));
}
async function stopAll(): Promise<void> {
  for (const end of ends.splice(0).toReversed()) await end();
}

/** Leaves a server that has been down for five minutes, with an unsent offer for each host. */
beforeEach(async () => {
  db = await createTestDatabase();
  await startServer();
  ({ token } = await opamp.enroll("hosts"));
  for (const name of Object.keys(HOSTS)) connect(name, KNOWN);
  await eventually("the agents are stored", async () => (await column("select uid from agents")).length === 3);
  await stopAll();
  await column("insert into configs (hash, body) values ($1, 'receivers: {}')", OFFERED);
  await db.pool.query(
    `insert into wanted (host, fleet, commit) select uid, left(host_name, 1), 'c' from agents;
     insert into rollouts (fleet, n, kind, wanted_key, commit, policy, state)
       select distinct fleet, 1, 'change', 'k', 'c', '${JSON.stringify(POLICY)}'::jsonb, 'running' from wanted;
     insert into offers (host, recipient, kind, direction, fleet, n, attempt, config_hash)
       select host, host, 'config', 'forward', fleet, 1, 1, hash from wanted, configs;
     update agents set sent_config_hash = remote_config_hash;
     update restore_check set alive_at = now() - interval '5 min'`,
  );
});
afterEach(async () => {
  await stopAll();
  await db.drop();
});

test("a host that returns first gets nothing, and hosts that are ahead in every fleet pause the installation", async () => {
  await column("update wanted set fleet = 'b' where host = $1", HOSTS.a2);
  await column("update offers set sent_at = now() where fleet = 'b'");
  await startServer();
  const first = connect("b1", KNOWN);
  await poll(() => column("select uid from restore_baselines where is_compared")).toEqual([HOSTS.b1]);
  expect(await state()).toBe("checking");
  const ahead = [connect("a1", UNKNOWN), connect("a2", UNKNOWN)];
  await poll(state).toBe("detected");
  expect(await paused()).toEqual(["a", "b"]);
  expect(await column("select id from offers where closed_at is null")).toEqual([]);
  expect(await column("select kind from notifications where data->'fleet' = 'null'")).toEqual(["restore_detected"]);
  expect(configs(first, ...ahead)).toEqual([]);
});

test("hosts of an unlimited token pause only their own fleet, until a user resumes its catch-up", async () => {
  await column(CATCH_UPS);
  await startServer();
  const [other, ...ahead] = [connect("b1", KNOWN), connect("a1", UNKNOWN), connect("a2", UNKNOWN)];
  await poll(() => configs(other)).toHaveLength(1);
  expect([await state(), await paused(), configs(...ahead)]).toEqual(["suspected", ["a", "a"], []]);
  expect(await column("select fleet from offers where closed_at is null")).toEqual(["b"]);
  expect(await column("select distinct data->>'fleet' from notifications where kind = 'restore_detected'")).toEqual([
    "a",
  ]);

  await stopAll();
  await column("update gitops_state set state = 'ok', checked_at = now()");
  await column("update restore_signs set at = now() - interval '1 hour'");
  await column("update wanted set fleet = 'new' where host = $1", HOSTS.a1);
  const suspects = () => expireCheck(db.pool).then(() => readSuspectHolds(db.pool, new Date()));
  expect([...(await suspects()).keys()]).toEqual(["a", "new"]);
  await column("update rollouts set holds = '{}' where n = 0");
  expect((await suspects()).size).toBe(0);
});

test("a restore that changed the hosts of only one fleet pauses the installation, because every host has a sequence gap", async () => {
  await startServer();
  // Scripted agents start again at 0.
  await column(`update restore_baselines set state = state || '{"sequence": -2}'`);
  const ahead = [connect("a1", UNKNOWN), connect("a2", UNKNOWN)];
  await poll(paused).toEqual(["a"]);
  const unchanged = connect("b1", KNOWN);
  await poll(state).toBe("detected");
  expect([await paused(), configs(unchanged, ...ahead)]).toEqual([["a", "b"], []]);
});

test("one host in each of two fleets stops both catch-ups, and a fleet of offline hosts is not paused", async () => {
  await column(CATCH_UPS);
  // Neither host is the only one of its fleet.
  await column(
    `insert into restore_baselines (uid, host, fleet, seen_at, state)
     select gen_random_uuid(), gen_random_uuid(), fleet, now(), '{}' from wanted`,
  );
  await column("update agents set last_seen_at = now() - interval '1 day' where uid = $1", HOSTS.a2);
  await column("update wanted set fleet = 'c' where host = $1", HOSTS.a2);
  await startServer();
  connect("a1", UNKNOWN);
  await poll(paused).toEqual(["a"]);
  connect("b1", UNKNOWN);
  await poll(paused).toEqual(["a", "a", "b", "b"]);
  expect(await state()).toBe("suspected");
});

test.each([
  { lost: 0, notice: undefined, sent: 2 },
  { lost: 1, notice: "checking", sent: 0 },
])("with one host offline and $lost lost heartbeats, $sent offers are sent", async ({ lost, notice, sent }) => {
  await startServer();
  // Scripted agents start again at 0.
  await column("update restore_baselines set state = state || jsonb_build_object('sequence', $1::int)", -1 - lost);
  const present = [connect("a1", KNOWN), connect("b1", KNOWN)];
  await poll(() => column("select is_continuous from restore_baselines where is_compared")).toEqual([!lost, !lost]);
  const [id] = await column("select started_at::text from restore_check");
  await endWait(db.pool, { id: String(id), isWaiting: true });
  expect(await state()).toBe(notice);
  await poll(() => configs(...present)).toHaveLength(sent);
});

test("hosts that keep arriving extend the wait, but only up to a limit", async () => {
  const isExtended = async (age: string) => {
    await column("update restore_check set started_at = now() - $1::interval, waits_until = '2000-01-01'", age);
    await extendWait(db.pool);
    return column("select waits_until > started_at + $1::interval from restore_check", age);
  };
  expect([await isExtended("4 min"), await isExtended("6 min")]).toEqual([[true], [false]]);
});

test("one host that is ahead pauses only its fleet, and its sign expires once Git was read", async () => {
  await startServer();
  const [confused, neighbor, other] = [connect("a1", UNKNOWN), connect("a2", KNOWN), connect("b1", KNOWN)];
  await poll(() => configs(other)).toHaveLength(1);
  expect([await state(), await paused(), configs(confused, neighbor)]).toEqual(["suspected", ["a"], []]);
  expect([...(await readSuspectHolds(db.pool, new Date())).keys()]).toEqual(["a"]);

  await column("update gitops_state set state = 'ok', checked_at = now()");
  await poll(() => column("update restore_signs set at = now() - interval '1 hour' returning 1")).toEqual([]);
  expect([await state(), await paused()]).toEqual([undefined, ["a"]]);
});

test("hosts of a limited token pause only their own fleet, with its catch-up and its sent offers", async () => {
  await db.pool.query(
    `update enrollment_tokens set fleets = '{a}', hash = limited_hash(hash);
     update offers set sent_at = now() where fleet = 'a';
     ${CATCH_UPS}`,
  );
  await startServer();
  const unlimited = await opamp.enroll("others");
  await column(
    "update agents set credential = (select 'token:' || id from enrollment_tokens where fleets is null) where uid = $1",
    HOSTS.b1,
  );
  const ahead = [connect("a1", UNKNOWN), connect("a2", UNKNOWN)];
  await poll(() => column("select uid from restore_baselines where fleet = 'a' and not is_compared")).toEqual([]);
  expect([await state(), await paused()]).toEqual(["suspected", ["a", "a"]]);
  const other = connect("b1", KNOWN, unlimited.token);
  await poll(() => configs(other)).toHaveLength(1);
  expect([await column("select fleet from offers where closed_at is null"), configs(...ahead)]).toEqual([["b"], []]);
  expect(await readCatchUpHolds(db.pool, "a", new Date())).toHaveProperty("operator");
  expect(await readCatchUpHolds(db.pool, "b", new Date())).toEqual({});
});

test("offers interrupted by a crash, and hosts from another installation, pause nothing", async () => {
  await column("update offers set sent_at = now() where fleet = 'a'");
  await startServer();
  for (const name of ["moved-1", "moved-2"]) connect(name, UNKNOWN);
  await poll(() => column("select uid from agents")).toHaveLength(5);
  for (const name of ["a1", "a2"]) connect(name, OFFERED);
  const waiting = connect("b1", KNOWN);
  await poll(() => configs(waiting)).toHaveLength(1);
  expect([await state(), await paused()]).toEqual([undefined, []]);
});

test("the wait for an offline host ends, and that host is still compared before it gets an offer", async () => {
  await startServer();
  const present = connect("b1", KNOWN);
  await poll(() => column("select uid from restore_baselines where is_compared")).toHaveLength(1);
  await column("update restore_check set waits_until = now()");
  await poll(() => configs(present)).toHaveLength(1);
  const late = connect("a1", UNKNOWN);
  await poll(paused).toEqual(["a"]);
  expect(configs(late)).toEqual([]);
});

test("a depot that is ahead pauses every fleet, unless it belongs to another installation", async () => {
  const { epoch, generation } = await readGeneration(db.pool);
  expect(await compareDepot(db.pool, "d", { epoch: newUid(), generation: 99 }, new Date())).toBeUndefined();
  expect(await compareDepot(db.pool, "d", { epoch, generation }, new Date())).toBeUndefined();
  const group = await startDepots(1);
  onTestFinished(() => group.remove());
  for (const depot of group.depots) {
    await registerDepot(db.pool, { ...depot, zone: "" });
    const client = createDepotClient(depot, { tokens: TOKENS, ...PATIENT });
    await client.putConfig({ ...configOf(99, []), epoch }, []);
    await client.close();
  }
  await startServer();
  await poll(state).toBe("detected");
  expect(await paused()).toEqual(["a", "b"]);
});

test("an announced restore forgets what was sent, so that newer configurations do not count as drift", async () => {
  await beginRestore(db.pool, 0, new Date());
  expect(await column("select distinct sent_config_hash, drift_due from agents")).toEqual([null, true]);
  await startServer();
  expect([await state(), await column("select uid from restore_baselines")]).toEqual(["announced", []]);
});

test("a worker that starts before the API launches no executor job until the hosts were compared", async () => {
  const [id] = await column(
    `insert into executor_jobs (id, fleet, n, executor, type, definition, params, direction, distribution, version, opened_at)
     values (gen_random_uuid(), 'b', 1, 'awx', 'awx', '{}', '{}', 'forward', 'otelcol-contrib', '1.0.0', now()) returning id`,
  );
  await column("update offers set job = $1, kind = 'package' where fleet = 'b'", id);
  const found = await readJob(db.pool, String(id));
  const launch = async () => found && beginLaunch(db.pool, found.job, [HOSTS.b1], new Date());
  expect(await launch()).toEqual([]);
  await startServer();
  expect(await launch()).toEqual([]);
  for (const name of Object.keys(HOSTS)) connect(name, KNOWN);
  await poll(launch).toEqual([HOSTS.b1]);
});
