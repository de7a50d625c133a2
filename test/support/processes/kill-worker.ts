import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import type { Client } from "@temporalio/client";
import { releaseTasksOf } from "../../../src/demo/release-tasks.ts";

/**
 * Kills a worker process, and makes Temporal retry its activities at once instead of after their timeouts. Returns
 * their number.
 */
export async function killWorker(client: Client, worker: ChildProcess): Promise<number> {
  worker.kill("SIGKILL");
  if (worker.exitCode === null && worker.signalCode === null) await once(worker, "exit");
  return releaseTasksOf(client, worker.pid ?? 0);
}
