/**
 * Decides whether an open offer can be sent now. A hold stops offers that move a fleet, including those of a rollback.
 * Offers that repair one host (a configuration revert, a withdrawal) pass every hold.
 */
import { heldBy, type Holds } from "../rollout/holds.ts";

export type OfferDirection = "forward" | "back" | "take_back" | "withdraw";
export type GateFacts = {
  direction: OfferDirection;
  /** It was sent before: a host that has begun it finishes it, and a fresh copy changes nothing that a hold could stop. */
  sentBefore: boolean;
  holds: Holds;
  /** Forward offers of this rollout have stopped for good. */
  ending: boolean;
  /** A maintenance window or a freeze stops it, and the host has begun nothing of this attempt. Absent: no. */
  outside?: boolean;
  /** The configuration that belongs to a version that this attempt has installed: no hold leaves a host between the two. */
  followsPackage?: boolean;
};

/**
 * Whether an offer that was sent came to nothing, and may not leave again: it moves the fleet forward, the host that is back
 * knows nothing of it, and a hold, an end, a freeze or the end of its window came meanwhile. What a host has begun it finishes.
 */
export const isLost = (
  { direction, sentBefore, holds, ending, outside = false }: GateFacts,
  isKnown: boolean,
): boolean => direction === "forward" && sentBefore && !isKnown && (ending || outside || heldBy(holds).length > 0);

export function mayLeave(facts: GateFacts): boolean {
  const { direction, sentBefore, holds, ending, outside = false, followsPackage = false } = facts;
  if (direction === "take_back" || direction === "withdraw" || sentBefore || followsPackage) return true;
  // Going back is how a revoked release is left: that hold cannot stop it.
  if (direction === "back") return heldBy(holds).every((hold) => hold === "revoked");
  return !ending && !outside && heldBy(holds).length === 0;
}

/** Whether a package offer that is still open needs a fresh token: half of the TTL is over. A TTL of 0 never ages. */
export const tokenIsHalfSpent = (tokenAtMs: number, ttlMs: number, nowMs: number): boolean =>
  ttlMs > 0 && nowMs - tokenAtMs >= ttlMs / 2;
