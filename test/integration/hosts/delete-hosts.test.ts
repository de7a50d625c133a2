/** Deleting hosts and resolving reused host names, through myrctl and the API. */
import { randomUUID } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { runMyrctl } from "../../../src/cli/program.ts";
import { myrctl } from "../../support/myrctl.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";
import { POLICY } from "../../support/rows/api-rows.ts";

let api: TestApi;
let folder: string;
let env: NodeJS.ProcessEnv;
beforeAll(async () => {
  api = await createTestApi({ now: () => new Date() });
  folder = await mkdtemp(join(tmpdir(), "delete-hosts-"));
  const server = await api.app.listen({ host: "127.0.0.1", port: 0 });
  env = { MYRIARCH_SERVER: server, MYRIARCH_TOKEN_FILE: join(folder, "token") };
  await writeFile(join(folder, "token"), api.tokens.admin, { mode: 0o600 });
});
afterAll(async () => {
  await api.close();
  await rm(folder, { recursive: true });
});

const run = (line: string) => myrctl(line.split(" "), env);
const column = async (sql: string, ...values: unknown[]): Promise<unknown[]> =>
  (await api.database.pool.query<unknown[]>({ text: sql, values, rowMode: "array" })).rows.map(([first]) => first);
const remaining = (prefix: string) => column("select host_name from agents where host_name ^@ $1 order by 1", prefix);

/** Adds a host to the fleet named by the first word of `name`. The hours are time spent offline; 0 means connected. */
async function addHost(name: string, collectorHours: number, updaterHours = collectorHours, link = "linked") {
  const [collector, updater, fleet] = [randomUUID(), randomUUID(), name.split("-")[0]];
  const insert = `insert into agents (uid, kind, kind_reason, credential, host_name, connected, last_seen_at, link, collector_uid)
    values ($1, $2, '', 'token:t', $3, $4::int = 0, now() - $4 * interval '1 hour', $5, $6)`;
  await column(insert, collector, "collector", name, collectorHours, "none", null);
  await column(insert, updater, "updater", name, updaterHours, link, collector);
  await column("insert into fleets (name) values ($1) on conflict do nothing", fleet);
  await column("insert into wanted (host, fleet, commit) values ($1, $2, 'c')", collector, fleet);
  return { collector, updater };
}

async function beginUpdate(fleet: string, ...hosts: string[]): Promise<void> {
  await column(
    `with rollout as (insert into rollouts (fleet, n, kind, wanted_key, commit, state, reason, next_what, policy)
         values ($1, 1, 'change', $1, 'c', 'running', '', '', $3)),
       target as (insert into targets (fleet, n, host, host_name, ord, to_version)
         select $1, 1, host, $1, ord, '2' from unnest($2::uuid[]) with ordinality as h (host, ord))
     insert into attempts (fleet, n, host, attempt, direction, phase) select $1, 1, unnest($2::uuid[]), 1, 'forward', 'offered'`,
    fleet,
    hosts,
    POLICY,
  );
}

test.each(["name", "collector", "updater"] as const)("deletes and audits both agents, given the %s", async (by) => {
  const host = { name: `one-${by}`, ...(await addHost(`one-${by}`, 0)) };
  expect(await run(`hosts delete ${host[by]} --reason sold`)).toMatchObject({ code: 0, err: "" });
  expect(await remaining(host.name)).toEqual([]);
  const audited = "select object from audit where action = 'agents.delete' and detail @> $1 order by seq";
  expect(await column(audited, { reason: "sold", hostName: host.name })).toEqual([host.collector, host.updater]);
});

test("deleting an updater with a rejected link keeps the collector", async () => {
  const { updater } = await addHost("claimed", 0, 0, "mismatch");
  expect(await run(`hosts delete ${updater} --reason x`)).toMatchObject({ code: 0 });
  expect(await column("select kind from agents where host_name = 'claimed'")).toEqual(["collector"]);
});

test("a host that is being updated needs a reason and force, even while its collector is down", async () => {
  await beginUpdate("busy", (await addHost("busy", 1, 0)).collector);
  expect((await run("hosts delete busy --reason x")).err).toContain("control_conflict");
  expect((await run("hosts delete busy --reason= --force")).err).toContain("reason_required");
  expect(await remaining("busy")).toHaveLength(2);
  expect(await run("hosts delete busy --reason x --force")).toMatchObject({ code: 0 });
  expect(await remaining("busy")).toEqual([]);
  expect(await column("select phase from attempts where fleet = 'busy'")).toEqual(["cancelled"]);
});

test("a reused name means the current host for reading, and is refused for deleting", async () => {
  const [old, recent] = [await addHost("reused", 9), await addHost("reused", 2)];
  expect((await run("get agent reused")).out).toContain(recent.collector);
  const current = await addHost("reused", 5, 0);
  await beginUpdate("reused", old.collector, current.collector);
  for (const command of [
    "explain agent reused",
    "describe agent reused",
    "get agent reused",
    "describe rollout reused/1/reused",
  ]) {
    const { code, err } = await run(command);
    expect(code, err).toBe(0);
    expect(err).toMatch(new RegExp(`connected host, ${current.collector}.*older.*${old.collector}`));
  }
  expect(await run("hosts delete reused --reason x --force")).toMatchObject({ code: 2 });
  expect(await remaining("reused")).toHaveLength(6);
  await addHost("reused", 0);
  expect(await run("explain agent reused")).toMatchObject({ code: 2, out: "" });
});

test("prunes only this fleet's hosts whose agents have all been offline long enough", async () => {
  for (let k = 0; k < 100; k++) await addHost(`pods-gone-${k}`, 5);
  await beginUpdate("pods", (await addHost("pods-updating", 5)).collector);
  await Promise.all([addHost("pods-a", 5, 0), addHost("pods-b", 5, 2), addHost("pods-c", 0, 5), addHost("other", 5)]);
  const bare = await addHost("pods-bare", 5, 5, "none");
  await column("delete from agents where uid = $1", bare.collector);
  await column(
    "insert into first_installs (updater, fleet, fleet_reason, state, message, since) values ($1, 'pods', '', 'failed', '', now())",
    bare.updater,
  );
  const prune = "hosts prune --fleet pods --offline-for 3h";
  expect(JSON.parse((await run(`${prune} --dry-run --json`)).out)).toHaveLength(102);
  for (const flags of ["--yes", "--reason x", "--dry-run --offline-for 3"])
    expect((await run(`${prune} ${flags}`)).code).toBe(2);
  expect((await run("hosts prune --fleet typo --dry-run")).err).toContain("not_found");
  expect(await run(`${prune} --reason x --yes`)).toMatchObject({ code: 0, out: "Deleted 102 hosts of fleet pods.\n" });
  expect(await remaining("pods")).toEqual(["pods-a", "pods-a", "pods-b", "pods-b", "pods-c", "pods-c"]);
  expect(await remaining("other")).toHaveLength(2);
  expect(await column("select phase from attempts where fleet = 'pods'")).toEqual(["cancelled"]);
});

test("prunes only the hosts that the user confirmed and that are still offline", async () => {
  const [{ updater }] = [await addHost("ask-back", 5), await addHost("ask-gone", 5)];
  const lines: string[] = [];
  const print = (line: string): void => void lines.push(line);
  const prune = (ask: () => Promise<string>) =>
    runMyrctl("hosts prune --fleet ask --reason x".split(" "), env, { out: print, err: print, ask }, "1.2.3");
  expect(await prune(async () => "")).toBe(1);
  expect(await remaining("ask")).toHaveLength(4);
  const code = await prune(async () => {
    await column("update agents set connected = true where uid = $1", updater);
    await addHost("ask-unseen", 5);
    return "y";
  });
  expect(code).toBe(0);
  expect(lines.at(-1)).toContain("Kept ask-back");
  expect(await remaining("ask")).toEqual(["ask-back", "ask-back", "ask-unseen", "ask-unseen"]);
});
