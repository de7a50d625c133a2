import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import type { Client } from "@temporalio/client";
import { releaseTasksOf } from "../../../src/demo/release-tasks.ts";

/** Kills a worker process. Temporal retries its activities now, not after their timeouts. Returns how many there were. */
export async function killWorker(client: Client, worker: ChildProcess): Promise<number> {
  worker.kill("SIGKILL");
  if (worker.exitCode === null && worker.signalCode === null) await once(worker, "exit");
  return releaseTasksOf(client, worker.pid ?? 0);
}
