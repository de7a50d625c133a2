/**
 * Decides which version choices survive a new revision. A choice belongs to a fleet's name, so renaming a fleet drops
 * it, and the drop is reported on the fleet that its hosts are in now.
 */
import type { Fleet } from "../gitops/kinds.ts";
import { fleets, type Objects } from "../gitops/snapshot.ts";
import { whyNotAllowed, type Choice, type Choices } from "./choice.ts";

export type Drop = {
  choice: Choice;
  /** For people: what Git says instead. */
  because: string;
  /** Git has the fleet no more. */
  isGone: boolean;
};

/** Which choices the revision drops, by fleet. Those that it leaves are inside its frames. */
export function planDrops(choices: Choices, revision: Objects): Drop[] {
  const byName = new Map(fleets(revision).map((fleet): [string, Fleet] => [fleet.name, fleet]));
  return Array.from(choices.values()).flatMap((choice): Drop[] => {
    const fleet = byName.get(choice.fleet);
    const because = whyNotAllowed(choice, fleet);
    return because === null ? [] : [{ choice, because, isGone: fleet === undefined }];
  });
}

/** A fleet whose next change must take no host down that its choice had taken up. */
export type DropMark = { fleet: string; drop: Drop };

/**
 * The fleets that the drops concern: the fleet itself while Git has it; of one that is gone, fleets that are new in this
 * revision and have its hosts now. `movesTo`: where a host that was in a fleet is now.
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

/** For people: "the choice of 0.163.0 by kim was dropped: Git allows only >=0.160.0 <0.163.0 for edge". */
export const dropText = ({ choice, because }: { choice: Pick<Choice, "version" | "by">; because: string }): string =>
  `the choice of ${choice.version} by ${choice.by} was dropped: ${because}`;
