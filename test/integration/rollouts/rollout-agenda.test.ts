/** A wave's watcher rereads the hosts named in notifications. A lost notification only delays that read. */
import { WorkflowNotFoundError } from "@temporalio/client";
import { MockActivityEnvironment } from "@temporalio/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { createAgendas } from "../../../src/activities/rollout/agendas.ts";
import type { RolloutDeps } from "../../../src/activities/rollout/rollout-deps.ts";
import { createTargetActivities } from "../../../src/activities/rollout/targets.ts";
import { watchWave } from "../../../src/activities/rollout/watch-wave.ts";
import { CHANNELS } from "../../../src/domain/channels.ts";
import { transaction } from "../../../src/store/database.ts";
import type { Listener } from "../../../src/store/listen.ts";
import { withdrawBeforeStop } from "../../../src/store/offer/withdraw-offers.ts";
import { readRollout } from "../../../src/store/rollout/rollouts.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";
import { insertManyTargets } from "../../support/rows/rollout-rows.ts";

const INPUT = { fleet: "demo", n: 1, k: 1, direction: "forward", holds: "", quantumMs: 0 } as const;
const uidOf = (ord: number): string => `0190b000-0000-7000-8000-${ord.toString(16).padStart(12, "0")}`;

let database: TestDatabase;
let nowMs = Date.parse("2026-11-29T02:00:01Z");

beforeAll(async () => {
  database = await createTestDatabase();
  // Targets 40 to 49 are downloading, and 50 to 59 are in their health wait.
  await insertManyTargets(database.pool, 100);
  await database.pool.query("update agents set connected = true; update attempts set part = 'package'");
  await database.pool.query("update waves set state = 'running', started_at = now() where k = 1");
});
afterAll(() => database.drop());

test("a report that was not notified is found by the sweep, after a reconnect, a control and a restart", async () => {
  const { pool } = database;
  const wakers = new Set<{ channel: string; wake: (payload: string | undefined) => void }>();
  const on: Listener["on"] = (channel, wake) => {
    const it = { channel, wake };
    wakers.add(it);
    return () => wakers.delete(it);
  };
  const tell = (channel: string, payload?: string): void => {
    for (const it of wakers) if (it.channel === channel) it.wake(payload);
  };
  const deps = { pool, listener: { on }, now: () => new Date(nowMs) } as RolloutDeps;
  let agendas = createAgendas(deps);
  const disconnect = (ord: number) => pool.query("update agents set connected = false where uid = $1", [uidOf(ord)]);
  const silentAfterPass = async (): Promise<number[]> => {
    await watchWave(deps, agendas, INPUT);
    const { rows } = await pool.query<{ ord: number }>(
      "select ord from targets join attempts using (host) where silent_from is not null order by 1",
    );
    return rows.map(({ ord }) => ord);
  };
  expect(await silentAfterPass()).toEqual([]);

  await disconnect(51);
  await disconnect(52);
  tell(CHANNELS.agents, `status ${uidOf(51)}`);
  expect(await silentAfterPass()).toEqual([51]);
  nowMs += 4_000;
  expect(await silentAfterPass()).toEqual([51, 52]);

  for (const [ord, cause] of [
    [53, () => tell(CHANNELS.agents)],
    [54, () => tell(CHANNELS.agents, "")],
    [55, () => tell(CHANNELS.rollouts, "demo/1")],
    [56, () => (agendas = createAgendas(deps))],
  ] as const) {
    await disconnect(ord);
    expect(await silentAfterPass()).not.toContain(ord);
    cause();
    expect(await silentAfterPass()).toContain(ord);
  }
});

test("an offer is not withdrawn once the updater reports installing, even if the stored phase is still downloading", async () => {
  const { pool } = database;
  const nanos = `${nowMs}000000`;
  const report = { version: "0.162.0", status: "installing", startNanos: nanos, statusNanos: nanos, steps: [] };
  await pool.query(
    `insert into agents (uid, kind, kind_reason, credential, collector_uid, link, update_attempt)
     values (gen_random_uuid(), 'updater', '', 'token:t', $1, 'linked', $2)`,
    [uidOf(41), JSON.stringify(report)],
  );
  const row = await readRollout(pool, "demo", 1);
  expect(row && (await transaction(pool, (tx) => withdrawBeforeStop(tx, row, "aborted", new Date(nowMs))))).toBe(9);
  expect((await pool.query("select host from attempts where phase = 'downloading'")).rows).toEqual([
    { host: uidOf(41) },
  ]);
});

test("the watcher fills free slots itself, but a retried watcher activity leaves that to the workflow", async () => {
  const { pool } = database;
  const client = { withDeadline: () => Promise.reject(new WorkflowNotFoundError("none", "rollout", undefined)) };
  const deps = { pool, client, listener: { on: () => () => undefined }, now: () => new Date((nowMs += 100)) };
  const activities = createTargetActivities(deps as unknown as RolloutDeps);
  await pool.query(`update attempts set wave = 1 where phase = 'pending';
    update rollouts set policy = policy || '{"maxConcurrent": {"count": 100}}'`);
  const waiting = async () =>
    (await pool.query("select from attempts where phase = 'pending' and not_before is null")).rowCount;
  const observe = (attempt: number) =>
    new MockActivityEnvironment({ attempt }).run(() =>
      activities.observeWave({ ...INPUT, quantumMs: 2_000, refillMs: 2_000 }),
    );
  const before = await waiting();
  expect(await observe(2)).toMatchObject({ reason: "slots_free" });
  expect(await waiting()).toBe(before);
  await observe(1);
  expect(await waiting()).toBeLessThan(before ?? 0);
});
