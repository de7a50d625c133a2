/**
 * Finds statuses to post. It runs in each worker outside Temporal, so it costs no billable actions while nothing
 * changes.
 */
import type { Client } from "@temporalio/client";
import type { CommitState } from "../../domain/commit/commit-state.ts";
import { checkDelayMs, stateToShow } from "../../domain/git-host/schedule.ts";
import type { Pool } from "../../store/database.ts";
import { claimCheck, saveCheck } from "../../store/git-host/followed-commits.ts";
import { readDuePost } from "../../store/git-host/status-posts.ts";
import { QUEUES, WORKFLOW_IDS } from "../../temporal/messages.ts";
import { startUnlessRunning } from "../start-workflows.ts";

type Deps = { pool: Pool; now: () => Date };

const CLAIM_MS = 2 * 60_000;

/** Returns false if no commit was due. */
export async function checkNextCommit(
  { pool, now }: Deps,
  readState: (commit: string) => Promise<CommitState>,
): Promise<boolean> {
  const after = (ms: number): Date => new Date(now().getTime() + ms);
  const claim = await claimCheck(pool, now(), after(CLAIM_MS));
  if (claim === undefined) return false;
  const current = await readState(claim.commit);
  const state = stateToShow(claim.state, current);
  const stateAt = state === claim.state ? claim.stateAt : now();
  const delayMs = checkDelayMs(state, current, now().getTime() - stateAt.getTime());
  await saveCheck(pool, claim, { state, stateAt, checkAt: delayMs === null ? null : after(delayMs) });
  return true;
}

/** Calls Temporal only if a status is due. This also replaces a workflow that was terminated or lost. */
export async function startPosting({ pool, now }: Deps, client: Client): Promise<void> {
  if ((await readDuePost(pool, now())) === undefined) return;
  await startUnlessRunning(client, "commitStatus", {
    workflowId: WORKFLOW_IDS.commitStatus,
    taskQueue: QUEUES.control,
    staticSummary: "Posts commit statuses to the Git host",
  });
}
