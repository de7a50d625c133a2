/**
 * Webhook deliveries through the API to the sync workflow on a real Temporal: they need no poll, are coalesced, and
 * survive a Temporal outage.
 */
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client, Connection } from "@temporalio/client";
import { NativeConnection, Worker } from "@temporalio/worker";
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { createGitRemote } from "../../../src/git/remote.ts";
import { createGitopsActivities } from "../../../src/activities/gitops/gitops.ts";
import { createGitSyncWaker } from "../../../src/api/temporal/wake-workflows.ts";
import { repeatDeliveries } from "../../../src/api/temporal/repeat-deliveries.ts";
import { gitopsWebhookRoutes } from "../../../src/api/routes/gitops/gitops-webhook.ts";
import { DEFAULT_LIMITS } from "../../../src/domain/gitops/repository-files.ts";
import { validateRevision } from "../../../src/domain/gitops/validate.ts";
import { openDataFolder, type DataFolder } from "../../../src/embedded/data-folder.ts";
import { startTemporal, type Temporal } from "../../../src/embedded/temporal.ts";
import { readGitopsState } from "../../../src/store/gitops/gitops.ts";
import type { Pool } from "../../../src/store/database.ts";
import { QUEUES, WORKFLOW_IDS } from "../../../src/temporal/messages.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";
import { CONFIG, createGitRepository, object, type GitRepository } from "../../support/worlds/git-repository.ts";
import { bundleSync } from "../../support/worlds/git-sync-world.ts";
import { eventually } from "../../support/eventually.ts";
import { quietRuntime } from "../../support/workflows/quiet-runtime.ts";
import { patientClient } from "../../support/patient-client.ts";

const SECRET = "planted-webhook-secret";
/** Long, so that no poll can make a test pass. Only the last test shortens it. */
let pollMs = 600_000;

let folder: DataFolder;
let temporal: Temporal;
let api: TestApi;
let pool: Pool;
let repository: GitRepository;
let connection: Connection;
let native: NativeConnection;
let client: Client;
let workers: Promise<void>[] = [];
let stop: () => void = () => undefined;
let bundle: Awaited<ReturnType<typeof bundleSync>>;
let secretFile: string;
let fetches = 0;
/** True while Temporal is stopped. Wake signals then use the normal deadline, so that they fail promptly. */
let isAway = false;
/** Fetches block until this promise resolves. */
let hold: Promise<void> = Promise.resolve();

beforeAll(async () => {
  const dataDir = await mkdtemp(join(tmpdir(), "myriarch-webhook-"));
  folder = await openDataFolder(dataDir, () => undefined);
  // This file has its own Temporal server, because one test stops it.
  temporal = await start();
  bundle = await bundleSync();
  repository = await createGitRepository();
  secretFile = join(repository.folder, "secret");
  connection = await Connection.connect({ address: temporal.address });
  client = new Client({ connection });
  const deps = {
    get pool() {
      return pool;
    },
    now: () => new Date(),
    poke: (cause: string) => createGitSyncWaker(isAway ? client : patientClient(client))(cause),
    secret: () => readFile(secretFile, "utf8"),
    perMinute: 150,
  };
  api = await createTestApi({ ownCredential: [gitopsWebhookRoutes(deps)], now: () => new Date() });
  pool = api.database.pool;
  quietRuntime();
  native = await NativeConnection.connect({ address: temporal.address });
  await runWorkers();
  const options = { taskQueue: QUEUES.control };
  await client.workflow.start("listeningPlanner", { ...options, workflowId: WORKFLOW_IDS.reconcile });
  await client.workflow.start("gitSync", {
    ...options,
    workflowId: WORKFLOW_IDS.gitSync,
    args: [{ pollIntervalMs: pollMs }],
  });
});
afterAll(async () => {
  stop();
  await Promise.all(workers);
  await native.close();
  await connection.close();
  await api.close();
  await temporal.stop();
  folder.release();
  await rm(folder.path, { recursive: true, force: true });
  await repository.remove();
});
beforeEach(async () => {
  await writeFile(secretFile, `${SECRET}\n`);
  await eventually("the sync is at rest", async () => (await readGitopsState(pool)).checkedAt !== null);
});

const start = (): Promise<Temporal> =>
  startTemporal({ dataDir: folder.path, ports: folder.ports, log: () => undefined });

async function runWorkers(): Promise<void> {
  const real = createGitopsActivities({
    pool,
    remote: createGitRemote({
      url: repository.url,
      branch: "main",
      path: "",
      timeoutMs: 120_000,
      cloneDir: join(repository.folder, "clones"),
    }),
    limits: DEFAULT_LIMITS,
    validate: async (files, limits) => validateRevision(files, limits),
    now: () => new Date(),
    log: { info: () => undefined, warn: () => undefined },
    get pollIntervalMs() {
      return pollMs;
    },
  });
  const activities: typeof real = {
    ...real,
    fetchRevision: async (input) => {
      fetches += 1;
      await hold;
      return real.fetchRevision(input);
    },
  };
  const options = { connection: native, activities, maxHeartbeatThrottleInterval: "1s" } as const;
  const running = [
    await Worker.create({ ...options, taskQueue: QUEUES.control, workflowBundle: bundle }),
    await Worker.create({ ...options, taskQueue: QUEUES.io }),
    await Worker.create({ ...options, taskQueue: QUEUES.observe }),
  ];
  workers = running.map((worker) => worker.run());
  stop = () => {
    for (const worker of running) if (worker.getState() === "RUNNING") worker.shutdown();
  };
}

let pushes = 0;
const push = (): Promise<string> =>
  repository.push(`push ${(pushes += 1)}`, {
    "blueprints/base.yaml": object("Blueprint", "base", `{config: ${CONFIG}}`),
    "fleets/a.yaml": `# ${pushes}\n${object("Fleet", "a", "{selector: {}, blueprint: base}")}`,
  });
const deliver = (token = SECRET) =>
  api.app.inject({
    method: "POST",
    url: "/api/v1/gitops/webhook",
    headers: { "content-type": "application/json", "x-gitlab-token": token },
    payload: '{"object_kind":"push"}',
  });
const applied = (commit: string): Promise<unknown> =>
  eventually("the commit is applied", async () => (await readGitopsState(pool)).appliedCommit === commit);

test("a push's delivery starts the sync without a poll, and its commit is applied [G36]", async () => {
  const commit = await push();
  expect((await deliver()).json()).toMatchObject({ accepted: true });
  await applied(commit);
  expect((await readGitopsState(pool)).deliveryAt).toBeNull();
});

test("a hundred concurrent deliveries cause at most two syncs [G36]", async () => {
  const commit = await push();
  fetches = 0;
  let release: () => void = () => undefined;
  hold = new Promise((resolve) => (release = resolve));
  const answers = await Promise.all(Array.from({ length: 100 }, () => deliver()));
  expect(new Set(answers.map(({ statusCode }) => statusCode))).toEqual(new Set([202]));
  release();
  await applied(commit);
  // Wait until all deliveries are handled, so that the next one starts a separate sync.
  await eventually("no delivery waits", async () => (await readGitopsState(pool)).deliveryAt === null);
  expect(fetches).toBeLessThanOrEqual(2);
  const next = await push();
  await deliver();
  await applied(next);
  // At most two fetches for the hundred deliveries (the second may start late), and one for the last delivery.
  expect(fetches).toBeLessThanOrEqual(3);
});

test("a secret that was changed in its file applies to the next delivery [G37]", async () => {
  await writeFile(secretFile, "rotated-webhook-secret\n");
  expect((await deliver()).statusCode).toBe(401);
  expect((await deliver("rotated-webhook-secret")).statusCode).toBe(202);
});

test("a delivery during a Temporal outage is stored and signaled after recovery, without a poll", async () => {
  isAway = true;
  await temporal.stop();
  const repeating = repeatDeliveries({
    pool,
    poke: createGitSyncWaker(client),
    now: () => new Date(),
    onError: () => undefined,
    everyMs: 500,
  });
  const commit = await push();
  const answer = await deliver();
  expect(answer.statusCode).toBe(202);
  expect((await readGitopsState(pool)).deliveryAt).not.toBeNull();
  temporal = await start();
  isAway = false;
  await applied(commit);
  expect((await readGitopsState(pool)).deliveryAt).toBeNull();
  await repeating.stop();
});

test("a delivery over the rate limit is refused, and the next poll still applies its commit [G38]", async () => {
  // The workflow picks up the new interval at its next fetch.
  pollMs = 3_000;
  await applied(await push().then(async (commit) => (await deliver(), commit)));
  // The clock stands still, so that the minute in which deliveries are counted does not end in between.
  vi.useFakeTimers({ toFake: ["Date"] });
  onTestFinished(() => void vi.useRealTimers());
  const statuses = await Promise.all(Array.from({ length: 160 }, async () => (await deliver()).statusCode));
  expect(statuses).toContain(429);
  const commit = await push();
  expect((await deliver()).statusCode).toBe(429);
  vi.useRealTimers();
  await applied(commit);
});
