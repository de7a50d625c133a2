/**
 * Derives a rollout's progress, so that the API, myrctl, the web UI, notifications and the Temporal UI all show the
 * same.
 */
import { heldBy, type Holds } from "../rollout/holds.ts";
import { isInFlight, PHASES, type PhaseCounts, type RolloutState } from "../rollout/phases.ts";

/**
 * Counts of current attempts by phase. `back`, `regressed` and `unconfirmed` are included in `counts.succeeded`, and are
 * absent in data from older servers and workflow histories.
 */
export type Counted = { counts: Partial<PhaseCounts>; back?: number; regressed?: number; unconfirmed?: number };
/**
 * Each host is in exactly one of the first six counts. `reverted` and `regressed` are included in `failed`, and
 * `unconfirmed` in `succeeded`.
 */
export type HostCounts = Record<
  | "succeeded"
  | "restored"
  | "inProgress"
  | "failed"
  | "pending"
  | "cancelled"
  | "reverted"
  | "regressed"
  | "unconfirmed",
  number
>;

export function countHosts({ counts, back = 0, regressed = 0, unconfirmed = 0 }: Counted): HostCounts {
  const { succeeded = 0, failed = 0, rolled_back: reverted = 0, pending = 0, cancelled = 0 } = counts;
  return {
    succeeded: succeeded - back - regressed,
    restored: back,
    inProgress: PHASES.filter(isInFlight).reduce((sum, phase) => sum + (counts[phase] ?? 0), 0),
    failed: failed + reverted + regressed,
    pending,
    cancelled,
    reverted,
    regressed,
    unconfirmed,
  };
}

/** The hosts that are shown as succeeded. One that may be losing data is not. */
export const confirmedOf = ({ succeeded, unconfirmed }: HostCounts): number => succeeded - unconfirmed;

/**
 * For example `3 restored, 1 failed`. Empty if there are no hosts. Hosts that are still pending when a rollout ends
 * were offline.
 */
export function describeHosts(hosts: HostCounts, hasEnded = false): string {
  const parts = [
    [hosts.restored, "restored"],
    [confirmedOf(hosts), "succeeded"],
    [hosts.unconfirmed, "updated but not passed"],
    [hosts.inProgress, "in progress"],
    [hosts.failed, "failed"],
    [hosts.cancelled, "cancelled"],
    [hosts.pending, hasEnded ? "left offline" : "pending"],
  ] as const;
  return parts.flatMap(([count, what]) => (count > 0 ? `${count} ${what}` : [])).join(", ");
}

/** For example `20 (8 succeeded, 12 pending)`. */
export function describeTotal(it: Counted & { total: number }, hasEnded: boolean): string {
  const parts = describeHosts(countHosts(it), hasEnded);
  return parts === "" ? String(it.total) : `${it.total} (${parts})`;
}

/** Refinements for cases in which the state alone would be misleading. */
export const SUBSTATES = ["waiting_for_promotion", "idle", "rollback_incomplete"] as const;
type Substate = (typeof SUBSTATES)[number];
export type StatusFacts = Counted & {
  state: RolloutState;
  kind?: "change" | "catch_up";
  holds?: Holds;
  notRolledBack?: number;
};
export type Status = { state: RolloutState; hosts: HostCounts; substate: Substate | null };

export function deriveStatus(facts: StatusFacts): Status {
  const hosts = countHosts(facts);
  return { state: shownState(facts), hosts, substate: substateOf(facts, hosts) };
}

/**
 * A finished rollback has failed for as long as a host keeps the change. Hosts return or are deleted later, so the
 * stored state says only how the rollout ended, and the planner returns late hosts because of it.
 */
export const shownState = <S extends RolloutState>(it: {
  state: S;
  notRolledBack?: number | undefined;
}): S | "failed" => (it.state === "rolled_back" && (it.notRolledBack ?? 0) > 0 ? "failed" : it.state);

function substateOf({ state, kind, holds = {}, notRolledBack = 0 }: StatusFacts, hosts: HostCounts): Substate | null {
  if (state === "paused" && heldBy(holds).join() === "promotion") return "waiting_for_promotion";
  if (["rolled_back", "failed", "succeeded"].includes(state) && notRolledBack > 0) return "rollback_incomplete";
  return kind === "catch_up" && state === "running" && hosts.pending + hosts.inProgress === 0 ? "idle" : null;
}

/** What to put after the state, such as ` (idle)`. */
export function substateSuffix(facts: StatusFacts): string {
  const { substate } = deriveStatus(facts);
  return substate === null ? "" : ` (${substate.replaceAll("_", " ")})`;
}
