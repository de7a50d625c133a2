/** The API routes behind a rollout's page. Every count on the page must match the rows that are listed for it. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { z } from "zod";
import type { rolloutDetail } from "../../../src/domain/api-schemas/rollout.ts";
import * as schemas from "../../../src/domain/api-schemas/rollout-pages.ts";
import { FINAL_PHASES, PHASES } from "../../../src/domain/rollout/phases.ts";
import { audit } from "../../../src/store/auth/audit.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";
import { insertManyTargets, PER_HUNDRED } from "../../support/rows/rollout-rows.ts";
import { mentioning } from "../../support/mentioning.ts";

const COUNT = 300;
let api: TestApi;
beforeAll(async () => {
  api = await createTestApi();
  await insertManyTargets(api.database.pool, COUNT);
});
afterAll(() => api.close());

async function read<T>(path: string): Promise<T> {
  const answer = await api.app.inject({ url: `/api/v1/rollouts/demo/1${path}`, headers: api.as.viewer });
  expect(answer.statusCode, answer.body).toBe(200);
  return answer.json<T>();
}
type Rows = z.output<typeof schemas.shortRows>;
const rows = (query = ""): Promise<Rows> => read(`/rows${query}`);
const detail = (): Promise<z.output<typeof rolloutDetail>> => read("");

describe("compact target rows", () => {
  it("match their schema and are in plan order", async () => {
    const all = schemas.shortRows.parse(await rows());
    expect(all).toMatchObject({ total: COUNT, matching: COUNT, next: null });
    expect(all.rows.map(([, host]) => host)).toEqual(all.rows.map(([, host]) => host).toSorted());
    const [, host, wave, phase, since, failureClass, step, marks] = all.rows[90] ?? [];
    expect([host, wave, all.phases[phase ?? -1]]).toEqual(["us-web-000090", 0, "failed"]);
    expect(since).toBe(Date.parse("2026-11-29T02:00:00Z"));
    expect([all.classes[failureClass ?? -1], all.steps[step ?? -1], marks]).toEqual(["preflight", "verifying", 2]);
  });
  it("add up to the counts of the rollout, of its waves, and to each facet", async () => {
    const [all, it] = [await rows(), await detail()];
    for (const phase of PHASES) {
      const there = all.rows.filter((row) => all.phases[row[3]] === phase).length;
      expect(it.counts[phase], phase).toBe(there);
      expect(all.facets.phase.find(({ value }) => value === phase)?.count ?? 0, phase).toBe(there);
      expect((await rows(`?phase=${phase}`)).matching, phase).toBe(there);
      for (const wave of it.waves)
        expect((await rows(`?phase=${phase}&wave=${wave.k}`)).rows.length).toBe(wave.counts[phase]);
    }
    expect(it.counts).toMatchObject(
      Object.fromEntries(Object.entries(PER_HUNDRED).map(([phase, count]) => [phase, (count * COUNT) / 100])),
    );
    expect((await rows("?offline=true")).rows).toHaveLength(it.offline);
    expect((await rows("?failure=true")).rows).toHaveLength(it.failures);
    expect(all.facets).toMatchObject({ offline: it.offline, failure: it.failures });
  });
  it("have facet counts that apply every filter except the facet's own", async () => {
    const { facets, matching, rows: found } = await rows("?phase=failed,rolled_back&wave=0&class=preflight");
    expect(matching).toBe(found.length);
    expect(facets.phase).toEqual([{ value: "failed", count: found.length }]);
    expect(facets.class.map(({ value }) => value).toSorted()).toEqual(["health", "no_data", "preflight"]);
    expect(facets.wave.map(({ value }) => value)).toEqual(expect.arrayContaining([0, 1]));
  });
  it.each([
    ["?host=WEB-00009&limit=2", ["us-web-000090", "us-web-000091"], "91"],
    ["?host=web-00009&limit=2&cursor=91", ["us-web-000092", "us-web-000093"], "93"],
    ["?wave=none&limit=1", ["us-web-000000"], "0"],
    ["?step=health_check&limit=1&cursor=98", ["us-web-000198"], "198"],
  ])("are filtered and paged by %s", async (query, hosts, next) => {
    const page = await rows(query);
    expect([page.rows.map(([, host]) => host), page.next]).toEqual([hosts, next]);
  });
  it("say which attempts belong to a rollback", async () => {
    const id = (await rows()).rows[7]?.[0];
    const turn = (direction: string) =>
      api.database.pool.query("update attempts set direction = $1 where host = $2", [direction, id]);
    await turn("back");
    const [all, back] = [await rows(), await rows("?direction=back")];
    await turn("forward");
    expect(all.back).toEqual([7]);
    expect(back).toMatchObject({ matching: 1, back: [0] });
    expect(back.rows[0]?.[0]).toBe(id);
  });
  it.each(["?phase=gone", "?phase=", "?wave=x", "?wave=1&wave=2", "?cursor=-1", "?limit=0", "?nonsense=1"])(
    "refuse the query string %s",
    async (query) => {
      const url = `/api/v1/rollouts/demo/1/rows${query}`;
      expect((await api.app.inject({ url, headers: api.as.viewer })).statusCode).toBe(400);
    },
  );
});

describe("failures", () => {
  it("are grouped by class and message; groups and their rows add up", async () => {
    const { count, groups, rest: left } = schemas.failures.parse(await read("/failures"));
    expect([count, left]).toEqual([27, null]);
    expect(groups.map(({ class: name, message, count: of }) => [name, message, of])).toEqual([
      ["preflight", "validate ended with <n> on <host>", 15],
      ["no_data", "silent since health_wait began", 9],
      ["health", "otlp/backend newly unhealthy", 3],
    ]);
    expect(groups[0]).toMatchObject({ waves: [0, 1], steps: ["verifying"], sample: expect.any(Array) });
    for (const group of groups) expect((await rows(`?group=${group.key}`)).rows).toHaveLength(group.count);
  });
  it("with 1,000 causes form 50 groups and a remainder, whose rows can be listed", async () => {
    const { pool } = api.database;
    const word = "translate(host_name, '0123456789', 'abcdefghij')";
    const set = (error: string): Promise<unknown> =>
      pool.query(
        `update attempts a set error = ${error} from targets t where t.host = a.host and a.failure_class is null and a.phase = 'succeeded'`,
      );
    await set(`'cause ' || ${word}`);
    await pool.query("update attempts set phase = 'failed', failure_class = 'install' where error like 'cause %'");
    const { count, groups, rest: left } = schemas.failures.parse(await read("/failures"));
    expect([count, groups.length, left]).toEqual([117, 50, { groups: 43, count: 43 }]);
    expect((await rows("?group=rest")).rows).toHaveLength(43);
    await pool.query(
      "update attempts set phase = 'succeeded', failure_class = null, error = '' where failure_class = 'install'",
    );
  });
  it("that a user accepted no longer count against the threshold", async () => {
    // 10% of the targets that are neither offline nor cancelled.
    expect(await detail()).toMatchObject({ failures: 27, counted: 27, allowed: 28 });
    await api.database.pool.query("update rollouts set failures_from = now() + interval '1 day'");
    expect(await detail()).toMatchObject({ failures: 27, counted: 0 });
    await api.database.pool.query("update rollouts set failures_from = '-infinity'");
  });
});

describe("controls", () => {
  it("describe their effect with host counts", async () => {
    const { controls, inFlight, waves } = await detail();
    const says = new Map(controls.map(({ name, effect }) => [name, effect]));
    const hosts = { notBegun: 120, inFlight: 60, done: 90, noWayBack: 0 };
    for (const control of controls) expect(control.hosts, control.name).toEqual(hosts);
    expect(inFlight).toBe(60);
    expect(says.get("pause")).toEqual(mentioning(120, 60));
    expect(says.get("abort")).toEqual(mentioning(120, 30));
    expect(says.get("retry")).toEqual(mentioning(30));
    expect(says.get("retry")).toContain("2026-11-29 02:19:00 UTC");
    expect(says.get("rollback")).toEqual(mentioning(159, 15)); // 15 hosts failed their preflight
    expect(says.get("approve")).toEqual(mentioning("rest", 210));
    expect(waves[1]).toMatchObject({ name: "rest", expected: 210, counts: expect.any(Object) });
  });
  it("depend on the caller: the second approval needs another user", async () => {
    const { pool } = api.database;
    await pool.query("update waves set approval = 'two_person' where k = 1");
    const approval = { principal: "viewer-owner", at: new Date().toISOString(), reason: "" };
    await pool.query("update rollouts set approvals = $1", [JSON.stringify({ 1: [approval] })]);
    const [approve] = (await detail()).controls;
    expect(approve?.allowed).toBe(false);
    expect(approve?.reason).toEqual(mentioning("second person"));
    const other = await api.app.inject({ url: "/api/v1/rollouts/demo/1", headers: api.as.operator });
    expect(other.json<z.output<typeof rolloutDetail>>().controls[0]).toMatchObject({ allowed: true });
  });
});

describe("a rollout", () => {
  it("shows its origin, its current wave and its concurrency limit", async () => {
    await api.database.pool.query("update rollouts set wave = 1");
    await api.database.pool.query(
      "insert into wanted (host, fleet, fleet_reason, commit) select host, fleet, '', '' from targets",
    );
    expect(await detail()).toMatchObject({
      from: [{ version: "0.161.0", hosts: COUNT }],
      origin: null,
      wave: 1,
      waveName: "rest",
      waveCount: 2,
      maxConcurrent: 28, // 10% of 270 connected hosts and 6 that restart for their update
      inFlightUntil: null,
    });
  });
});

describe("state", () => {
  it("shows when and by whom it was changed, what it waits for, and an increasing revision", async () => {
    const { pool } = api.database;
    const before = await detail();
    expect(before).toMatchObject({ by: null, waitsFor: "person" });
    const holds = { operator: { at: "2026-11-29T02:08:00Z", by: "ana", reason: "db on fire" } };
    await pool.query("update rollouts set holds = $1, state = 'paused', reason = 'paused by ana'", [
      JSON.stringify(holds),
    ]);
    const after = await detail();
    expect(after).toMatchObject({ by: "ana", waitsFor: "person", state: "paused" });
    expect(after.rev).toBeGreaterThan(before.rev);
    expect(Date.parse(after.since)).toBeGreaterThan(Date.parse(before.since));
    await pool.query("update rollouts set next_what = 'x'");
    expect((await detail()).since).toBe(after.since);
  });
});

describe("the log", () => {
  const log = (query = ""): Promise<z.output<typeof schemas.rolloutLog>> => read(`/log${query}`);
  it("has states, holds, waves and controls in order, hosts only when asked", async () => {
    const { pool } = api.database;
    const entry = {
      principal: "ana",
      action: "rollout.resume",
      object: "rollout/demo/1",
      outcome: "accepted" as const,
    };
    await audit(pool, { ...entry, detail: { reason: "mended", changed: true } }, new Date(Date.now() + 60_000));
    await pool.query("update rollouts set holds = '{}', state = 'running', reason = 'wave rest'");
    await pool.query("update waves set state = 'running', size = 240 where k = 1");
    const { items } = schemas.rolloutLog.parse(await log());
    expect(items.map(({ says }) => says)).toMatchInlineSnapshot(`
      [
        "ana: resume: mended",
        "wave rest: running, 240 hosts",
        "pause cleared (operator)",
        "running: wave rest",
        "paused (operator): db on fire",
        "paused: paused by ana",
      ]
    `);
    const hosts = await log("?kinds=host&limit=3");
    expect(hosts.items.map(({ says }) => says)).toEqual([
      "us-web-000299 cancelled (updater_missing): no linked updater",
      "us-web-000298 rolled_back (health): otlp/backend newly unhealthy",
      "us-web-000297 failed (no_data): silent since health_wait began",
    ]);
  });
  it("is paged without gaps or duplicates, even if entries have the same time", async () => {
    const whole = (await log("?kinds=state,hold,wave,control,host&limit=500")).items;
    const seen: unknown[] = [];
    let next: string | null = "";
    while (next !== null) {
      const page: Awaited<ReturnType<typeof log>> = await log(
        `?kinds=state,hold,wave,control,host&limit=17${next === "" ? "" : `&cursor=${next}`}`,
      );
      seen.push(...page.items);
      next = page.next;
    }
    const finished = (COUNT / 100) * FINAL_PHASES.reduce((sum, phase) => sum + PER_HUNDRED[phase], 0);
    const begun = COUNT - (COUNT / 100) * PER_HUNDRED.pending;
    expect(seen).toEqual(whole);
    expect(seen).toHaveLength(6 + finished + begun);
  });
});

describe("the next wave", () => {
  it("lists the hosts that the engine would take, without those that cannot be offered", async () => {
    const { pool } = api.database;
    await pool.query(
      `delete from wanted;
       insert into wanted (host, fleet, fleet_reason, commit) select host, fleet, '', 'c1' from targets;
       insert into agents (uid, kind, kind_reason, credential, host_name, capabilities, collector_uid, link)
       select gen_random_uuid(), 'updater', '', 'token:t', host_name, 8, host, 'linked' from targets where ord <> 1`,
    );
    await pool.query("update waves set state = 'waiting_approval' where k = 1");
    const next = schemas.nextWave.parse(await read("/next-wave"));
    expect(next).toMatchObject({ wave: { k: 1, name: "rest" }, count: 119, offline: 12, skipped: 1 });
    expect(next.hosts).toHaveLength(schemas.NEXT_HOSTS_LISTED);
    expect(next.hosts.slice(0, 2)).toMatchObject([
      { host: "us-web-000000", connected: false },
      { host: "us-web-000002", connected: true },
    ]);
    await pool.query("update waves set state = 'running' where k = 1");
    expect(await read("/next-wave")).toEqual({ wave: null, count: 0, offline: 0, skipped: 0, hosts: [] });
  });
});

describe("ten thousand targets", () => {
  it("fit in one response of at most 1 MB, and can be searched", async () => {
    const { pool } = api.database;
    await pool.query(
      "delete from attempts; delete from targets; delete from waves; delete from rollouts; delete from agents",
    );
    await insertManyTargets(pool, 10_000);
    const answer = await api.app.inject({ url: "/api/v1/rollouts/demo/1/rows", headers: api.as.viewer });
    expect(answer.json<Rows>()).toMatchObject({ matching: 10_000, next: null });
    expect(Buffer.byteLength(answer.body)).toBeLessThanOrEqual(1_000_000);
    const found = await api.app.inject({ url: "/api/v1/search?q=0099", headers: api.as.viewer });
    expect(found.json<{ items: unknown[] }>().items).toHaveLength(8);
  });
});
