/** The desired collector version of a fleet: Git's target, or a user's choice within the allowed range. */
import { chosenIn, type Choice } from "../version-choice/choice.ts";
import type { Fleet } from "../gitops/kinds.ts";

export type DesiredVersion = { distribution: string; version: string; allowDowngrade: boolean };

/**
 * The fleet's `target`, or for a `choice` the chosen version or `default`. A choice that Git disallows is ignored.
 * Undefined if the fleet manages only configuration.
 */
export function desiredVersion(fleet: Fleet, choice?: Choice): DesiredVersion | undefined {
  const wanted = fleet.spec.version;
  const version = wanted?.target ?? chosenIn(fleet, choice)?.version ?? wanted?.choice?.default;
  if (wanted === undefined || version === undefined) return undefined;
  return { distribution: wanted.distribution, version, allowDowngrade: wanted.allowDowngrade };
}
