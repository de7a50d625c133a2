import { cpus } from "node:os";
import { setTimeout as delay } from "node:timers/promises";

/** The more tiers run, the more it costs to take a short lull for spare time. */
const WINDOW_MS_PER_TIER = 12_000;
const IDLE_SHARE = 0.12;

/** Watches the cores for a while, and resolves with whether they had time to spare. Does not keep the process alive. */
export async function areCoresIdle(runningTiers: number): Promise<boolean> {
  const windowMs = WINDOW_MS_PER_TIER * runningTiers;
  const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0);
  const before = idleMs();
  await delay(windowMs, undefined, { ref: false });
  return idleMs() - before > IDLE_SHARE * windowMs * cpus().length;
}
