/**
 * A rollout worker with executors, in a process that a test kills. `hold` stops it at a critical point: `launched` (AWX
 * has the job, but no row records it) or `taken` (the receiver has the request).
 */
import { readFile } from "node:fs/promises";
import { flushCompileCache } from "node:module";
import { Client, Connection } from "@temporalio/client";
import { DefaultLogger, NativeConnection, Runtime, Worker } from "@temporalio/worker";
import { pino } from "pino";
import { createExecutorCheck } from "../../../src/activities/executor/executor-check.ts";
import { createExecutorHttp, type ExecutorHttp } from "../../../src/activities/executor/executor-http.ts";
import { createExecutorActivities } from "../../../src/activities/executor/executor-run.ts";
import { keepStartingJobs } from "../../../src/activities/executor/executor-start.ts";
import { createRolloutActivities } from "../../../src/activities/rollout/rollouts.ts";
import { CHANNELS } from "../../../src/domain/channels.ts";
import { readSecret } from "../../../src/domain/config/secret.ts";
import type { SecretRules } from "../../../src/domain/gitops/checks/check-secret-names.ts";
import { openPool } from "../../../src/store/database.ts";
import { createListener } from "../../../src/store/listen.ts";
import { QUEUES } from "../../../src/temporal/messages.ts";
import { QUICK_TIMINGS, WORKER_TIMES } from "./worker-times.ts";

export type ExecutorWorkerInput = {
  databaseUrl: string;
  address: string;
  namespace: string;
  codePath: string;
  rules: SecretRules;
  graceMs: number;
  hold?: "launched" | "taken" | undefined;
};

const input = JSON.parse(process.argv[2] ?? "") as ExecutorWorkerInput;
Runtime.install({ logger: new DefaultLogger("ERROR") });
const { address, namespace, hold, databaseUrl } = input;
const onError = (error: Error): void => console.error(error.message);
const now = (): Date => new Date();
const pool = openPool(databaseUrl, onError);
const client = new Client({ connection: await Connection.connect({ address }), namespace });
const connection = await NativeConnection.connect({ address });
const listener = await createListener({ url: databaseUrl, channels: Object.values(CHANNELS), onError });
// The test searches this log for secrets.
const log = pino();
const executorCheck = createExecutorCheck({
  rules: input.rules,
  secretOf: (secret) => readSecret(secret, { env: process.env, readFile: (path) => readFile(path, "utf8") }),
});
const real = createExecutorHttp(now);
const http: ExecutorHttp = {
  ...real,
  ask: async (it) => {
    const answer = await real.ask(it);
    const isLaunch = it.method === "POST" && it.url.endsWith("/launch/");
    if ((hold === "launched" && isLaunch) || (hold === "taken" && !it.url.includes("/api/v2/"))) {
      console.log("held");
      await new Promise<never>(() => undefined);
    }
    return answer;
  },
};
const activities = {
  ...createRolloutActivities({ pool, listener, client, now, log, executors: executorCheck, timings: QUICK_TIMINGS }),
  ...createExecutorActivities({
    pool,
    listener,
    now,
    log,
    executorCheck,
    http,
    graceMs: input.graceMs,
    delayMs: () => 2_000,
  }),
};
const options = { connection, namespace, activities, ...WORKER_TIMES } as const;
const workers = [
  await Worker.create({ ...options, taskQueue: QUEUES.control, workflowBundle: { codePath: input.codePath } }),
  await Worker.create({ ...options, taskQueue: QUEUES.observe }),
  await Worker.create({ ...options, taskQueue: QUEUES.executor }),
];
const runs = workers.map((worker) => worker.run());
keepStartingJobs({ pool, listener, client, now, log, sweepMs: 2_000 });
flushCompileCache(); // a killed process would not write the cache on exit
console.log("ready");
await Promise.all(runs);
