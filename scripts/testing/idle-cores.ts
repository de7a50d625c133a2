import { cpus } from "node:os";
import { setTimeout as delay } from "node:timers/promises";

const WINDOW_MS = 12_000;
const IDLE_SHARE = 0.12;

/** Watches the cores for a while, and resolves with whether they had time to spare. Does not keep the process alive. */
export async function areCoresIdle(): Promise<boolean> {
  const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0);
  const before = idleMs();
  await delay(WINDOW_MS, undefined, { ref: false });
  return idleMs() - before > IDLE_SHARE * WINDOW_MS * cpus().length;
}
