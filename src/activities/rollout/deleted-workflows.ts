/**
 * Deleting a workflow also deletes the signals that no worker has handled. Nothing shows whether a stop was among them,
 * so the rollout is paused. After the loss of Temporal's database, the namespace has a new ID, and rollouts continue.
 */
import { isGrpcServiceError, type Client } from "@temporalio/client";
import { appendAudit } from "../../store/auth/audit.ts";
import { transaction, type Db } from "../../store/database.ts";
import { notePaused } from "../../store/notify/notify-rollout.ts";
import { remember } from "../../store/rollout/control-messages.ts";
import type { RolloutName } from "../../store/rollout/rollout-name.ts";
import { changeRollout } from "../../store/rollout/rollout-state.ts";
import type { RolloutRow } from "../../store/rollout/rollouts.ts";
import { markWorkflows, readWorkflowMark, unmarkWorkflow } from "../../store/rollout/workflow-marks.ts";
import { applyEvent } from "../../store/rollout/write-lifecycle.ts";
import type { RolloutDeps } from "./rollout-deps.ts";

type Deps = Pick<RolloutDeps, "pool" | "client" | "now">;

/** gRPC's PERMISSION_DENIED and UNIMPLEMENTED. */
const REFUSALS: ReadonlySet<number> = new Set([7, 12]);

/** Call it while these workflows run. */
export async function noteRunning(
  { pool, client }: Deps,
  rollouts: Parameters<typeof markWorkflows>[1],
): Promise<void> {
  if (rollouts.length > 0) await markWorkflows(pool, rollouts, await readNamespaceId(client));
}

/** Call it when Temporal does not know the rollout's workflow. */
export async function pauseIfDeleted({ pool, client, now }: Deps, name: RolloutName): Promise<void> {
  const mark = await readWorkflowMark(pool, name);
  if (mark === undefined || mark.namespaceId !== (await readNamespaceId(client))) return;
  const reason = `the workflow of ${name.fleet}/${name.n} was deleted in Temporal, possibly with an unhandled stop signal`;
  await transaction(pool, (tx) =>
    changeRollout(
      tx,
      name,
      now(),
      async (row) => (await unmarkWorkflow(tx, row)) && mark.run === row.run && pause(tx, row, reason, now()),
    ),
  );
}

/** A closed run is searched again by every worker, so its wave pauses the rollout only once. */
export async function pauseForDeletedWave({ pool, now }: Deps, name: RolloutName, closedRun?: string): Promise<void> {
  const reason = `the workflow of a wave of ${name.fleet}/${name.n} was deleted in Temporal, possibly with an unhandled cancellation`;
  const key = `deleted-wave:${name.fleet}/${name.n}/${closedRun}`;
  await transaction(pool, async (tx) => {
    if (closedRun === undefined || (await remember(tx, key, "system", "rollout.pause", {}, now())))
      await changeRollout(tx, name, now(), (row) => pause(tx, row, reason, now()));
  });
}

/** Returns whether it paused the rollout. */
async function pause(tx: Db, row: RolloutRow, reason: string, now: Date): Promise<boolean> {
  const event = {
    is: "held",
    entry: { kind: "deleted_workflow", at: now.toISOString(), by: "system", reason },
  } as const;
  if (!(await applyEvent(tx, row, event, now))) return false;
  await notePaused(tx, row, reason, now);
  const entry = { principal: "system", action: "rollout.pause", object: `rollout/${row.fleet}/${row.n}` };
  await appendAudit(tx, { ...entry, outcome: "accepted", detail: { reason } }, now);
  return true;
}

/** An account that may not read the ID gets the name. The loss of Temporal's database then pauses rollouts too. */
async function readNamespaceId({ workflowService, options: { namespace } }: Client): Promise<string> {
  try {
    return (await workflowService.describeNamespace({ namespace })).namespaceInfo?.id ?? namespace;
  } catch (error) {
    if (isGrpcServiceError(error) && REFUSALS.has(error.code)) return namespace;
    throw error;
  }
}
