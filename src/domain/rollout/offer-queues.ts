/** How many offers a rollout may open now, and for which intents. */
import { takeUp, type Share } from "../gitops/share.ts";
import { allows, blockersOf, type Blockable, intentOf, type Blocker, type Intent } from "./blockers.ts";
import type { Direction, Ending } from "./phases.ts";

/** These attempts restart no collector that carries traffic, so they take no `maxConcurrent` slot. */
export const NEW_HOST_INTENTS: readonly Intent[] = ["first_config", "first_install", "first_trial"];

/** `inFlight`: attempts that take a slot. `trials`: hosts that are trying a first configuration for the others. */
export type Slots = { cap: number; inFlight: number; trials: number };
export type OfferQueue = { intents: Intent[]; room: number; takesSlots: boolean };
type Rollout = { kind: "change" | "catch_up"; isRevert: boolean; ending: Ending | null };

export const capOf = (maxConcurrent: Share, connectedHosts: number): number =>
  Math.max(1, "count" in maxConcurrent ? maxConcurrent.count : takeUp(maxConcurrent, connectedHosts));

/** The queues that are not blocked and have room, most urgent first. */
export function offerQueues(
  rollout: Rollout,
  direction: Direction,
  blockers: readonly Blocker[],
  { cap, inFlight, trials }: Slots,
): OfferQueue[] {
  if (direction === "back" && rollout.ending !== "rollback") return [];
  const slotted = { room: cap - inFlight, takesSlots: true };
  const queues: OfferQueue[] =
    rollout.kind === "change"
      ? [{ intents: [intentOf(rollout, { direction })], ...slotted }]
      : [
          { intents: ["first_config", "first_install"], room: Number.POSITIVE_INFINITY, takesSlots: false },
          { intents: ["first_trial"], room: 1 - trials, takesSlots: false },
          { intents: ["rollback", "catch_up"], ...slotted },
        ];
  return queues
    .map((queue) => ({ ...queue, intents: queue.intents.filter((intent) => allows(blockers, intent)) }))
    .filter(({ intents, room }) => intents.length > 0 && room > 0);
}

/** The most offers that one transaction opens. A pause waits for at most one such transaction. */
export const OFFER_BATCH = 500;

/** Whether a catch-up on hold has work: hosts that the hold does not block, or checks that may lift it. */
export const hasWorkUnderHold = (catchUp: Blockable, waiting: readonly Intent[]): boolean =>
  (catchUp.holds.data_flow ?? catchUp.holds.no_rollback) !== undefined ||
  waiting.some((intent) => allows(blockersOf(catchUp), intent));
