/** Which statuses are posted and when, on real rows with a mock of GitHub. The test sets each commit's state. */
import { afterAll, beforeAll, beforeEach, expect, test, vi } from "vitest";
import { postStatus } from "../../../src/activities/git-host/post-statuses.ts";
import { checkNextCommit } from "../../../src/activities/git-host/watch-commits.ts";
import type { CommitState } from "../../../src/domain/commit/commit-state.ts";
import type { StatusClient } from "../../../src/git/host/statuses.ts";
import { saveHistory } from "../../../src/store/commit/git-history.ts";
import { followCommits, stopFollowing } from "../../../src/store/git-host/followed-commits.ts";
import { readDuePost, readFailedPost } from "../../../src/store/git-host/status-posts.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";
import { startGitHub, type MockGitHub } from "../../support/fakes/git-hosts/github.ts";
import { refusal } from "../../support/fakes/git-hosts/host.ts";
import { ownServices } from "../../support/own-services.ts";
import { clientFor, hostSettings } from "../../support/worlds/git-host.ts";

let db: TestDatabase;
let host: MockGitHub;
let client: StatusClient;
let state: CommitState;
let [nowMs, pushed] = [Date.parse("2026-01-01"), 0];
const now = (): Date => new Date(nowMs);
const deps = () => ({ pool: db.pool, now, log: { info: vi.fn(), warn: vi.fn(), error: vi.fn() } });

beforeAll(async () => {
  db = await createTestDatabase(ownServices().databaseUrl);
  host = await startGitHub({ now });
  vi.stubEnv("HOST_TOKEN", host.token);
  client = clientFor(hostSettings("github", host, { tokenEnv: "HOST_TOKEN" }), now);
});
afterAll(async () => {
  vi.unstubAllEnvs();
  await Promise.all([host.close(), db.drop()]);
});
beforeEach(async () => {
  state = "rolled_out";
  await stopFollowing(db.pool);
});

async function push(count = 1): Promise<string> {
  pushed += count;
  const entryOf = (n: number) => ({ commit: `c${n}`, parents: [`c${n - 1}`], author: "", subject: "" });
  await saveHistory(
    db.pool,
    `c${pushed}`,
    Array.from({ length: count }, (_, back) => entryOf(pushed - back)),
    now(),
  );
  return `c${pushed}`;
}

/** Advances the clock by an hour and checks all due commits. Returns the number of checks. */
async function check(): Promise<number> {
  nowMs += 3_600_000;
  await Promise.all([followCommits(db.pool, now()), followCommits(db.pool, now())]);
  let count = 0;
  while (await checkNextCommit(deps(), async () => state)) count += 1;
  return count;
}

/** Runs the checks, posts the due statuses, and returns those that the Git host accepted. */
async function sweep(post = client.post): Promise<string[]> {
  await check();
  for (;;) {
    const due = await readDuePost(db.pool, now());
    if (due === undefined || (await postStatus(deps(), { post }, due)) !== null)
      return host.statuses.splice(0).map((it) => `${it.commit} ${it.state}`);
  }
}

test("turning statuses on posts only the head, and a large push is limited", async () => {
  for (let round = 0; round < 2; round += 1) {
    await stopFollowing(db.pool);
    const head = await push(100);
    expect(await sweep()).toEqual([`${head} success`]);
  }
  await push(100);
  expect(await sweep()).toEqual(Array.from({ length: 20 }, (_, back) => `c${pushed - back} success`));
  expect(await check()).toBe(0);
});

test("an outage of days skips the states in between", async () => {
  const commit = await push();
  host.fail(refusal(503, "Unavailable"));
  for (let hour = 0; hour < 50; hour += 1) {
    state = hour < 5 ? "rolling_out" : "stopped";
    expect(await sweep()).toEqual([]);
  }
  expect(await readFailedPost(db.pool)).toEqual({ commit, error: "HTTP 503: Unavailable", unposted: 1 });
  host.fail(undefined);
  expect(await sweep()).toEqual([`${commit} failure`]);
  expect(await readFailedPost(db.pool)).toBeUndefined();
});

test("a state that changes during a post is posted next", async () => {
  const commit = await push();
  state = "rolling_out";
  const posted = await sweep(async (...args) => {
    state = "rolled_out";
    await check();
    return client.post(...args);
  });
  expect(posted).toEqual([`${commit} pending`, `${commit} success`]);
});

test("after a lost reply, an earlier state is posted again", async () => {
  const commit = await push();
  for (const [next, fault, shown] of [
    ["stopped", undefined, "failure"],
    ["rolling_out", "lose", "pending"],
    ["stopped", undefined, "failure"],
  ] as const) {
    state = next;
    host.fail(fault);
    expect(await sweep()).toEqual([`${commit} ${shown}`]);
  }
});

test("a commit that the Git host does not have blocks no other commit, and is eventually dropped", async () => {
  host.missingCommits.add(await push());
  await check();
  const next = await push();
  expect(await sweep()).toEqual([`${next} success`]);
  expect(await readFailedPost(db.pool)).toMatchObject({ unposted: 1 });
  for (let hour = 0; hour < 7; hour += 1) await sweep();
  expect(await readFailedPost(db.pool)).toBeUndefined();
});

test("another worker takes over a stalled check, whose late result is dropped", async () => {
  const commit = await push();
  await followCommits(db.pool, now());
  await checkNextCommit(deps(), async () => {
    expect(await checkNextCommit(deps(), async () => state)).toBe(false);
    expect(await check()).toBe(1);
    return "invalid";
  });
  expect(await sweep()).toEqual([`${commit} success`]);
});
