/** When the silence of a service begins to count. */
import { rareWaitMs } from "../../gate/timing.ts";
import type { ServiceHabit } from "../../services/baseline.ts";
import type { HostScene } from "../scene.ts";
import type { Outlet } from "./outlets.ts";

/** A service with no longer pauses is regular. */
export const REGULAR_MS = 120_000;
/** So many items that come at random are all missing only once in 20,000 times. */
export const MISSED_ITEMS = 10;

/** A host has many services, so each gets longer than a receiver does: 45 minutes by default. */
const LONGEST = 1.5;

/** `drop`: the share of its items that it may lose by name. */
type Case = { habit: ServiceHabit; outlet: Outlet; host: HostScene; drop: number };

/** How long the service must be silent before that means anything. Infinite for a rare one. */
export function quietMs({ habit: { pauseMs, rate }, outlet, host: { policy }, drop }: Case, pauses = 4): number {
  const kept = Math.min(outlet.passed, 1 - drop);
  if (pauseMs === null || 1.5 * pauseMs > rareWaitMs(policy)) return Infinity;
  // A sampler keeps or drops whole traces.
  const thinnedMs =
    kept > 0.9 ? 0 : ((outlet.before.signal === "traces" ? 10 : 1) * 1000 * MISSED_ITEMS * (1 - kept)) / (rate * kept);
  if (thinnedMs > 5 * rareWaitMs(policy)) return Infinity;
  return Math.max(
    policy.windowMs,
    Math.min(LONGEST * rareWaitMs(policy), Math.max(pauses * Math.max(pauseMs, 1000 / rate), thinnedMs)) + outlet.lagMs,
  );
}
