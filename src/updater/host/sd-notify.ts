/**
 * Notifies systemd: ready, stopping, watchdog. Node cannot open Unix datagram sockets, so this runs `systemd-notify`.
 * As root, that program sends on behalf of its parent, so `NotifyAccess=main` works and excludes our other children.
 */
import type { Clock } from "../clock.ts";
import type { Log } from "./service.ts";
import type { runProgram } from "./run-program.ts";

export type Notifier = {
  /** Call after the startup repair, when the updater begins to connect. */
  ready: () => Promise<void>;
  alive: () => Promise<void>;
  /** Suspends systemd's watchdog. `TimeoutStopSec` applies instead. */
  stopping: () => Promise<void>;
  /** The watchdog period; undefined when there is no watchdog. */
  watchdogMs: number | undefined;
};

const LONGEST_MESSAGE_MS = 10_000;
/** Several feeds per period, so that a lost or late message does not make systemd consider the updater hung. */
const FEEDS_PER_PERIOD = 3;

/**
 * Reads systemd's notification variables and removes them, so that children do not inherit them. Send failures are only
 * logged, because they must not interrupt an update.
 */
export function takeNotifier(env: NodeJS.ProcessEnv, run: typeof runProgram, clock: Clock, log: Log): Notifier {
  const { NOTIFY_SOCKET: socket, WATCHDOG_USEC: period, WATCHDOG_PID: watched } = env;
  for (const name of ["NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"]) delete env[name];
  const tell = async (message: string): Promise<void> => {
    if (socket === undefined) return;
    try {
      const { code, output } = await run(
        {
          file: "systemd-notify",
          args: [message],
          timeoutMs: LONGEST_MESSAGE_MS,
          env: { NOTIFY_SOCKET: socket, PATH: env["PATH"] ?? "/usr/bin:/bin" },
        },
        clock,
      );
      if (code !== 0) log.warn({ code, output: output.trim() }, `systemd-notify ${message} failed`);
    } catch (error) {
      log.warn({ error: String(error) }, `cannot send ${message} to systemd; check that systemd-notify is installed`);
    }
  };
  const watchdogMs = Number(period) / 1_000;
  const isWatched = socket !== undefined && watchdogMs > 0 && (watched ?? String(process.pid)) === String(process.pid);
  return {
    ready: async () => await tell("READY=1"),
    alive: async () => await tell("WATCHDOG=1"),
    stopping: async () => await tell("STOPPING=1"),
    watchdogMs: isWatched ? watchdogMs : undefined,
  };
}

/** Feeds the watchdog until `signal`, unless `isHanging`. A blocked event loop stops feeding it too. */
export async function feedWatchdog(
  notifier: Notifier,
  isHanging: () => boolean,
  { clock, log, signal }: { clock: Clock; log: Log; signal: AbortSignal },
): Promise<void> {
  if (notifier.watchdogMs === undefined) return;
  let told = false;
  while (!signal.aborted) {
    const hangs = isHanging();
    if (!hangs) await notifier.alive();
    else if (!told) log.error({}, "the update step has exceeded every timeout; systemd will restart the updater");
    told = hangs;
    try {
      await clock.sleep(notifier.watchdogMs / FEEDS_PER_PERIOD, signal);
    } catch {
      return; // shutting down
    }
  }
}
