/**
 * Real workers with default timeouts: sweeps and gates survive a worker's death, and a failing sweep affects nothing
 * else.
 */
import { once } from "node:events";
import { rename } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { editYaml } from "../../../src/demo/stage/repository.ts";
import type { Child } from "../../../src/embedded/child.ts";
import { readGitopsState } from "../../../src/store/gitops/gitops.ts";
import { WORKFLOW_IDS } from "../../../src/temporal/messages.ts";
import { readFailingWorkflows } from "../../../src/temporal/read-failing.ts";
import { eventually } from "../../support/eventually.ts";
import { prepareInstallation, type SmallInstallation } from "../../support/worlds/small-installation.ts";

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

const ONE = JSON.stringify({ status: "success", data: { resultType: "scalar", result: [0, "1"] } });
const CHECK = { name: "one", provider: "metrics", query: "1", condition: "result == 1" };
const POLICY = {
  waves: [
    { name: "canary", upTo: 1, analysis: [{ ...CHECK, initialDelay: "0", count: 1, interval: "1s" }] },
    { name: "rest", upTo: "100%", approval: "required" },
  ],
  healthWait: "1s",
};

let it: SmallInstallation;
let first: Child;
let queries = 0;
const closers: (() => Promise<unknown>)[] = [];
const poll = <T>(read: () => T) => expect.poll(read, { timeout: 180_000, interval: 200 });
const count = async (rows: string) => (await it.db.pool.query(`select from ${rows}`)).rowCount;
const commit = (version: string): Promise<string> =>
  it.repository.commit(version, async (work) => {
    await editYaml(join(work, "policies/demo.yaml"), ["spec"], POLICY);
    await editYaml(join(work, "fleets/demo.yaml"), ["spec", "version", "target"], version);
  });
/** Inserts a freeze, which the sweep `followFreezes` must announce. */
const addFreeze = (fleet: string) =>
  it.db.pool.query("insert into freezes (fleet, reason, set_by, starts_at) values ($1, 'test', 'ada', now())", [fleet]);
const pending = async (workflowId: string) => {
  const { raw } = await it.client.workflow.getHandle(workflowId).describe();
  return (raw.pendingActivities ?? []).map((activity) => ({
    name: activity.activityType?.name,
    pid: Number.parseInt(activity.lastWorkerIdentity ?? "", 10),
    timeoutMs: Number(activity.activityOptions?.heartbeatTimeout?.seconds) * 1_000,
  }));
};

beforeAll(async () => {
  it = await prepareInstallation(["0.160.0", "0.161.0", "0.162.0"], (close) => closers.push(close));
  const provider = createServer((_request, response) => {
    queries += 1;
    response.end(ONE);
  });
  await once(provider.listen(0, "127.0.0.1"), "listening");
  closers.push(async () => provider.close().closeAllConnections());
  const url = `http://127.0.0.1:${(provider.address() as AddressInfo).port}`;
  await editYaml(it.server.configFile, ["analysis", "providers"], [{ name: "metrics", url }]);
  await editYaml(it.server.configFile, ["gitops", "pollInterval"], "2s");
  [first] = await Promise.all([it.start("worker"), it.start("api")]);
  const until = (rows: string, wanted: number) => eventually(rows, async () => (await count(rows)) === wanted, 180_000);
  await eventually("the API is ready", async () => (await fetch(`${it.server.url}/readyz`).catch(() => undefined))?.ok);
  await it.simulate(2, () => undefined);
  await until("agents where link = 'linked' and kind = 'updater'", 2);
  await commit("0.160.0");
  await until("attempts where phase = 'succeeded'", 2);
  await commit("0.161.0");
  await until("rollouts where state = 'waiting_approval'", 1);
});
afterAll(async () => {
  for (const close of closers.toReversed()) await close();
});

test("when the worker that runs the sweeps and a rollout's gates is killed, the other one continues both", async () => {
  const held = async () => [...(await pending(WORKFLOW_IDS.sweeps)), ...(await pending("rollout/demo/1"))];
  const onFirst = (name: string): unknown => expect.objectContaining({ name, pid: first.pid });
  await poll(held).toEqual(expect.arrayContaining([onFirst("watchSweeps"), onFirst("watchGates")]));
  for (const { name, timeoutMs } of await held())
    if (name?.startsWith("watch") === true) expect(timeoutMs, name).toBeLessThanOrEqual(25_000);
  const second = await it.start("worker");
  await poll(() => count("workers")).toBe(2);

  first.signal("SIGKILL");
  await first.exited;
  const [killedMs, queriesBefore] = [performance.now(), queries];
  await addFreeze("elsewhere");
  await it.db.pool.query("update artifact_config set generation = generation + 1");
  const after = async (wait: Promise<void>): Promise<string> =>
    wait.then(() => `${Math.round((performance.now() - killedMs) / 1_000)} s`);
  const [sweeps, gates] = await Promise.all([
    after(poll(() => count("freezes where announced")).toBe(1)),
    after(poll(() => queries).toBeGreaterThan(queriesBefore + 1)),
  ]);
  console.log(`After the kill, sweeps continued in ${sweeps}, and gates in ${gates}.`);
  await poll(held).toContainEqual(expect.objectContaining({ name: "watchGates", pid: second.pid }));
  await poll(() => count("depots join artifact_config using (generation)")).toBe(1);
});

test("a sweep that always throws is shown as failing, and stops no other sweep, gate or plan", async () => {
  const { pool } = it.db;
  await pool.query(`
    create function refuse() returns trigger language plpgsql as $$ begin raise exception 'planted fault'; end $$;
    create trigger refuse before update on freezes for each row execute function refuse()`);
  await addFreeze("another");
  await poll(() => readFailingWorkflows(it.client, new Date())).toEqual([
    expect.objectContaining({ workflowId: "sweeps", what: "activity", error: "followFreezes: planted fault" }),
  ]);

  const queriesBefore = queries;
  await pool.query("update rollouts set announce_due = true where n = 0");
  await poll(() => count("rollouts where n = 0 and announce_due")).toBe(0);
  await poll(() => queries).toBeGreaterThan(queriesBefore + 1);
  await commit("0.162.0");
  await poll(() => count("rollouts where n = 2 and state = 'waiting_approval'")).toBe(1);
  expect(await count("freezes where not announced")).toBe(1);

  await pool.query("drop function refuse cascade");
  await poll(() => count("freezes where not announced")).toBe(0);
});

test("polling reports an unreadable repository, and recovers", async () => {
  const origin = fileURLToPath(it.repository.url);
  await rename(origin, `${origin}.moved`);
  await poll(() => readGitopsState(it.db.pool)).toMatchObject({ errorCode: "sync_failed" });
  await rename(`${origin}.moved`, origin);
  await poll(() => readGitopsState(it.db.pool)).toMatchObject({ state: "ok" });
});
