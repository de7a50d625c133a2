/**
 * Delivers one notification to each configured receiver independently. It retries until the receiver accepts or refuses
 * it, or for about a day. The state of each delivery is in its row.
 */
import {
  ActivityFailure,
  CancellationScope,
  isCancellation,
  proxyActivities,
  setCurrentDetails,
} from "@temporalio/workflow";
import type { DeliveryRef, NotifyActivities } from "../activities/notify/notify.ts";
import { escapeMarkdown } from "../domain/escape-markdown.ts";
import { MOST_TRIES } from "../domain/notify/retry.ts";
import { QUEUES } from "../temporal/messages.ts";

export type NotifyInput = { id: string };

const rows = proxyActivities<NotifyActivities>({
  taskQueue: QUEUES.control,
  startToCloseTimeout: "30s",
  // Only database errors are retried.
  retry: { maximumInterval: "60s" },
});
const { deliverNotification } = proxyActivities<NotifyActivities>({
  taskQueue: QUEUES.notify,
  startToCloseTimeout: "2m",
  heartbeatTimeout: "15s",
  // The activity normally sets its own retry delay. These intervals apply if the worker dies during a try.
  retry: { initialInterval: "10s", maximumInterval: "60s", maximumAttempts: MOST_TRIES },
});

export async function notify({ id }: NotifyInput): Promise<void> {
  const { title, targets } = await rows.routeNotification(id);
  setCurrentDetails(
    `${escapeMarkdown(title)}\n\n${targets.length === 0 ? "No notification target is configured for this event." : `Targets: ${targets.join(", ")}.`}`,
  );
  await Promise.all(targets.map((target) => deliver({ id, target })));
  await CancellationScope.nonCancellable(() => rows.settleNotification(id));
}

/** A receiver's failure does not throw. A cancellation closes the delivery, so that no worker restarts it. */
async function deliver(delivery: DeliveryRef): Promise<void> {
  try {
    await deliverNotification.executeWithOptions({ summary: `notify ${delivery.target}` }, [delivery]);
  } catch (error) {
    const isCancelled = isCancellation(error);
    if (!isCancelled && !(error instanceof ActivityFailure)) throw error;
    const because = isCancelled ? "cancelled" : "tries";
    await CancellationScope.nonCancellable(() => rows.giveUpDelivery({ ...delivery, because }));
  }
}
