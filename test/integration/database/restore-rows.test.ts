/**
 * What the engine does with restored rows (docs/adr/0019). lifecycle.test.ts tests a full restore with real programs.
 */
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { createRolloutControls } from "../../../src/api/temporal/rollout-controls.ts";
import { beginRestore, finishRestore } from "../../../src/store/restore.ts";
import { eventually } from "../../support/eventually.ts";
import { createRolloutWorld, type World } from "../../support/worlds/rollout-world.ts";
import { putArtifact } from "../../support/fakes/row-hosts.ts";

const PATIENT = { targetTimeout: "10m" };
let world: World;
beforeAll(async () => {
  world = await createRolloutWorld();
  for (const version of ["0.160.0", "0.161.0"]) await putArtifact(world.pool, version);
});
afterAll(() => world.close());
beforeEach(() => world.begin());

const phases = async (n: number): Promise<string> => {
  const text = "select phase from attempts where fleet = $1 and n = $2";
  return (await world.pool.query<{ phase: string }>(text, [world.fleet, n])).rows.map(({ phase }) => phase).join();
};
/** Resumes a rollout. Retries like a client, because the rollout's row exists a moment before its workflow. */
const resume = (n: number) =>
  eventually(`an answer of rollout ${n}`, () =>
    createRolloutControls({ ...world, now: () => new Date(), deadlineMs: 120_000 })
      .control(world.fleet, n, "resume", {}, "ada", "key")
      .catch((error: { code?: string }) => {
        if (error.code !== "control_unanswered") throw error;
        return false as const;
      }),
  );
/** Simulates a Git sync, then finishes the restore. */
async function finish(): Promise<string[]> {
  await world.pool.query("update gitops_state set checked_at = now() + interval '1 second'");
  return finishRestore(world.pool, new Date());
}

test("rollouts planned during a restore start paused, and stay paused until a user resumes them", async () => {
  await expect(finish()).rejects.toMatchObject({ code: "restore_refused" });
  await beginRestore(world.pool, 0, new Date());
  const worker = await world.startWorker();
  await world.hosts.add("h0");
  await world.commit("0.161.0", PATIENT);
  for (const n of [0, 1]) await world.state(n, "paused");
  expect(await finish()).toEqual([`${world.fleet}/0`, `${world.fleet}/1`]);
  expect(world.hosts.sent).toEqual([]);
  for (const n of [0, 1]) await resume(n);
  await world.state(1, "succeeded");
  await worker.stop();
});

test("a host that was updating at the backup and has finished since is not offered the update again", async () => {
  const worker = await world.startWorker();
  await world.hosts.add("h0");
  await world.commit("0.160.0", PATIENT);
  await world.until("it is configured", async () => (await phases(0)) === "succeeded");
  world.hosts.script("h0", { stopsAt: "installing" });
  await world.commit("0.161.0", PATIENT);
  await world.until("it installs", async () => (await phases(1)) === "installing");
  await worker.stop();
  expect(await beginRestore(world.pool, 0, new Date())).toContain(`${world.fleet}/1`);
  expect(await phases(1)).toBe("pending");
  await world.hosts.set("h0", { version: "0.161.0" });
  expect(await finish()).toEqual([`${world.fleet}/1`]);
  const next = await world.startWorker();
  await resume(1);
  await world.state(1, "succeeded");
  // A restore begins only while no server runs.
  await next.stop();
  expect(world.hosts.sent.filter(({ kind }) => kind === "package")).toHaveLength(1);
});

test("a server that never had a Git repository can finish a restore", async () => {
  await beginRestore(world.pool, 0, new Date());
  // A repository that was removed from the configuration could be ahead of the database.
  await world.pool.query("update gitops_state set state = 'ok', checked_at = now() - interval '1 hour'");
  await expect(finishRestore(world.pool, new Date(), false)).rejects.toMatchObject({ code: "restore_refused" });
  await world.pool.query("update gitops_state set state = 'never', seen_commit = null, applied_commit = null");
  await expect(finishRestore(world.pool, new Date())).rejects.toMatchObject({ code: "restore_refused" });
  await expect(finishRestore(world.pool, new Date(), false)).resolves.toBeInstanceOf(Array);
});
