/** Sends notifications while no workflow can run. Both roles do, because either may be the one that is left. */
import { deliverDirectly, type NotifyDeps } from "../activities/notify/notify.ts";
import { createSender } from "../activities/notify/notify-send.ts";
import type { NotifyTarget } from "../domain/config/notifications.ts";
import type { Secret } from "../domain/config/secret.ts";
import type { ServerSettings } from "../domain/config/server-config.ts";
import { WORKFLOWS_KEY } from "../domain/notify/stalls.ts";
import type { Pool } from "../store/database.ts";
import { readStalls } from "../store/notify/stalls.ts";
import { readTemporalStatus } from "../store/temporal-status.ts";
import { hasWorker } from "../store/workers.ts";
import { repeat } from "./repeat.ts";
import { secretOf } from "./secrets.ts";

type Deps = Omit<NotifyDeps, "sender"> & { publicUrl: string };

const CHECK_MS = 10_000;

export function keepNotifyingInOutage(
  { notifications: targets, server }: ServerSettings,
  pool: Pool,
  log: Deps["log"],
): () => Promise<void> {
  const deps = { pool, log, targets, publicUrl: server.publicUrl, now: () => new Date() };
  return repeat(
    CHECK_MS,
    (signal) => notifyInOutage(deps, signal),
    (err) => log.warn({ err }, "failed to send notifications without Temporal; retrying"),
  );
}

export async function notifyInOutage(deps: Deps, signal?: AbortSignal): Promise<void> {
  if (deps.targets.length === 0 || !(await isOutage(deps.pool))) return;
  const usable: string[] = [];
  // A process that lacks a receiver's secret must not use up the attempts of one that has it.
  for (const target of deps.targets)
    await Promise.all(secretsOf(target).map((secret) => secretOf(secret))).then(
      () => usable.push(target.name),
      (err: unknown) => deps.log.warn({ err, target: target.name }, "this process cannot notify of the outage"),
    );
  const sender = createSender({ ...deps, secretOf });
  try {
    await deliverDirectly({ ...deps, sender }, usable, signal);
  } finally {
    await sender.close();
  }
}

async function isOutage(pool: Pool): Promise<boolean> {
  const notified = (await readStalls(pool)).filter(({ isNotified }) => isNotified);
  if (notified.some(({ key }) => key === WORKFLOWS_KEY)) return !(await hasWorker(pool));
  // Whatever fails other workflows can fail those that send notifications too.
  return (
    notified.some(({ cause }) => cause === "workflows_failing") &&
    (await readTemporalStatus(pool)).failing.some(({ type }) => type === "notify")
  );
}

function secretsOf(target: NotifyTarget): Secret[] {
  if (target.type === "email") return target.login === undefined ? [] : [target.login.password];
  return target.type === "webhook" ? [target.url, target.secret] : [target.url];
}
