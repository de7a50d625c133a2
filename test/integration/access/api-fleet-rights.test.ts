/**
 * Every route of the OpenAPI document, called by a team that has roles on `demo` only. The expectations do not come from
 * the server's table of scopes, so a wrong entry there fails here.
 */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { appendEvent } from "../../../src/store/events.ts";
import { followEvents } from "../../support/event-stream.ts";
import { createToken, sessionOf } from "../../support/fleet-tokens.ts";
import { HOSTS, insertHosts, insertRollout, insertSnapshot } from "../../support/rows/api-rows.ts";
import { insertFleetPages } from "../../support/rows/fleet-rows.ts";
import {
  insertOtherFleet,
  insertSharedFailures,
  insertViolation,
  OTHER,
  OTHER_MARK,
} from "../../support/rows/other-fleet.ts";
import { insertSharedLogs, insertTeamLogs, LOGGED_AT } from "../../support/rows/team-logs.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";
import { CONFIG, object } from "../../support/worlds/git-repository.ts";
import { createWholeApi } from "../../support/worlds/whole-api.ts";
import { pauseInstallation } from "../../../src/store/restore.ts";
import { transaction } from "../../../src/store/database.ts";

type Headers = Record<string, string>;
type Operation = { security?: unknown[]; parameters?: { name: string; in: string; required?: boolean }[] };
type Route = Operation & { call: string };
type Values = Record<string, string>;

const COMMON = {
  n: "1",
  kind: "Fleet",
  control: "pause",
  commit: "a".repeat(40),
  facets: "true",
  offlineSeconds: "3600",
  id: OTHER.credential,
};
const OWN: Values = {
  ...COMMON,
  fleet: "demo",
  name: "demo",
  uid: HOSTS.edge,
  agent: HOSTS.edge,
  host: "edge-1",
  q: "e",
};
const FOREIGN: Values = {
  ...COMMON,
  fleet: "zebra",
  name: "zebra",
  uid: OTHER.host,
  agent: OTHER.host,
  host: "zebra-1",
  q: "zebra",
};
const BEFORE_WALK = `to=${new Date(LOGGED_AT.getTime() + 1).toISOString()}`;
/** Write requests that change no fleet. */
const HARMLESS = ["POST /session", "DELETE /session", "POST /gitops/sync", "POST /gitops/preview"];

let api: TestApi;
let routes: Route[];
/** The team's token. It has the admin role on its fleets, so a refusal can only be due to the fleet. */
let team: Awaited<ReturnType<typeof createToken>>;
let oncall: Headers;
let alone: Record<string, unknown>;

function send(line: string, headers: Headers, payload?: object) {
  const [method, path] = line.split(" ");
  return api.app.inject({ method: method as "GET", url: `/api/v1${path}`, headers, ...(payload && { payload }) });
}
const statusOf = async (...request: Parameters<typeof send>) => (await send(...request)).statusCode;

function fill({ call, parameters = [] }: Route, path: Values, query: Values, withOptional = false): string {
  const pairs = parameters
    .filter(
      (it) => it.in === "query" && (it.required === true || (withOptional && it.name in query && it.name !== "kind")),
    )
    .map(({ name }) => `${name}=${query[name]}`);
  // Reading a host's logs is audited, so exclude the entries that this test itself adds.
  if (call.startsWith("GET /audit")) pairs.push(BEFORE_WALK);
  return `${call.replaceAll(/\{(\w+)\}/g, (_, name: string) => path[name] ?? "none")}?${pairs.join("&")}`;
}

const isRead = ({ call }: Route): boolean => call.startsWith("GET ");
const namesFleet = ({ call }: Route): boolean => /\/(fleets|rollouts|agents)\/\{/.test(call);

/** Calls every GET route with the team's and the other fleet's values, in both the path and the query. */
async function readEverything(headers: Headers): Promise<Record<string, unknown>> {
  const lines = routes
    .filter(isRead)
    .flatMap((route) =>
      [OWN, FOREIGN].flatMap((path) =>
        [OWN, FOREIGN].flatMap((query) => [fill(route, path, query), fill(route, path, query, true)]),
      ),
    );
  const answers: Record<string, unknown> = {};
  for (const line of new Set([...lines, `GET /search?q=${OTHER.host}`, "GET /search?q=%231"])) {
    const answer = await send(line, headers);
    expect(answer.statusCode, line).toBeLessThan(500);
    answers[line] = answer.body
      .replaceAll(String(answer.headers["x-request-id"]), "")
      .replaceAll(/\d{4}-[\d-]+T[\d:.]+Z|"appliedAgeS":\d+/g, "TIME");
  }
  return answers;
}

beforeAll(async () => {
  api = await createWholeApi();
  const { pool } = api.database;
  for (const insert of [insertHosts, insertSnapshot, insertRollout, insertFleetPages, insertSharedFailures])
    await insert(pool);
  await insertTeamLogs(pool, "demo", HOSTS.edge, HOSTS.edgeUpdater);
  await insertSharedLogs(pool);
  await insertViolation(pool, "demo", 1);
  await pool.query("insert into git_history (head, generation) select seen_commit, generation from gitops_state");
  const { paths } = (await send("GET /openapi.json", {})).json<{ paths: Record<string, Record<string, Operation>> }>();
  routes = Object.entries(paths)
    .flatMap(([path, operations]) =>
      Object.entries(operations).map(([method, it]) => ({
        ...it,
        call: `${method.toUpperCase()} ${path.replace("/api/v1", "")}`,
      })),
    )
    // The event stream does not end, and has its own test.
    .filter(({ security, call }) => security?.length !== 0 && call !== "GET /events");
  team = await createToken(api, "api", { fleetRoles: [{ role: "admin", fleets: ["de*", "zebr", "ebra"] }] });
  oncall = (await createToken(api, "api", { role: "viewer", fleetRoles: [{ role: "operator", fleets: ["demo"] }] }))
    .headers;
  alone = await readEverything(team.headers);
  await insertOtherFleet(pool);
});
afterAll(() => api.close());

describe("every route", () => {
  it("answers a read as if the other fleet did not exist", async () => {
    const answers = await readEverything(team.headers);
    expect(answers).toEqual(alone);
    // An error may repeat the name that the request gave.
    const leaks = Object.entries(answers).filter(
      ([line, body]) =>
        OTHER_MARK.test(String(body)) && !(OTHER_MARK.test(line) && /"status":4\d\d/.test(String(body))),
    );
    expect(leaks).toEqual([]);
  });

  it.each([
    "agents",
    "fleets",
    "rollouts",
    "overview",
    "freezes",
    "gitops/objects",
    "gitops/issues",
    "gitops/status",
    "search?q=e",
    "system",
    `audit?${BEFORE_WALK}`,
    "audit/export",
    "notifications",
    "host-credentials?host=zebra-1",
    `agents/${HOSTS.edge}`,
  ])("shows the other fleet to a global viewer in /%s", async (path) => {
    expect((await send(`GET /${path}`, oncall)).body).toMatch(OTHER_MARK);
  });

  it.each([
    "agents",
    "fleets",
    "rollouts",
    "overview",
    "gitops/objects",
    "gitops/issues",
    "gitops/status",
    "search?q=e",
    "notifications",
  ])("shows the team its fleet in /%s", async (path) => {
    expect((await send(`GET /${path}`, team.headers)).body).toContain('"demo"');
  });

  it("plans files that select every host without showing another fleet's", async () => {
    const content = [
      object("Blueprint", "base", `{config: ${CONFIG}}`),
      object("Fleet", "demo", "{selector: {}, blueprint: base}"),
    ].join("---\n");
    const plan = (headers: Headers) =>
      send("POST /gitops/preview", headers, { files: [{ path: "all.yaml", content }], diff: true });
    expect((await plan(oncall)).body).toMatch(/zebra-1/);
    const shown = await plan(team.headers);
    expect(shown.json()).toMatchObject({ valid: true, fleets: [{ fleet: "demo" }], hidden: { fleets: 1 } });
    expect(shown.body).not.toMatch(OTHER_MARK);
  });

  it("lets the team read its own fleet like a global admin", async () => {
    for (const line of routes
      .filter(isRead)
      .filter(namesFleet)
      .map((route) => fill(route, OWN, OWN)))
      expect(await statusOf(line, team.headers), line).toBe(await statusOf(line, api.as.admin));
  });

  it("refuses and audits each change to the other fleet or to the installation", async () => {
    const changes = routes.filter((route) => !isRead(route) && !HARMLESS.includes(route.call));
    expect(changes.length).toBeGreaterThan(35);
    const refusals = async () =>
      (await api.database.pool.query("select from audit where outcome = 'refused'")).rowCount ?? 0;
    for (const headers of [team.headers, await sessionOf(api, team.headers), oncall])
      for (const route of changes) {
        const before = await refusals();
        const body = { reason: "test", ...(route.call.includes("/freezes") && { fleet: OTHER.fleet }) };
        const { code } = (await send(fill(route, FOREIGN, FOREIGN), headers, body)).json<{ code: string }>();
        const isHidden = headers !== oncall && /\/(agents|host-credentials)\//.test(route.call);
        expect([code, (await refusals()) - before], route.call).toEqual([isHidden ? "not_found" : "forbidden", 1]);
      }
    expect(api.calls).toEqual([]);
  });

  it("lets each change to the team's own fleet reach validation", async () => {
    for (const route of routes.filter((it) => !isRead(it) && namesFleet(it)))
      expect(await statusOf(fill(route, OWN, OWN), team.headers, { reason: 7 }), route.call).toBe(400);
  });

  it("requires a global role if it declares no scope", async () => {
    const more = await createTestApi({
      world: { database: api.database, controls: { control: api.control } },
      tokens: false,
      guarded: () => [async (app) => void app.get("/fleets/:name/new", async () => ({}))],
    });
    const answers = await Promise.all(
      [team.headers, oncall].map((headers) => more.app.inject({ url: "/api/v1/fleets/demo/new", headers })),
    );
    await more.close();
    expect(answers.map((it) => it.statusCode)).toEqual([403, 200]);
  });
});

type Entry = { seq: string; action: string; object: string; token: unknown; detail: object };
type Note = { id: string; kind: string; data: object; state: string; deliveries: unknown[] };

/** Follows the cursor through small pages, each of which must be full. */
async function readPages<T>(path: string, headers: Headers, limit = 2): Promise<T[]> {
  const all: T[] = [];
  for (let cursor = ""; ;) {
    const page = await send(`GET ${path}&limit=${limit}${cursor}`, headers);
    const { items, next } = page.json<{ items: T[]; next: string | null }>();
    all.push(...items);
    if (cursor !== "") expect(items).not.toEqual([]);
    if (next === null) return all;
    expect(items).toHaveLength(limit);
    cursor = `&cursor=${next}`;
  }
}
const newestEntry = async (headers: Headers) =>
  (await send("GET /audit?limit=1", headers)).json<{ items: Entry[] }>().items[0];

describe("a team's logs", () => {
  it("contain its audit entries, both paginated and exported", async () => {
    const entries = await readPages<Entry>(`/audit?${BEFORE_WALK}`, team.headers);
    expect(entries.map(({ object }) => object)).toEqual([
      `agent/${HOSTS.edgeUpdater}`,
      HOSTS.edge,
      "fleet/demo",
      "fleet/demo",
      "fleet/demo",
      "rollout/demo/1",
    ]);
    const { body } = await send(`GET /audit/export?${BEFORE_WALK}`, team.headers);
    expect(JSON.parse(`[${body.trim().replaceAll("\n", ",")}]`)).toEqual(entries.toReversed());
    // By now the log also has the refusals from the `every route` tests.
    for (const path of ["audit?limit=500", "audit/export"])
      expect((await send(`GET /${path}`, team.headers)).body).not.toMatch(OTHER_MARK);
    expect(await statusOf("GET /audit/verify", team.headers)).toBe(403);
    expect((await send("GET /audit/verify", oncall)).json()).toMatchObject({ ok: true });
  });

  it("contain its notifications and its part of shared ones, without receivers", async () => {
    const notes = await readPages<Note>("/notifications?", team.headers);
    expect(notes).toMatchObject([
      { kind: "gates_weakened", data: { count: 2, gates: [], fleets: { demo: 2 } } },
      { kind: "gates_weakened", data: { count: 1, gates: [{ fleet: "demo" }] } },
      { kind: "invalid_revision", data: { commit: "c2", first: null } },
      { kind: "restore_detected", data: { fleet: "demo" } },
      { kind: "rollout_paused", data: { fleet: "demo" }, state: "failed", deliveries: [] },
    ]);
    const all = await readPages<Note>("/notifications?", oncall);
    expect(all).toHaveLength(9);
    for (const { id } of all)
      expect((await send(`GET /notifications/${id}`, team.headers)).json()).toEqual(
        notes.find((it) => it.id === id) ?? expect.objectContaining({ code: "not_found" }),
      );
  });

  it("merge several fleets in order, and omit server-wide entries even for the pattern *", async () => {
    const { headers } = await createToken(api, "api", { fleetRoles: [{ role: "viewer", fleets: ["*"] }] });
    const [entries, all] = [
      await readPages<Entry>(`/audit?${BEFORE_WALK}`, headers, 5),
      await readPages<Entry>(`/audit?${BEFORE_WALK}`, oncall, 5),
    ];
    const ofFleets = all.filter(({ object }) => !["commit:c1", "api/zebra", "installation"].includes(object));
    expect(entries.map(({ seq }) => seq)).toEqual(ofFleets.map(({ seq }) => seq));
    const notes = (await readPages<Note>("/notifications?", oncall)).filter(({ kind }) => kind !== "disk_low");
    expect((await readPages<Note>("/notifications?", headers)).map(({ id }) => id)).toEqual(notes.map(({ id }) => id));
  });

  it("contain the refused requests for its fleet, but no invalid credentials and no addresses", async () => {
    const { id, headers } = await createToken(api, "api", {
      name: "outsider",
      fleetRoles: [{ role: "operator", fleets: ["other"] }],
    });
    for (const path of ["/rollouts/demo/1/pause", `/agents/${HOSTS.edge}/restart`, "/freezes"]) {
      await send(`POST ${path}`, headers, { fleet: "demo" });
      await send("GET /fleets/demo", { authorization: "Bearer myr_api_unknown" });
      const entry = await newestEntry(team.headers);
      expect(entry).toMatchObject({ object: `/api/v1${path}`, token: { id, name: "outsider" } });
      expect(entry?.detail).not.toHaveProperty("address");
    }
  });

  it("contain the deletion of one of its hosts", async () => {
    const uid = "0190a000-0000-7000-8000-0000000000dd";
    await api.database.pool.query(`
      insert into agents select (jsonb_populate_record(a, '{"uid": "${uid}", "host_name": "gone-1"}')).*
        from agents a where uid = '${HOSTS.core}';
      insert into wanted (host, fleet, commit) values ('${uid}', 'demo', 'c1')`);
    expect(await statusOf(`DELETE /agents/${uid}`, team.headers, { reason: "sold" })).toBe(200);
    expect(await newestEntry(team.headers)).toMatchObject({ action: "agents.delete", token: { id: team.id } });
  });
});

it.each([
  ["viewer", "GET /depots", {}, { role: "viewer", scope: "global" }],
  ["admin", "GET /tokens/api", {}, { role: "admin", scope: "global" }],
  ["admin", "GET /fleets/zebra", {}, { role: "viewer", scope: "fleet", fleet: "zebra" }],
  ["viewer", "POST /rollouts/demo/1/pause", {}, { role: "operator", scope: "fleet", fleet: "demo" }],
  ["operator", `DELETE /agents/${HOSTS.edge}`, {}, { role: "admin", scope: "fleet" }],
  ["viewer", "POST /gitops/sync", {}, { role: "operator", scope: "fleet" }],
  ["viewer", "POST /freezes", {}, { role: "operator", scope: "global" }],
  ["viewer", "POST /freezes", { fleet: "demo" }, { role: "operator", scope: "fleet", fleet: "demo" }],
])("tells a fleet %s of demo which role %s with body %j requires", async (role, line, body, missing) => {
  const { headers } = await createToken(api, "api", { fleetRoles: [{ role, fleets: ["demo"] }] });
  const answer = await send(line, headers, line.startsWith("GET") ? undefined : body);
  expect([answer.statusCode, answer.json<{ missing: unknown }>().missing]).toEqual([403, missing]);
});

it("gives an updater the fleet of its host, and an unassigned host none", async () => {
  const { headers } = await createToken(api, "api", { fleetRoles: [{ role: "operator", fleets: ["z*a"] }] });
  const { items } = (await send("GET /agents", headers)).json<{ items: { uid: string }[] }>();
  const own = [OTHER.host, OTHER.updater, OTHER.installing, OTHER.namesake];
  expect(items.map(({ uid }) => uid).toSorted()).toEqual(own);
  for (const uid of own) expect(await statusOf(`HEAD /agents/${uid}`, headers)).toBe(200);
  for (const uid of [OTHER.unassigned, HOSTS.edgeUpdater])
    expect(await statusOf(`HEAD /agents/${uid}`, headers)).toBe(404);

  const revoke = () => statusOf(`POST /host-credentials/${OTHER.credential}/revoke`, headers, { reason: "lost" });
  const clone = (id: string | null) =>
    api.database.pool.query("update agents set host_credential = $1 where uid = $2", [id, HOSTS.core]);
  await clone(OTHER.credential);
  expect(await revoke()).toBe(403);
  await clone(null);
  expect(await revoke()).toBe(200);
  expect(await newestEntry(headers)).toMatchObject({ action: "hosts.revoke" });
});

it("lets a global viewer operate only its own fleet", async () => {
  expect(await statusOf("POST /rollouts/demo/1/pause", oncall, {})).toBe(200);
  expect(await statusOf(`GET /agents/${HOSTS.edge}/failure-logs`, oncall)).toBe(200);
  expect(await statusOf(`GET /agents/${OTHER.host}/failure-logs`, oncall)).toBe(403);
  expect(await statusOf(`DELETE /agents/${HOSTS.edge}`, oncall, { reason: "test" })).toBe(403);
});

it.each([
  {
    cause: "a host has moved there",
    change: `update wanted set fleet = $1 where host = '${HOSTS.edge}'`,
    values: ["zebra", "demo"],
  },
  {
    cause: "it took over the fleet",
    change: "update fleets set former_names = $1 where name = 'zebra'",
    values: [{ demo: 1 }, {}],
  },
])("refuses a rollback that changes the other fleet because $cause", async ({ change, values: [during, after] }) => {
  const paths = ["/rollouts/demo/1/rollback", "/fleets/demo/rollback", "/rollouts/demo/1/abort"];
  const statuses = () => Promise.all(paths.map((path) => statusOf(`POST ${path}`, oncall, { reason: "test" })));
  await api.database.pool.query(change, [during]);
  expect(await statuses()).toEqual([403, 403, 200]);
  const refusal = await send("GET /fleets/demo/rollback", team.headers);
  expect([refusal.statusCode, OTHER_MARK.test(refusal.body)]).toEqual([403, false]);
  await api.database.pool.query(change, [after]);
  expect(await statuses()).toEqual([200, 200, 200]);
});

it("lets no fleet role set or lift the global freeze", async () => {
  const { headers } = await createToken(api, "api", { fleetRoles: [{ role: "admin", fleets: ["*"] }] });
  expect(await statusOf("POST /freezes", api.as.admin, { reason: "incident" })).toBe(200);
  for (const who of [headers, oncall]) {
    expect(await statusOf("POST /freezes", who, { reason: "mine" })).toBe(403);
    expect(await statusOf("POST /freezes/lift", who, {})).toBe(403);
    expect(await statusOf("POST /freezes", who, { fleet: "demo", reason: "mine" })).toBe(200);
    expect((await send("POST /freezes/lift", who, { fleet: "demo" })).json()).toMatchObject({
      lifted: [{ fleets: ["demo"] }],
      remaining: [{ fleets: null }],
    });
  }
  expect((await send("GET /freezes", team.headers)).json()).toMatchObject({ items: [{ fleets: null, active: true }] });
});

it("streams no event of another fleet or an unknown topic, and no details of shared topics", async () => {
  const stream = await followEvents(await api.app.listen({ host: "127.0.0.1", port: 0 }), team.token);
  for (const topic of ["rollout:zebra/1", "fleet:zebra", "notices", "zebra", "gitops", "depots"])
    await appendEvent(api.database.pool, topic, { fleet: "zebra" });
  await appendEvent(api.database.pool, "rollout:demo/9", { n: 9 });
  await stream.until("the last event", async () => stream.changes.some(({ n }) => n === 9), 60_000);
  await stream.close();
  expect(JSON.stringify(stream.changes)).not.toMatch(OTHER_MARK);
  expect(stream.changes.map(({ topic }) => topic)).toContain("depots");
});

it("ends a limited session on sign-out", async () => {
  const session = await sessionOf(api, team.headers);
  expect((await send("GET /me", session)).json()).toMatchObject({ fleetsOnly: true, fleetRoles: [{ role: "admin" }] });
  expect([await statusOf("DELETE /session", session), await statusOf("GET /me", session)]).toEqual([204, 401]);
});

it.each([
  {},
  { fleetRoles: [] },
  ...[[], [""], ["Web"], ["w%"]].map((fleets) => ({ fleetRoles: [{ role: "viewer", fleets }] })),
])("rejects a token with %j", async (rights) => {
  expect(await statusOf("POST /tokens/api", api.as.admin, { name: "bad", ...rights })).toBe(400);
});

it("shows a pause after a restore without naming the other fleet's host that caused it", async () => {
  await transaction(api.database.pool, (tx) => pauseInstallation(tx, "zebra-7 reports an update", new Date()));
  const answers = JSON.stringify(await readEverything(team.headers));
  expect(answers).toContain("may have been restored");
  expect(answers).not.toContain("zebra-7");
  expect((await send("GET /system", oncall)).body).toContain("zebra-7");
});

it("a role on a reused name does not control the rollouts of the renamed fleet that had it", async () => {
  await api.database.pool.query(
    `insert into rollouts (fleet, n, kind, wanted_key, commit, policy, next_fleet_n)
       values ('demo', 70, 'change', 'key', 'commit', '{}', 71), ('theirs', 1, 'change', 'key', 'commit', '{}', 2);
     insert into fleets (name, former_names) values ('legacy', '{"demo": 70}'), ('demo', '{"theirs": 1}')
       on conflict (name) do update set former_names = excluded.former_names`,
  );
  // The body is invalid, so a permitted request gets 400.
  const ask = (path: string) => statusOf(`POST /rollouts/${path}`, team.headers, { reason: [] });
  for (const control of ["pause", "resume", "abort"])
    expect([await ask(`demo/70/${control}`), await ask(`theirs/1/${control}`)]).toEqual([403, 400]);
});
