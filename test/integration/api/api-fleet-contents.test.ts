/** What runs in a fleet: hosts by commit, pipelines, versions over time, and the figures of its card. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { z } from "zod";
import type * as schemas from "../../../src/domain/api-schemas/fleet.ts";
import { recordVersions } from "../../../src/store/fleet/version-history.ts";
import { HOSTS, insertHosts, insertRollout, insertSnapshot } from "../../support/rows/api-rows.ts";
import { COMMITS, gatewayHost, insertGateway } from "../../support/rows/fleet-contents.ts";
import { SECRET } from "../../support/rows/fleet-rows.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";

let api: TestApi;
beforeAll(async () => {
  api = await createTestApi();
  for (const insert of [insertHosts, insertSnapshot, insertRollout, insertGateway]) await insert(api.database.pool);
});
afterAll(() => api.close());

const ask = (url: string) => api.app.inject({ url: `/api/v1/fleets${url}`, headers: api.as.viewer });
async function read<S extends z.ZodType>(url: string): Promise<z.output<S>> {
  const answer = await ask(url);
  expect(answer.statusCode, answer.body).toBe(200);
  return answer.json();
}
const query = (sql: string, values: unknown[] = []) => api.database.pool.query(sql, values);

it("lists each fleet with its data flow and the progress of its rollout", async () => {
  const { items } = await read<typeof schemas.fleets>("");
  expect(items.find(({ name }) => name === "gateway")).toMatchObject({
    flow: {
      reporting: 3,
      stalled: 0,
      signals: [
        { signal: "traces", accepted: 30, sent: 0 },
        { signal: "logs", accepted: 300, refused: 0, sent: 594, failed: 6 },
      ],
    },
    rollout: { n: 1, total: 5, back: 0, counts: { succeeded: 1, pending: 4, failed: 0 } },
  });
  expect(items.find(({ name }) => name === "demo")?.flow).toEqual({ reporting: 0, stalled: 0, signals: [] });
});

it.each([
  [[], false],
  [["logs"], false],
  [["logs", "traces", "metrics"], true],
  [null, true],
])("a collector that reports healthy with the pipelines %j is counted as healthy: %s", async (pipelines, isHealthy) => {
  await query("update configs set pipelines = '{logs,traces}'");
  await query("update agents set pipelines = $2 where uid = $1", [gatewayHost(2), pipelines]);
  const get = async (url: string) => (await api.app.inject({ url: `/api/v1${url}`, headers: api.as.viewer })).json();
  const missing = isHealthy ? 0 : 1;
  expect(await get(`/agents/${gatewayHost(2)}`)).toMatchObject({ health: { ok: isHealthy } });
  expect(await get("/fleets/gateway")).toMatchObject({ healthy: 4 - missing });
  expect(await get("/overview")).toMatchObject({ counts: { healthyCollectors: 5 - missing } });
  expect(await get("/agents?fleet=gateway&connected=true&healthy=false")).toMatchObject({ matching: missing });
});

it("does not blame the version for a blocked configuration", async () => {
  const held = { n: 1, wantedKey: "g1", because: "ana aborted it", at: "2026-11-29T02:00:00.000Z" };
  await query("update fleets set held = $1 where name = 'gateway'", [JSON.stringify(held)]);
  const sentence = (await read<typeof schemas.fleet>("/gateway")).held?.sentence;
  expect(sentence).toContain(held.because);
  expect(sentence).not.toContain("0.162.0");
});

describe("pipelines", () => {
  const pipelinesOf = (k: number) => read<typeof schemas.fleetPipelines>(`/gateway/pipelines?agent=${gatewayHost(k)}`);

  it("come from the applied configuration, with line numbers that match the masked YAML", async () => {
    const { source, yaml, components, pipelines } = await pipelinesOf(2);
    expect(source).toBe("applied");
    expect(yaml).not.toContain(SECRET);
    expect(pipelines.map(({ id }) => id)).toEqual(["logs", "logs/audit", "metrics", "traces"]);
    const { first = 0, last = 0 } = components.find(({ id }) => id === "otlphttp")?.lines ?? {};
    expect(yaml?.split("\n").slice(first - 1, last)).toEqual([
      "  otlphttp:",
      "    endpoint: https://old.example.com/gw-2",
      "    headers:",
      "      x-team: [masked]",
    ]);
  });
  it("come from the desired configuration if none is applied, and name that source", async () => {
    expect(await pipelinesOf(5)).toMatchObject({ source: "desired", yaml: expect.stringContaining("new.example.com") });
    expect(await read(`/demo/pipelines?agent=${HOSTS.edge}`)).toMatchObject({ yaml: null, pipelines: [] });
  });
});

it("groups hosts by commit although each has its own configuration", async () => {
  const groups = async () =>
    (await read<typeof schemas.fleetCommits>("/gateway/commits")).items.map((it) => [it.state, it.commit, it.hosts]);
  expect((await read<typeof schemas.fleetCommits>("/gateway/commits")).items).toMatchObject([
    { state: "desired", commit: COMMITS.next, author: "ana", hosts: 1 },
    { state: "outdated", commit: COMMITS.old, hosts: 3, configurations: 3, example: { hostName: "gw-2" } },
    { state: "not_applied", commit: null, hosts: 1, configurations: 0 },
  ]);
  // A third commit replaces the desired state, and no host is known to have run the baseline.
  await query("update wanted set config_hash = null, commit = $1 where fleet = 'gateway'", [COMMITS.head]);
  await query(`update rollouts set baseline = baseline || '{"hasRun": false}' where fleet = 'gateway'`);
  expect(await groups()).toEqual([
    ["outdated", null, 3],
    ["outdated", COMMITS.next, 1],
    ["not_applied", null, 1],
  ]);
});

describe("the version history", () => {
  const historyOf = (url: string) => read<typeof schemas.versionHistory>(url);
  const rowsOf = async (fleet: string): Promise<unknown[]> =>
    (await query("select hosts from version_history where fleet = $1 order by at", [fleet])).rows.map((it) => it.hosts);
  const daysAgo = (days: number): Date => new Date(Date.now() - days * 86_400_000);

  it("starts with the counts at the start of the range, and ends with the present", async () => {
    expect((await historyOf("/gateway/version-history?hours=24")).series).toEqual([
      { version: "0.161.0", hosts: [3, 0, 0] },
      { version: "0.162.0", hosts: [1, 5, 5] },
    ]);
  });
  it("records only changes, including the last host leaving, and keeps one expired row", async () => {
    const { pool } = api.database;
    await recordVersions(pool, daysAgo(50));
    await recordVersions(pool, daysAgo(49));
    await query("update agents set version = '0.162.0' where uid = $1", [HOSTS.core]);
    await recordVersions(pool, daysAgo(40));
    expect(await rowsOf("demo")).toEqual([{ "0.161.0": 1, "0.162.0": 1 }, { "0.162.0": 2 }]);
    await query("update wanted set fleet = null where fleet = 'demo'");
    await recordVersions(pool, daysAgo(1));
    expect(await rowsOf("demo")).toEqual([{ "0.162.0": 2 }, {}]);
  });
  it("is downsampled when it is long", async () => {
    await query(
      `insert into version_history select 'prod', now() - k * interval '1 minute', jsonb_build_object('0.162.0', k)
         from generate_series(1, 3000) k`,
    );
    const { times, series } = await historyOf("/prod/version-history");
    expect(times.length).toBeGreaterThan(250);
    expect(times.length).toBeLessThanOrEqual(502);
    expect([series[0]?.hosts[0], series[0]?.hosts.at(-2)]).toEqual([3_000, 1]);
  });
});

it.each([
  ["/staging/commits", 200],
  ["/nobody/commits", 404],
  ["/nobody/version-history", 404],
  ["/gateway/version-history?hours=0", 400],
  ["/gateway/version-history?hours=721", 400],
  ["/gateway/pipelines", 400],
  ["/gateway/pipelines?agent=gw-1", 400],
  [`/staging/pipelines?agent=${gatewayHost(1)}`, 404],
])("GET /fleets%s answers %d", async (url, status) => {
  expect((await ask(url)).statusCode).toBe(status);
});
