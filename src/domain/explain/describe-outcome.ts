/** The reason that a finished rollout shows: who ended it, and what became of its hosts. */
import { plural } from "../plural.ts";
import type { Attribution } from "../rollout/holds.ts";
import type { Ending, FinalState } from "../rollout/phases.ts";
import { countHosts, describeHosts, type Counted } from "./rollout-status.ts";

export type EndedRollout = Counted & {
  ending: Ending | null;
  endedBy: Attribution | null;
  /** Hosts that a rollback or a revert has left with the change. */
  notRolledBack: number;
  isRevert?: boolean;
};

export function describeOutcome(it: EndedRollout, outcome: FinalState): string {
  if (outcome === "failed") return `no host was updated successfully: ${hostsText(it)}`;
  // Hosts that were not restored come first, because lists truncate the reason.
  const what = it.isRevert === true ? "revert" : "rollback";
  const count = it.notRolledBack;
  const missed = count === 0 ? "" : `the ${what} did not restore ${plural(count, "host")}; `;
  return `${missed}${whoEnded(it, outcome)}${hostsText(it)}`;
}

const hostsText = (it: Counted): string => describeHosts(countHosts(it), true) || "no hosts";

/** For an aborted rollback, this names the user who aborted it. */
function whoEnded({ ending, endedBy }: EndedRollout, outcome: FinalState): string {
  if (endedBy === null || outcome === "succeeded" || ending === null) return "";
  const why = endedBy.reason === "" ? "" : `: ${endedBy.reason}`;
  return `${endedBy.by === "system" ? "automatically" : `by ${endedBy.by}`}${why}; `;
}
