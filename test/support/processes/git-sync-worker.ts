/**
 * A worker process of the Git sync. Each message from the test assigns it a database and a repository, and optionally a
 * point in one activity at which it kills itself: before any work, before the commit, or before the result is reported.
 */
import { flushCompileCache } from "node:module";
import { activityInfo } from "@temporalio/activity";
import { DefaultLogger, NativeConnection, Runtime, Worker } from "@temporalio/worker";
import { createGitRemote } from "../../../src/git/remote.ts";
import type { GitRemoteSettings } from "../../../src/git/settings.ts";
import { createGitopsActivities, type GitopsActivities } from "../../../src/activities/gitops/gitops.ts";
import { DEFAULT_LIMITS } from "../../../src/domain/gitops/repository-files.ts";
import { validateRevision } from "../../../src/domain/gitops/validate.ts";
import { openPool, type Pool } from "../../../src/store/database.ts";
import { QUEUES } from "../../../src/temporal/messages.ts";
import { WORKER_TIMES } from "./worker-times.ts";

export type KillAt = { activity: keyof GitopsActivities; point: "begun" | "uncommitted" | "unanswered" };
export type Assignment = {
  databaseUrl: string;
  git: GitRemoteSettings;
  /** Activities that were scheduled before this time belong to an earlier test. */
  sinceMs: number;
  killAt?: KillAt | undefined;
};

const [address = "", namespace = "", codePath = "", first = ""] = process.argv.slice(2);
Runtime.install({ logger: new DefaultLogger("ERROR") });
const die = (): never => {
  process.kill(process.pid, "SIGKILL");
  throw new Error("still alive");
};

/** Makes the pool kill this process just before a commit, if `isDue` returns true. */
function deadlyPool(pool: Pool, isDue: () => boolean): Pool {
  return pool.on("connect", (client) => {
    const query = client.query.bind(client) as (...args: unknown[]) => Promise<unknown>;
    Object.assign(client, {
      query: (...args: unknown[]) => {
        if (isDue() && /^commit/i.test(String(args[0]))) die();
        return query(...args);
      },
    });
  });
}

function runnerOf({ databaseUrl, git, sinceMs, killAt }: Assignment) {
  let running: string | undefined;
  const isDue = (point: KillAt["point"]): boolean => killAt?.point === point && running === killAt.activity;
  const real = createGitopsActivities({
    pool: deadlyPool(
      openPool(databaseUrl, () => undefined),
      () => isDue("uncommitted"),
    ),
    remote: createGitRemote(git),
    limits: DEFAULT_LIMITS,
    validate: async (files, limits) => validateRevision(files, limits),
    now: () => new Date(),
    log: { info: () => undefined, warn: () => undefined },
  });
  return async (name: keyof GitopsActivities, argument: never): Promise<unknown> => {
    if (activityInfo().scheduledTimestampMs < sinceMs) throw new Error(`${name} belongs to an earlier test`);
    running = name;
    if (isDue("begun")) die();
    const result = await real[name](argument);
    return isDue("unanswered") ? die() : result;
  };
}

let run = runnerOf(JSON.parse(first) as Assignment);
const activities: Record<keyof GitopsActivities, (argument: never) => Promise<unknown>> = {
  fetchRevision: (argument) => run("fetchRevision", argument),
  validateRevision: (argument) => run("validateRevision", argument),
  applyRevision: (argument) => run("applyRevision", argument),
  recordHistory: (argument) => run("recordHistory", argument),
  watchRepository: (argument) => run("watchRepository", argument),
  parkPolling: async () => undefined,
  recordSyncFailure: (argument) => run("recordSyncFailure", argument),
};

const connection = await NativeConnection.connect({ address });
const options = { connection, namespace, activities, ...WORKER_TIMES } as const;
const workers = [
  await Worker.create({ ...options, taskQueue: QUEUES.control, workflowBundle: { codePath } }),
  await Worker.create({ ...options, taskQueue: QUEUES.io }),
  await Worker.create({ ...options, taskQueue: QUEUES.observe }),
];
const runs = workers.map((worker) => worker.run());
flushCompileCache(); // a killed process would not write the cache on exit
process.on("message", (assignment: Assignment) => {
  run = runnerOf(assignment);
  process.send?.("ready");
});
process.send?.("ready");
await Promise.all(runs);
