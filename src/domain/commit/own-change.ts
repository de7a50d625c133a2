/**
 * A commit's own change is its difference from the branch before it, however many commits one poll picked up. This
 * module picks the parent to compare with, or explains why it cannot.
 */
import { shortId } from "./commit-state.ts";

type Arrived = { appliedAs: string | null };
/** `doubt` explains why no parent could be picked. The comparison may then include the changes of other commits. */
export type Mainline<T> = { parent: T; doubt: null } | { parent?: undefined; doubt: string };

/** Git's default subjects for merging the server's branch into a local one, which makes the branch the second parent. */
const PULLED = /^Merge (remote-tracking branch |branch '[^']*' of |branch '(main|master)' into )/;

export const DOUBTS = {
  history: "the server has not read the history before this commit",
  pull: "this merge looks like a git pull, and both of its sides arrived with it",
  invalid: (parent: string): string => `its parent ${shortId(parent)} is invalid`,
};

/** An entry of `parents` is undefined if the server does not know that commit. */
export function mainlineOf<T extends Arrived>(
  commit: Arrived & { subject: string },
  parents: readonly (T | undefined)[],
): Mainline<T> {
  const earlier = parents.find((one) => one?.appliedAs != null && one.appliedAs !== commit.appliedAs);
  const [first] = parents;
  if (first === undefined) return { doubt: DOUBTS.history };
  if (earlier !== undefined) return { parent: earlier, doubt: null };
  return parents.length > 1 && PULLED.test(commit.subject) ? { doubt: DOUBTS.pull } : { parent: first, doubt: null };
}

export const doubtText = (doubt: string): string =>
  `The server cannot separate this commit's change from the commits before it: ${doubt}.`;

const NAMED = 5;

/** A sentence that lists the commits applied together with this one. Empty if there are none. */
export function companionsText(commits: readonly string[]): string {
  if (commits.length === 0) return "";
  const more = commits.length > NAMED ? ` and ${commits.length - NAMED} more` : "";
  return `Other commits arrived with it and have their own status: ${commits.slice(0, NAMED).map(shortId).join(", ")}${more}.`;
}
