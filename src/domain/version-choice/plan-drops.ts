/**
 * Decides which version choices survive a new revision. A choice belongs to a fleet's name, so renaming a fleet drops
 * it, and the drop is reported on the fleet that its hosts are in now.
 */
import type { Fleet } from "../gitops/kinds.ts";
import { fleets, type Objects } from "../gitops/snapshot.ts";
import { whyNotAllowed, type Choice, type Choices } from "./choice.ts";

export type Drop = {
  choice: Choice;
  /** Why Git no longer allows the choice, as text for users. */
  because: string;
  /** The fleet is no longer in Git. */
  isGone: boolean;
};

/** The choices that the revision drops, by fleet. All others remain within their allowed range. */
export function planDrops(choices: Choices, revision: Objects): Drop[] {
  const byName = new Map(fleets(revision).map((fleet): [string, Fleet] => [fleet.name, fleet]));
  return Array.from(choices.values()).flatMap((choice): Drop[] => {
    const fleet = byName.get(choice.fleet);
    const because = whyNotAllowed(choice, fleet);
    return because === null ? [] : [{ choice, because, isGone: fleet === undefined }];
  });
}

/** Marks a fleet so that its next change does not downgrade hosts that the dropped choice had upgraded. */
export type DropMark = { fleet: string; drop: Drop };

/**
 * Marks the fleets affected by dropped choices. For a deleted fleet, these are the new fleets that took over its hosts.
 * `movesTo` gives the hosts' current fleets.
 */
export function markDrops(
  drops: readonly Drop[],
  before: Objects,
  movesTo: readonly { from: string; to: string }[],
): DropMark[] {
  const known = new Set(fleets(before).map(({ name }) => name));
  const marks = new Map<string, DropMark>();
  for (const drop of drops) {
    const { fleet } = drop.choice;
    const named = drop.isGone
      ? movesTo.flatMap(({ from, to }) => (from === fleet && !known.has(to) ? [to] : []))
      : [fleet];
    for (const name of named) if (!marks.has(name)) marks.set(name, { fleet: name, drop });
  }
  return [...marks.values()];
}

/** For example "the choice of 0.163.0 by kim was dropped: Git allows only >=0.160.0 <0.163.0 for edge". */
export const dropText = ({ choice, because }: { choice: Pick<Choice, "version" | "by">; because: string }): string =>
  `the choice of ${choice.version} by ${choice.by} was dropped: ${because}`;
