/**
 * A rollout worker in a separate process, for tests to kill. The arguments are the database URL, the Temporal address,
 * the namespace and the path of the workflow bundle.
 */
import { flushCompileCache } from "node:module";
import { Client, Connection } from "@temporalio/client";
import { DefaultLogger, NativeConnection, Runtime, Worker } from "@temporalio/worker";
import { createRolloutActivities } from "../../../src/activities/rollout/rollouts.ts";
import { CHANNELS } from "../../../src/domain/channels.ts";
import { openPool } from "../../../src/store/database.ts";
import { createListener } from "../../../src/store/listen.ts";
import { activatePatches } from "../../../src/server/workflow-options.ts";
import { QUEUES } from "../../../src/temporal/messages.ts";
import { WORKER_TIMES } from "./worker-times.ts";

const [url = "", address = "", namespace = "", codePath = ""] = process.argv.slice(2);
Runtime.install({ logger: new DefaultLogger("ERROR") });
const fail = (error: Error): void => console.error(error.message);
const client = new Client({ connection: await Connection.connect({ address }), namespace });
const connection = await NativeConnection.connect({ address });
const activities = createRolloutActivities({
  pool: openPool(url, fail),
  listener: await createListener({ url, channels: Object.values(CHANNELS), onError: fail }),
  client,
  now: () => new Date(),
  directControls: "all",
  log: { info: () => undefined, warn: () => undefined, error: () => undefined },
});
const options = { connection, namespace, activities, ...WORKER_TIMES } as const;
const workers = [
  await Worker.create({
    ...options,
    taskQueue: QUEUES.control,
    workflowBundle: { codePath },
    patchActivationCallback: activatePatches(() => true),
  }),
  await Worker.create({ ...options, taskQueue: QUEUES.observe }),
];
const runs = workers.map((worker) => worker.run());
flushCompileCache(); // a killed process would not write the cache on exit
console.log("ready");
await Promise.all(runs);
