/** The desired collector version of a fleet: Git's target, or a user's choice within the allowed range. */
import { chosenIn, type Choice } from "../choice/choice.ts";
import type { Fleet } from "../gitops/kinds.ts";

export type DesiredVersion = { distribution: string; version: string; allowDowngrade: boolean };

/**
 * `target`; or of a `choice` the version that was chosen, else its `default`. Never outside of what Git allows: a choice that
 * Git does not allow counts for nothing. Undefined when the fleet manages configuration only.
 */
export function desiredVersion(fleet: Fleet, choice?: Choice): DesiredVersion | undefined {
  const wanted = fleet.spec.version;
  const version = wanted?.target ?? chosenIn(fleet, choice)?.version ?? wanted?.choice?.default;
  if (wanted === undefined || version === undefined) return undefined;
  return { distribution: wanted.distribution, version, allowDowngrade: wanted.allowDowngrade };
}
