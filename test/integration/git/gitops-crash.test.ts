/**
 * Kills a worker at each point of each sync activity. The next worker must complete the cycle, with each effect
 * happening exactly once.
 */
import { once } from "node:events";
import { rename } from "node:fs/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { applySnapshot, createRolloutWorld } from "../../support/worlds/rollout-world.ts";
import { CONFIG, object } from "../../support/worlds/git-repository.ts";
import { createGitSyncWorlds, type GitSyncWorld, type GitSyncWorlds } from "../../support/worlds/git-sync-world.ts";
import type { KillAt } from "../../support/processes/git-sync-worker.ts";
import { ownServices } from "../../support/own-services.ts";
import { eventually } from "../../support/eventually.ts";
import { killWorker } from "../../support/processes/kill-worker.ts";

const FILES = {
  "blueprints/base.yaml": object("Blueprint", "base", `{config: ${CONFIG}}`),
  "fleets/a.yaml": object("Fleet", "a", "{selector: {}, blueprint: base}"),
};
const MORE = { "fleets/b.yaml": object("Fleet", "b", "{selector: {}, blueprint: base, priority: 1}") };
const POLL_MS = 1_000;
const LIMIT_MS = 300_000;

let worlds: GitSyncWorlds;
beforeAll(async () => {
  worlds = await createGitSyncWorlds(ownServices().temporalAddress);
});
afterAll(() => worlds.close());

const count = async (world: GitSyncWorld, sql: string): Promise<number> =>
  (await world.database.pool.query<{ n: number }>(`select count(*)::int as n from ${sql}`)).rows[0]?.n ?? -1;
const totals = async (world: GitSyncWorld) => ({
  snapshots: await count(world, "snapshots"),
  applies: await count(world, "audit where action = 'gitops.apply'"),
  notifications: await count(world, "notifications"),
  generation: (await world.state()).generation,
});
const applied = (world: GitSyncWorld, commit: string): Promise<unknown> =>
  eventually("the commit is applied and the planner woken", async () => {
    const { appliedCommit } = await world.state();
    return appliedCommit === commit && (await world.woken()).includes(`snapshot ${commit}`);
  });

/** Runs `check` with a worker that dies at `killAt`. `next` waits for that, and starts a replacement. */
async function killed(killAt: KillAt, check: (world: GitSyncWorld, next: () => Promise<void>) => Promise<void>) {
  const world = await worlds.open();
  try {
    const first = await world.firstWorker(killAt);
    const death = once(first, "exit");
    await check(world, async () => {
      expect(await death).toEqual([null, "SIGKILL"]);
      await killWorker(world.client, first);
      await world.spawnWorker();
    });
  } finally {
    await world.close();
  }
}

const points: KillAt["point"][] = ["begun", "uncommitted", "unanswered"];

describe("a worker is killed while it applies a valid commit", () => {
  const table = (["fetchRevision", "validateRevision", "applyRevision"] as const).flatMap((activity) =>
    points.map((point) => ({ activity, point })),
  );
  test.each(table)(
    "in $activity at $point: the commit is stored, audited and signaled to the planner once [G49]",
    async (killAt) => {
      await killed(killAt, async (world, next) => {
        const one = await world.repository.push("one", FILES);
        await world.start(POLL_MS);
        await next();
        await applied(world, one);
        expect(await totals(world)).toEqual({ snapshots: 1, applies: 1, notifications: 0, generation: 1 });
        const two = await world.repository.push("two", MORE);
        await applied(world, two);
        expect(await world.woken()).toEqual([`snapshot ${one}`, `snapshot ${two}`]);
        expect(await totals(world)).toEqual({ snapshots: 2, applies: 2, notifications: 0, generation: 2 });
      });
    },
    LIMIT_MS,
  );
});

describe("a worker is killed while it rejects an invalid commit", () => {
  test.each(points)(
    "in validateRevision at %s: one notification is created, and the next valid commit is applied",
    async (point) => {
      await killed({ activity: "validateRevision", point }, async (world, next) => {
        const bad = await world.repository.push("bad", { ...FILES, "fleets/bad.yaml": "kind: [\n" });
        await world.start(POLL_MS);
        await next();
        await eventually("the refusal is known", async () => (await world.state()).rejectedCommit === bad);
        expect(await totals(world)).toEqual({ snapshots: 0, applies: 0, notifications: 1, generation: 0 });
        await world.repository.git("rm", "-q", "fleets/bad.yaml");
        await applied(world, await world.repository.push("good"));
        expect(await totals(world)).toEqual({ snapshots: 1, applies: 1, notifications: 1, generation: 1 });
      });
    },
    LIMIT_MS,
  );
});

describe("a worker is killed while it records a failed sync", () => {
  test.each(points)(
    "in recordSyncFailure at %s: the error is shown, and the next poll applies the commit",
    async (point) => {
      await killed({ activity: "recordSyncFailure", point }, async (world, next) => {
        const one = await world.repository.push("one", FILES);
        const { bare } = world.repository;
        await rename(bare, `${bare}.aside`);
        await world.start(POLL_MS);
        await next();
        await eventually("the failure is known", async () => (await world.state()).errorCode === "sync_failed");
        await rename(`${bare}.aside`, bare);
        await applied(world, one);
        expect(await totals(world)).toEqual({ snapshots: 1, applies: 1, notifications: 0, generation: 1 });
      });
    },
    LIMIT_MS,
  );
});

test(
  "with two workers, one killed repeatedly, every applied commit is recorded once",
  async () => {
    const world = await worlds.open();
    try {
      let victim = await world.firstWorker();
      await world.spawnWorker();
      await world.repository.push("one", FILES);
      await world.start(200);
      for (let round = 0; round < 3; round += 1) {
        const commit = await world.repository.push(`round ${round}`, {
          "fleets/a.yaml": `# ${round}\n${FILES["fleets/a.yaml"]}`,
        });
        await killWorker(world.client, victim);
        victim = await world.spawnWorker();
        await applied(world, commit);
      }
      const { snapshots, applies, generation } = await totals(world);
      expect([applies, generation]).toEqual([snapshots, snapshots]);
      const woken = await world.woken();
      expect(new Set(woken).size).toBe(woken.length);
    } finally {
      await world.close();
    }
  },
  LIMIT_MS,
);

test("a snapshot whose signal was lost is planned by the planner's watchdog [G49]", async () => {
  const world = await createRolloutWorld();
  try {
    await world.begin();
    await world.hosts.add("h0");
    await world.startWorker();
    await world.commit("0.160.0");
    // The host already runs this version, so the plan creates only the catch-up (rollout 0).
    await world.until("the first plan", async () => (await world.rollout(0).catch(() => undefined)) !== undefined);
    const { rows } = await world.pool.query<{ objects: string }>(
      "select objects::text from snapshots order by generation desc limit 1",
    );
    const objects = JSON.parse((rows[0]?.objects ?? "").replaceAll("0.160.0", "0.161.0")) as Parameters<
      typeof applySnapshot
    >[2];
    // Simulate a worker that stored a snapshot and died before it signaled the planner.
    await applySnapshot(world.pool, "f".repeat(40), objects);
    await world.until(
      "the plan of the new snapshot",
      async () => (await world.rollout(1).catch(() => undefined)) !== undefined,
      200_000,
    );
  } finally {
    await world.close();
  }
});
