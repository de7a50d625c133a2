/**
 * Posts commit statuses to the Git host, and waits out its outages and rate limits. Only one runs at a time, which keeps
 * the posts in order. Workers start it whenever a status is due.
 */
import { proxyActivities, setCurrentDetails, sleep } from "@temporalio/workflow";
import type { StatusActivities } from "../activities/git-host/post-statuses.ts";
import { escapeMarkdown } from "../domain/escape-markdown.ts";
import { hostDelayMs } from "../domain/git-host/schedule.ts";
import { QUEUES } from "../temporal/messages.ts";

/** Limits the size of the workflow history. Unposted statuses stay due, so a worker starts another run. */
const TRIES_PER_RUN = 100;

const { postCommitStatuses } = proxyActivities<StatusActivities>({
  taskQueue: QUEUES.notify,
  startToCloseTimeout: "15m",
  heartbeatTimeout: "30s",
  retry: { maximumInterval: "60s" },
});

export async function commitStatus(): Promise<void> {
  for (let failures = 0; failures < TRIES_PER_RUN; failures += 1) {
    const refusal = await postCommitStatuses();
    setCurrentDetails(refusal === null ? "" : `Waiting to retry: ${escapeMarkdown(refusal.message)}`);
    if (refusal === null) return;
    await sleep(hostDelayMs(refusal, failures));
  }
}
