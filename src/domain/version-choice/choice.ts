/**
 * A version that a user chose within the range that `version.choice` allows in Git. Git always wins: a stored choice
 * outside that range is ignored.
 */
import { failure, type Failure } from "../errors.ts";
import type { Fleet } from "../gitops/kinds.ts";
import { isAllowedChoice } from "../gitops/kinds/fleet.ts";

export type Frame = NonNullable<NonNullable<Fleet["spec"]["version"]>["choice"]>;
export type Choice = {
  /** Increases with each choice, across all fleets. Choosing the same version with another reason gives a new ID. */
  id: string;
  /** A choice is tied to the fleet's name, so a rename drops it. */
  fleet: string;
  distribution: string;
  version: string;
  by: string;
  reason: string;
  /** RFC 3339. */
  at: string;
  /** The default version in Git at the time of the choice. */
  defaultThen: string;
};
/** Active choices, by fleet. */
export type Choices = ReadonlyMap<string, Choice>;

/** Describes the allowed versions for users. */
export const frameText = ({ range, list }: Frame): string => range ?? `one of ${(list ?? []).join(", ")}`;

/** The choice, if Git currently allows it. Otherwise null, and the version in Git applies. */
export const chosenIn = (fleet: Fleet, choice: Choice | undefined): Choice | null =>
  choice === undefined || whyNotAllowed(choice, fleet) !== null ? null : choice;

/** Why Git does not allow this choice, or null if it does. */
export function whyNotAllowed(
  { fleet: name, distribution, version }: Pick<Choice, "fleet" | "distribution" | "version">,
  fleet: Fleet | undefined,
): string | null {
  if (fleet === undefined || fleet.name !== name) return `fleet ${name} is no longer in Git`;
  const wanted = fleet.spec.version;
  if (wanted === undefined) return `Git no longer sets a version for ${name}`;
  if (wanted.choice === undefined) return `Git sets the version of ${name} to ${wanted.target ?? ""}`;
  if (wanted.distribution !== distribution)
    return `Git sets the distribution of ${name} to ${wanted.distribution}, not ${distribution}`;
  return isAllowedChoice(wanted.choice, version) ? null : `Git allows only ${frameText(wanted.choice)} for ${name}`;
}

/** Why `version` may not be chosen for this fleet, or undefined if it may. */
export function refuseChoice(fleet: Fleet, version: string): Failure | undefined {
  const { name, source } = fleet;
  const wanted = fleet.spec.version;
  if (wanted?.choice === undefined) {
    const says = wanted === undefined ? "manages its configuration only" : `sets its version to ${wanted.target ?? ""}`;
    return failure("no_version_choice", { fleet: name, says, place: `${source.file}:${source.line}` });
  }
  if (isAllowedChoice(wanted.choice, version)) return undefined;
  return failure("version_not_allowed", { fleet: name, version, allowed: frameText(wanted.choice) });
}
