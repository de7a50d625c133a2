/**
 * Starts the workflow `notify/<id>` for each new notification, on a PostgreSQL notification or at the next sweep. Every
 * worker does this, and the workflow id removes duplicates. See also `deliverDirectly`.
 */
import type { Client } from "@temporalio/client";
import type { Logger } from "pino";
import { CHANNELS } from "../../domain/channels.ts";
import type { Pool } from "../../store/database.ts";
import { FORGOTTEN_KINDS, NOTIFICATION_RETENTION_MS } from "../../domain/notify/retention.ts";
import { forgetSettled, noteStarted, unstartedNotifications } from "../../store/notify/deliveries.ts";
import type { Listener } from "../../store/listen.ts";
import { QUEUES, WORKFLOW_IDS } from "../../temporal/messages.ts";
import { startOnce } from "../start-workflows.ts";
import { settleWithoutReceiver, type NotifyDeps } from "./notify.ts";

export type SweepDeps = { listener: Pick<Listener, "on">; log: Pick<Logger, "warn">; sweepMs?: number };
type StarterDeps = SweepDeps & { pool: Pool; client: Client; now: () => Date; targets: NotifyDeps["targets"] };
type Starting = Omit<StarterDeps, keyof SweepDeps>;

const SWEEP_MS = 10_000;
const BATCH = 100;

/** Starts the workflow of each unsettled notification that is new, or whose last start was long ago. */
export async function startNotifications(deps: Starting): Promise<void> {
  const { pool, client, now } = deps;
  for (;;) {
    const ids = await unstartedNotifications(pool, now(), BATCH);
    for (const id of ids) {
      if (await settleWithoutReceiver(deps, id)) continue;
      const workflowId = WORKFLOW_IDS.notify(id.toString());
      const args = [{ id: id.toString() }];
      const staticSummary = `notification ${id}`;
      await startOnce(() =>
        client.workflow.start("notify", { workflowId, taskQueue: QUEUES.control, args, staticSummary }),
      );
      await noteStarted(pool, id, now());
    }
    if (ids.length < BATCH) return;
  }
}

/** Starts workflows for pending notifications, and prunes old notifications hourly. */
function startAndForget(deps: Starting): () => Promise<void> {
  let forgotMs = Number.NEGATIVE_INFINITY;
  return async () => {
    await startNotifications(deps);
    const atMs = deps.now().getTime();
    if (atMs - forgotMs < FORGET_EVERY_MS) return;
    await forgetSettled(deps.pool, FORGOTTEN_KINDS, new Date(atMs - NOTIFICATION_RETENTION_MS));
    forgotMs = atMs;
  };
}
const FORGET_EVERY_MS = 60 * 60_000;

/** Keeps starting notifications. The returned function stops that and waits for the last start. */
export const keepNotifying = (deps: StarterDeps): (() => Promise<void>) =>
  keepSweeping(deps, CHANNELS.notifications, startAndForget(deps), "notifications");

/** Starts workflows for pending rows, on each notification on `channel` and periodically. */
export function keepSweeping(
  { sweepMs = SWEEP_MS, listener, log }: SweepDeps,
  channel: string,
  start: () => Promise<void>,
  what: string,
): () => Promise<void> {
  let running: Promise<void> | undefined;
  let isRung = false;
  const run = (): void => {
    isRung = true;
    running ??= sweep().finally(() => {
      running = undefined;
    });
  };
  const sweep = async (): Promise<void> => {
    while (isRung) {
      isRung = false;
      await start().catch((err: unknown) => log.warn({ err }, `could not start workflows for ${what}; retrying`));
    }
  };
  const off = listener.on(channel, run);
  const timer = setInterval(run, sweepMs);
  timer.unref();
  run();
  return async () => {
    off();
    clearInterval(timer);
    await running;
  };
}
