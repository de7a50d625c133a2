/**
 * Drains a worker that is asked to stop while it has the only copy of a staged archive. The worker accepts no new
 * uploads or fetches and waits, for a limited time, until the depots have the archive. Replication continues
 * meanwhile, in this process if it is the only worker.
 */
import type { Logger } from "pino";
import { CHANNELS } from "../domain/channels.ts";
import { unreplicated } from "../store/artifact/staging.ts";
import { noteDraining } from "../store/workers.ts";
import { createReplicationWaker } from "../api/temporal/wake-workflows.ts";
import type { Shared } from "./load.ts";

type Draining = Pick<Shared, "pool" | "listener" | "client"> & {
  holder: string;
  settings: { minCopies: number; drainTimeoutMs: number; stagingDir: string };
  log: Pick<Logger, "info" | "warn">;
};

/** The poll interval. New copies also trigger a notification, so polling only covers a missed one. */
const LOOK_MS = 5_000;

/** Resolves when the depots have the staged archives or after `drainTimeoutMs`, and logs which. Never rejects. */
export async function drainStaging({ pool, listener, client, holder, settings, log }: Draining): Promise<void> {
  const { minCopies, drainTimeoutMs, stagingDir } = settings;
  const since = Date.now();
  const until = since + drainTimeoutMs;
  let said: number | undefined;
  for (;;) {
    const woken = listener.next(CHANNELS.artifacts, Math.max(0, Math.min(LOOK_MS, until - Date.now())));
    const left = await unreplicated(pool, holder, minCopies).catch((err: unknown) => {
      log.warn({ err }, "database unreachable; cannot confirm yet that staged archives are replicated");
      return said ?? 1;
    });
    if (left === 0) {
      if (said !== undefined) log.info({ waitedMs: Date.now() - since }, "all staged archives are replicated; exiting");
      return;
    }
    if (Date.now() >= until) {
      log.warn(
        { archives: left, stagingDir },
        "exiting with staged archives that are not replicated; keep the staging folder and restart this worker",
      );
      return;
    }
    // Log before updating the row, because an operator who sees the row looks in the log for details.
    if (said !== left)
      log.info(
        { archives: left, until: new Date(until).toISOString() },
        "draining: waiting for staged archives to be replicated; send a second signal to exit now",
      );
    if (said === undefined) {
      await noteDraining(pool, listener.id, new Date(since), new Date(until)).catch((err: unknown) =>
        log.warn({ err }, "failed to record that this worker is draining"),
      );
      await createReplicationWaker(client)(`${holder} ends`).catch((err: unknown) =>
        log.warn({ err }, "Temporal unreachable; replication resumes when it is back"),
      );
    }
    said = left;
    await woken;
  }
}
