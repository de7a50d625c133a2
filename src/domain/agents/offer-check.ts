/** Decides whether an open offer can be sent now. Blockers stop the start of an update, never its completion or repair. */
import { admit } from "../rollout/admission/admit.ts";
import type { Blocker, Intent } from "../rollout/blockers.ts";

export type OfferDirection = "forward" | "back" | "take_back" | "withdraw";
export type OfferFacts = {
  direction: OfferDirection;
  intent: Intent;
  awaitsRestoreCheck: boolean;
  isExcludedByToken: boolean;
  /** The blockers that stop its intent. */
  blockedBy: readonly Blocker[];
  /** It was sent before, so the host may have begun it. */
  sentBefore: boolean;
  /** The host has the other part of this change, and must not be left between the two. */
  isSecondPart?: boolean;
};

/** Whether a forward offer never arrived and is blocked now. `isKnown`: the reconnected host reports it. */
export const isLost = (
  { direction, sentBefore, blockedBy, awaitsRestoreCheck }: OfferFacts,
  isKnown: boolean,
): boolean => !awaitsRestoreCheck && direction === "forward" && sentBefore && !isKnown && blockedBy.length > 0;

export function mayLeave({
  direction,
  intent,
  sentBefore,
  isSecondPart = false,
  blockedBy,
  ...sending
}: OfferFacts): boolean {
  const isUnderWay = direction === "take_back" || direction === "withdraw" || sentBefore || isSecondPart;
  return admit({ intent, blockers: blockedBy, isUnderWay, sending, nowMs: 0 }).is === "admitted";
}

/** Whether a package offer that is still open needs a fresh token: half of the TTL is over. A TTL of 0 never ages. */
export const tokenIsHalfSpent = (tokenAtMs: number, ttlMs: number, nowMs: number): boolean =>
  ttlMs > 0 && nowMs - tokenAtMs >= ttlMs / 2;
