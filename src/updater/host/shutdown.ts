/**
 * While the system shuts down, systemd stops the supervisor and refuses to start it, so every version looks unhealthy. An
 * update or repair then leaves its journal, and the next boot finishes it. A mere stop of the updater is different: the
 * attempt runs to its end. (Ordering the units instead would deadlock a rollback during a restart of the updater.)
 */
export type ShutdownProbe = { isShuttingDown?: (() => Promise<boolean>) | undefined };

export class SystemShutdown extends Error {
  override readonly name = "SystemShutdown";
  constructor() {
    super("the system is shutting down; the update continues after the next boot");
  }
}

/** Rethrows `error` without probing again if it is already a `SystemShutdown`. */
export async function throwIfShuttingDown({ isShuttingDown }: ShutdownProbe, error?: unknown): Promise<void> {
  if (error instanceof SystemShutdown) throw error;
  if ((await isShuttingDown?.()) === true) throw new SystemShutdown();
}
