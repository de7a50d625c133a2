/** The activities of `notify/<id>`: choose the receivers, try one delivery, and record the result. */
import { ApplicationFailure } from "@temporalio/common";
import { Context } from "@temporalio/activity";
import type { Logger } from "pino";
import type { NotifyTarget } from "../../domain/config/notifications.ts";
import { failure } from "../../domain/errors.ts";
import { describeNotification } from "../../domain/notify/describe.ts";
import { MOST_TRIES, retryDelayMs } from "../../domain/notify/retry.ts";
import { transaction, type Pool } from "../../store/database.ts";
import * as rows from "../../store/notify/deliveries.ts";
import { readNotification } from "../../store/notify/notifications.ts";
import { withActivityFailures } from "../artifact/artifact-failure.ts";
import { NotSent, type Sender } from "./notify-send.ts";

export type NotifyDeps = {
  pool: Pool;
  now: () => Date;
  log: Pick<Logger, "info" | "warn" | "error">;
  targets: readonly NotifyTarget[];
  sender: Pick<Sender, "send">;
};
export type NotifyActivities = ReturnType<typeof createNotifyActivities>;
/** Names only: addresses and secrets stay in the configuration. */
export type DeliveryRef = { id: string; target: string };

/** The heartbeat interval, which lets Temporal notice a worker that dies while sending. */
const BEAT_MS = 4_000;

export function createNotifyActivities(deps: NotifyDeps) {
  return withActivityFailures(
    {
      /** Assigns the receivers. Returns the pending ones and the notification's text. */
      routeNotification: (id: string) => route(deps, id),
      /** Sends the notification to one receiver and records that. Throws if the delivery fails. */
      deliverNotification: (it: DeliveryRef) => beating(() => deliver(deps, it)),
      /** Marks the delivery as failed, unless it has succeeded. */
      giveUpDelivery: (it: DeliveryRef & { because: "tries" | "cancelled" }) => giveUp(deps, it),
      /** Closes the notification. */
      settleNotification: (id: string) => rows.settleNotification(deps.pool, BigInt(id), deps.now()),
    },
    deps.log,
  );
}

/**
 * Does the workflow's job without Temporal: one attempt for each due delivery to a receiver in `usable`. A workflow
 * later finishes the rest.
 */
export async function deliverDirectly(
  deps: NotifyDeps,
  usable: readonly string[],
  signal?: AbortSignal,
): Promise<void> {
  const { pool, now } = deps;
  const routed = new Map<bigint, string[]>();
  for (const id of await rows.unsettledNotifications(pool)) routed.set(id, (await route(deps, id.toString())).targets);
  const sendTo = async (target: string): Promise<void> => {
    for (const [id, waiting] of routed) {
      if (signal?.aborted === true) return;
      if (!waiting.includes(target) || !(await rows.claimDelivery(pool, id, target, now()))) continue;
      const ref = { id: id.toString(), target };
      await deliver(deps, ref).catch(async (error: unknown) => {
        if (!(error instanceof ApplicationFailure)) throw error;
        if (error.nonRetryable === true) await giveUp(deps, { ...ref, because: "tries" });
      });
    }
  };
  await Promise.all(usable.map(sendTo));
  for (const id of routed.keys()) await rows.settleNotification(pool, id, now());
}

async function route({ pool, targets, now }: NotifyDeps, id: string): Promise<{ title: string; targets: string[] }> {
  const row = await readNotification(pool, BigInt(id));
  if (row === undefined) return { title: "notification not found", targets: [] };
  const waiting = await transaction(pool, (tx) => rows.routeNotification(tx, row.id, receiversOf(row, targets), now()));
  return { title: describeNotification(row.kind, row.data).title, targets: waiting };
}

const receiversOf = (
  { kind, onlyTarget }: { kind: string; onlyTarget: string | null },
  targets: readonly NotifyTarget[],
): NotifyTarget[] =>
  targets.filter(({ name, events }) =>
    onlyTarget === null ? (events as readonly string[]).includes(kind) : name === onlyTarget,
  );

/** Closes a notification without a receiver, so that it needs no workflow. Returns whether it did. */
export async function settleWithoutReceiver(
  { pool, targets, now }: Pick<NotifyDeps, "pool" | "targets" | "now">,
  id: bigint,
): Promise<boolean> {
  const row = await readNotification(pool, id);
  if (row === undefined || receiversOf(row, targets).length > 0) return false;
  return transaction(pool, async (tx) => {
    // It may have been routed under an earlier configuration.
    if ((await rows.routeNotification(tx, id, [], now())).length > 0) return false;
    await rows.settleNotification(tx, id, now());
    return true;
  });
}

async function deliver(deps: NotifyDeps, { id, target: name }: DeliveryRef): Promise<void> {
  const { pool, now, log, sender } = deps;
  const [row, before] = [await readNotification(pool, BigInt(id)), await rows.readDelivery(pool, BigInt(id), name)];
  // An earlier attempt may have delivered it and crashed before reporting to Temporal.
  if (row === undefined || before === undefined || before.state !== "waiting") return;
  await rows.tryBegun(pool, row.id, name, now());
  const target = deps.targets.find((it) => it.name === name);
  const { uid, kind, at, data } = row;
  try {
    if (target === undefined) throw unknown(name);
    const { note } = await sender.send(target, { uid, kind, at: at.toISOString(), data });
    await rows.delivered(pool, row.id, name, note, now());
    log.info({ notification: id, target: name, kind, attempt: before.attempts + 1 }, "notification delivered");
  } catch (error) {
    if (!(error instanceof NotSent)) throw error;
    throw await refused(deps, { id, target: name, attempt: before.attempts + 1 }, error);
  }
}

/**
 * A retryable error for a receiver that this worker lacks: another worker may have it, or it may be configured again.
 */
const unknown = (target: string): NotSent =>
  new NotSent(
    failure("notification_target_broken", { target, because: "the target is not in the server configuration" }),
  );

/** Records the error and the retry time, and gives Temporal the same values. */
async function refused(
  { pool, now, log }: NotifyDeps,
  { id, target, attempt }: DeliveryRef & { attempt: number },
  { failure: why, askedMs }: NotSent,
): Promise<ApplicationFailure> {
  const { code, message } = why;
  const isLast = why.handling === "halt" || attempt >= MOST_TRIES;
  const delayMs = retryDelayMs(attempt, askedMs);
  const nextAt = isLast ? null : new Date(now().getTime() + delayMs);
  await rows.tryFailed(pool, BigInt(id), target, { code, message }, nextAt);
  log.warn({ err: why, notification: id, target, attempt, nextAt }, "notification not delivered");
  return ApplicationFailure.create({
    type: code,
    message,
    nonRetryable: isLast,
    ...(!isLast && { nextRetryDelay: delayMs }),
  });
}

async function giveUp(
  { pool, log }: NotifyDeps,
  { id, target, because }: DeliveryRef & { because: "tries" | "cancelled" },
): Promise<void> {
  const why = because === "tries" ? "no delivery attempt completed" : "its workflow was cancelled in Temporal";
  const { code, message } = failure("notification_given_up", { target, because: why });
  await rows.gaveUp(pool, BigInt(id), target, { code, message });
  log.error({ notification: id, target, because: why }, "gave up delivering a notification");
}

export async function beating<T>(work: () => Promise<T>): Promise<T> {
  const context = Context.current();
  const timer = setInterval(() => context.heartbeat(), BEAT_MS);
  try {
    return await work();
  } finally {
    clearInterval(timer);
  }
}
