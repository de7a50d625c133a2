/** Checks whether the host of an open attempt still belongs to the rollout's fleet. */
import type { Phase } from "../phases.ts";

export type MembershipFacts = {
  /** The target's agent still exists. */
  isKnown: boolean;
  /** The new agent's UID, if the host registered again. */
  successor: string | null;
  /** The host's current fleet, or null if it has none. */
  fleet: string | null;
  /** A rollback follows its host into any fleet. */
  isRollback?: boolean;
};
export type MembershipVerdict = {
  code: "deleted" | "superseded" | "moved";
  message: string;
  /** It is too late to cancel, so the host finishes and the result is recorded. */
  finishes: boolean;
};

/** Returns undefined if the host remains a target of `fleet`. */
export function checkMembership(fleet: string, phase: Phase, facts: MembershipFacts): MembershipVerdict | undefined {
  if (!facts.isKnown) return { code: "deleted", message: "the agent was deleted", finishes: false };
  if (facts.successor !== null)
    return { code: "superseded", message: `the host registered again as agent ${facts.successor}`, finishes: false };
  if (facts.fleet === fleet || facts.isRollback === true) return undefined;
  const where = facts.fleet === null ? "is no longer in any fleet" : `moved to fleet ${facts.fleet}`;
  const finishes = phase !== "pending";
  const rest = finishes ? "; its attempt is tracked until it finishes" : "";
  return { code: "moved", message: `the host ${where}${rest}`, finishes };
}
