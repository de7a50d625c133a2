/** Tries once to fetch the archive of a rollback target. The id is `rollback-fetch/<distribution>/<version>/<platform>`. */
import { proxyActivities, sleep } from "@temporalio/workflow";
import type { ArtifactActivities } from "../activities/artifact/artifacts.ts";
import type { ArtifactRef } from "../domain/artifact/asset.ts";
import { QUEUES } from "../temporal/messages.ts";

const { fetchRollbackArchive } = proxyActivities<ArtifactActivities>({
  taskQueue: QUEUES.io,
  startToCloseTimeout: "60 min",
  heartbeatTimeout: "90 s",
  retry: { maximumInterval: "60 s" },
});

/**
 * Retries of a `busy` result last about as long as a rollout waits for the archive. Scheduled retries then take over.
 */
const MAX_TRIES = 60;

/** `code` is the reason why the archive is unavailable, or null on success. */
export async function rollbackFetch(ref: ArtifactRef): Promise<{ code: string | null }> {
  for (let tries = 1; ; tries += 1) {
    const result = await fetchRollbackArchive(ref);
    if (result.code !== "busy" || tries === MAX_TRIES) return result;
    await sleep(Math.min(tries * 250, 2_000));
  }
}
