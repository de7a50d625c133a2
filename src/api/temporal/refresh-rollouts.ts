/** Notifies rollout workflows that their rows have changed, with a timeout. */
import { WorkflowNotFoundError, type Client } from "@temporalio/client";
import type { Logger } from "pino";
import { refresh, workflowIdOf } from "../../temporal/messages.ts";
import type { RolloutName } from "../../store/artifact/releases.ts";

const WITHIN_MS = 2_000;

/**
 * The returned function resolves to whether all rollouts were notified. Offers stop without a workflow, but a waiting
 * rollout resumes only when notified.
 */
export const createRefresh =
  (client: Client, log: Pick<Logger, "warn">) =>
  async (rollouts: readonly RolloutName[], cause: string): Promise<boolean> => {
    const told = rollouts.map(({ fleet, n }) => {
      const id = workflowIdOf({ fleet, n });
      return client
        .withDeadline(Date.now() + WITHIN_MS, () => client.workflow.getHandle(id).signal(refresh, { cause }))
        .catch((error: unknown) => {
          // A workflow that is not running reads the rows when it starts.
          if (!(error instanceof WorkflowNotFoundError)) throw error;
        });
    });
    const failed = (await Promise.allSettled(told)).filter((result) => result.status === "rejected");
    for (const { reason } of failed) log.warn({ error: String(reason) }, "failed to notify a rollout of a change");
    return failed.length === 0;
  };
