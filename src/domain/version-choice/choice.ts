/**
 * A version that a user chose within the range that `version.choice` allows in Git. Git always wins: a stored choice
 * outside that range is ignored.
 */
import { failure, type Failure } from "../errors.ts";
import type { Fleet } from "../gitops/kinds.ts";
import { isAllowedChoice } from "../gitops/kinds/fleet.ts";

export type Frame = NonNullable<NonNullable<Fleet["spec"]["version"]>["choice"]>;
export type Choice = {
  /** Grows with each choice, of any fleet: the same version with another reason is another choice. */
  id: string;
  /** Belongs to the name of the fleet. */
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

/** The choice, if Git allows it as it is now; null: Git's own version counts. */
export const chosenIn = (fleet: Fleet, choice: Choice | undefined): Choice | null =>
  choice === undefined || whyNotAllowed(choice, fleet) !== null ? null : choice;

/** Why Git does not allow this choice; null: it does. */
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

/** May `version` be chosen for this fleet? Undefined: yes. */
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
