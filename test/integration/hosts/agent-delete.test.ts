/** Deleting the agents of a host during a rollout, with myrctl against the API and the real workflows. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";
import { myrctl, type Said } from "../../support/myrctl.ts";
import { createRolloutWorld, type World } from "../../support/worlds/rollout-world.ts";
import { putArtifact, type RowHost } from "../../support/fakes/row-hosts.ts";

let world: World;
let api: TestApi;
let folder: string;
let env: NodeJS.ProcessEnv;
beforeAll(async () => {
  world = await createRolloutWorld();
  for (const version of ["0.160.0", "0.161.0"]) await putArtifact(world.pool, version);
  await world.startWorker();
  api = await createTestApi({ world, now: () => new Date() });
  await api.app.listen({ host: "127.0.0.1", port: 0 });
  const { port } = api.app.server.address() as AddressInfo;
  folder = await mkdtemp(join(tmpdir(), "myrctl-"));
  await writeFile(join(folder, "token"), api.tokens.admin, { mode: 0o600 });
  env = { MYRIARCH_SERVER: `http://127.0.0.1:${port}`, MYRIARCH_TOKEN_FILE: join(folder, "token") };
});
afterAll(async () => {
  await api.close();
  await world.close();
  await rm(folder, { recursive: true });
});
beforeEach(() => world.begin("configured"));

const remove = (uid: string, ...flags: string[]): Promise<Said> =>
  myrctl(["agents", "delete", uid, "--reason", "decommissioned", ...flags], env);
const disconnect = (...uids: string[]): Promise<unknown> =>
  world.pool.query("update agents set connected = false where uid = any($1::uuid[])", [uids]);
const targetOf = async ({ uid }: RowHost) => (await world.targets(1)).find(({ host }) => host === uid)?.attempts.at(-1);
const openOffers = async ({ uid }: RowHost): Promise<unknown[]> =>
  (await world.pool.query("select kind from offers where host = $1 and closed_at is null", [uid])).rows;

/** Starts a rollout in which one of two hosts hangs and occupies the only slot. Returns that host. */
async function startStuck(): Promise<RowHost> {
  for (const name of ["h0", "h1"]) await world.hosts.add(name, "0.160.0", { script: { stopsAt: "installing" } });
  await world.commit("0.161.0", { maxConcurrent: 1, failureThreshold: { rollout: 0 }, targetTimeout: "600s" });
  const { hostName } = await world.until("one installs", async () =>
    (await world.targets(1)).find(({ attempts }) => attempts.at(-1)?.phase === "installing"),
  );
  for (const host of world.hosts.list) if (host.name !== hostName) host.script = "ok";
  return world.hosts.find(hostName);
}

async function expectSlotFreed(host: RowHost): Promise<void> {
  expect(await targetOf(host)).toMatchObject({ phase: "cancelled", code: "deleted" });
  await world.until("the other host is updated", async () => (await world.rollout(1)).counts.succeeded === 1);
  expect((await world.rollout(1)).counts).toMatchObject({ cancelled: 1, failed: 0 });
}

test.each([
  ["uid", "updater"],
  ["updater", "uid"],
] as const)(
  "deleting a vanished host's %s frees its slot without force, and names the other agent",
  async (first, second) => {
    const host = await startStuck();
    await disconnect(host.uid, host.updater);
    expect(await remove(host[first])).toMatchObject({ code: 0, out: expect.stringContaining(host[second]) as string });
    expect(await openOffers(host)).toEqual([]);
    await expectSlotFreed(host);
    expect((await remove(host[second])).code).toBe(0);
    expect(
      (await world.pool.query("select from agents where uid in ($1, $2)", [host.uid, host.updater])).rowCount,
    ).toBe(0);
  },
);

test.each(["uid", "updater"] as const)("deleting the %s needs force while the updater works", async (agent) => {
  const host = await startStuck();
  await disconnect(host.uid);
  expect(await remove(host[agent])).toMatchObject({ code: 1, err: expect.stringContaining("force") as string });
  expect((await targetOf(host))?.phase).toBe("installing");
  expect((await remove(host[agent], "--force")).code).toBe(0);
  await expectSlotFreed(host);
});

test("deleting a replaced updater leaves the attempt of its successor alone", async () => {
  const host = await startStuck();
  const { rows } = await world.pool.query<{ uid: string }>(
    `insert into agents (uid, kind, kind_reason, credential, host_name, connected, collector_uid, link)
     select gen_random_uuid(), kind, kind_reason, credential, host_name, false, collector_uid, link from agents where uid = $1
     returning uid`,
    [host.updater],
  );
  expect((await remove(rows[0]?.uid ?? "", "--force")).code).toBe(0);
  expect((await targetOf(host))?.phase).toBe("installing");
  expect(await openOffers(host)).toEqual([{ kind: "package" }]);
});

test("deleting an updater closes the withdrawal that it never answered", async () => {
  const host = await world.hosts.add("h0");
  host.script = { stopsAt: "downloading" };
  await world.commit("0.161.0", { targetTimeout: "600s" });
  await world.until("it downloads", async () => (await targetOf(host))?.phase === "downloading");
  host.script = "silent";
  await disconnect(host.updater);
  await world.control("abort", { reason: "test" });
  await world.state(1, "aborted");
  expect(await openOffers(host)).toEqual([{ kind: "withdraw" }]);
  expect((await remove(host.updater)).code).toBe(0);
  expect(await openOffers(host)).toEqual([]);
});
