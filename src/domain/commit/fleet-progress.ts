/** The progress of a commit's change in one fleet, and which rollouts carry it. */
import { plural } from "../plural.ts";
import type { CommitFleet, RolloutRef } from "../api-schemas/commit.ts";
import { heldBy, type Holds } from "../rollout/holds.ts";
import { isFinalState, type Ending, type RolloutState } from "../rollout/phases.ts";
import type { ChangeOutcome } from "./change-outcome.ts";

export type FleetRollout = {
  fleet: string;
  n: number;
  commit: string;
  state: RolloutState;
  reason: string;
  holds: Holds;
  ending: Ending | null;
  isChosen: boolean;
  /** True if the rollback of an older rollout also undid this one. */
  isUndone: boolean;
  /** True if the rollout was planned for the fleet's current desired state. */
  isCurrent: boolean;
  /** Snapshot generations of the rollout's commit and of the last known good state before it. 0 if there is none. */
  generation: number;
  baselineGeneration: number;
  baselineCommit: string | null;
};

export const nameOf = ({ fleet, n }: Pick<FleetRollout, "fleet" | "n">): string => `${fleet}/${n}`;

/**
 * Adds `rolloutRef`, parsed from the name in `rollout`. After a fleet is renamed, it can differ from the item's fleet.
 */
export function withRolloutRef<T extends { rollout: string | null }>(item: T): T & { rolloutRef: RolloutRef } {
  const [fleet, n] = item.rollout?.split("/") ?? [];
  return { ...item, rolloutRef: fleet === undefined ? null : { fleet, n: Number(n) } };
}

/**
 * The rollouts that carry a commit's change: from its snapshot generation `arrival` up to the first success. `rollouts`
 * is oldest first. `isMissing` means that a host still lacks the change, so the current rollout carries it too.
 */
export function carriersOf(rollouts: readonly FleetRollout[], arrival: number, isMissing: boolean): FleetRollout[] {
  const since = rollouts.slice(rollouts.findLastIndex(({ generation }) => generation < arrival) + 1);
  const [first] = since;
  const isBrought =
    first !== undefined && (first.baselineGeneration < arrival || (first.generation === arrival && !first.isChosen));
  const end = since.findIndex(({ state }) => state === "succeeded");
  const chain = isBrought ? since.slice(0, end === -1 ? undefined : end + 1) : [];
  const newest = rollouts.at(-1);
  if (newest?.isCurrent !== true || chain.includes(newest)) return chain;
  // An amended commit changes no desired state, so the rollout of its original carries it.
  return newest.generation < arrival || (isMissing && newest.state !== "succeeded") ? [...chain, newest] : chain;
}

export type HostFacts = {
  hasChange: boolean;
  connected: boolean;
  /** True for an ephemeral host that has left. */
  hasLeft?: boolean;
  /** The state of the host's last attempt in a rollout or catch-up that could deliver the change. */
  attempt: "open" | "failed" | "none";
  /** The reason why the planner skips this host, or null if it does not. */
  leftCode: string | null;
};

function witnessesOf(departed: readonly HostFacts[]): readonly HostFacts[] {
  const updated = departed.filter(({ hasChange, attempt }) => hasChange && attempt === "none");
  return updated.length > 0 ? updated : departed;
}

/** Skip reasons that are temporary and need no fix on the host, so the host does not count as failed. */
const PASSING: ReadonlySet<string | null> = new Set([null, "awaiting_first_host", "frozen", "held"]);

export function countHosts(all: readonly HostFacts[]): CommitFleet["hosts"] {
  const live = all.filter(({ hasLeft }) => hasLeft !== true);
  // Without a live host, only a host that ran the change before it left shows that it was rolled out.
  const hosts = live.length > 0 ? live : witnessesOf(all);
  const counts = { total: hosts.length, updated: 0, pending: 0, offline: 0, failed: 0 };
  for (const { hasChange, connected, attempt, leftCode } of hosts) {
    if (hasChange && attempt === "none") counts.updated += 1;
    else if (attempt === "open") counts.pending += 1;
    else if (attempt === "failed" || !PASSING.has(leftCode)) counts.failed += 1;
    else counts[connected ? "pending" : "offline"] += 1;
  }
  return counts;
}

export type FleetFacts = {
  fleet: string;
  /** Whether the applied snapshot still contains the commit's change. */
  outcome: ChangeOutcome;
  carriers: FleetRollout[];
  /** The rollout that was planned when this commit arrived, and whether it has updated all its targets. */
  own: { rollout: FleetRollout; isComplete: boolean } | undefined;
  hosts: CommitFleet["hosts"];
  /** `due`: the planner has not seen the desired state yet. `queued`: it has, but no rollout has started for it. */
  plan: "due" | "queued" | "planned";
  /** The explanation if a dropped version choice blocks the fleet, otherwise null. */
  blockedBy: string | null;
  /** The number of the fleet's next rollout. */
  nextN: number;
  open: FleetRollout | undefined;
  catchUp: FleetRollout | undefined;
};
type Verdict = Pick<CommitFleet, "state" | "message">;

export function progressOf(facts: FleetFacts): CommitFleet {
  const { fleet, outcome, carriers, hosts } = facts;
  const last = carriers.at(-1);
  const verdict = outcome === "kept" ? verdictOfKept(facts) : verdictOfChanged(facts);
  // Hosts no longer run a change that was replaced after its rollout.
  const counts =
    verdict.state === "rolled_out" ? { ...countHosts([]), total: hosts.total, updated: hosts.total } : hosts;
  return withRolloutRef({ fleet, ...verdict, rollout: last === undefined ? null : nameOf(last), hosts: counts });
}

export const isStopped = ({ state, ending, isUndone }: Pick<FleetRollout, "state" | "ending" | "isUndone">): boolean =>
  isUndone ||
  ending === "abort" ||
  ending === "rollback" ||
  state === "failed" ||
  state === "aborted" ||
  state === "rolled_back";

function verdictOfRollout(rollout: FleetRollout): Verdict {
  const message = `${nameOf(rollout)}: ${rollout.reason || rollout.state}`;
  if (isStopped(rollout)) return { state: "stopped", message };
  const { holds } = rollout;
  const needsUser = heldBy(holds).some((hold) => hold !== "promotion" || holds.promotion?.waitsFor === "person");
  return { state: needsUser ? "paused" : "rolling_out", message };
}

function verdictOfChanged({ outcome, own, plan }: FleetFacts): Verdict {
  if (outcome === "reverted") return { state: "reverted", message: "Git no longer has the change" };
  if (own?.isComplete === true)
    return { state: "rolled_out", message: `${nameOf(own.rollout)} succeeded; a later commit has changed it since` };
  if (own !== undefined && isStopped(own.rollout)) return verdictOfRollout(own.rollout);
  // With onNewChange: queue, the commit's own rollout finishes first.
  if (own?.rollout.ending === null && !isFinalState(own.rollout.state))
    return plan === "due" ? NOT_PLANNED : verdictOfRollout(own.rollout);
  const part = outcome === "partial" ? "a part of the change" : "the change";
  return { state: "superseded", message: `a later commit has replaced ${part}` };
}

const NOT_PLANNED: Verdict = { state: "pending", message: "not planned yet" };

function verdictOfKept(facts: FleetFacts): Verdict {
  const { carriers, plan } = facts;
  const last = carriers.at(-1);
  if (last?.state === "succeeded") return verdictOfHosts(facts);
  const stop = carriers.findLast(isStopped);
  const isRunning = last !== undefined && last.ending === null && !isFinalState(last.state);
  // A successor inherits the stop until a user resumes it.
  if (stop !== undefined && (!isRunning || last.holds.earlier_stop !== undefined)) return verdictOfRollout(stop);
  if (isRunning) return verdictOfRollout(last);
  const isEnding = last !== undefined && !isFinalState(last.state);
  return plan === "planned" && !isEnding ? verdictOfHosts(facts) : verdictOfUnplanned(facts);
}

function verdictOfUnplanned({ plan, blockedBy, open }: FleetFacts): Verdict {
  if (plan === "due") return NOT_PLANNED;
  if (blockedBy !== null) return { state: "stopped", message: `the fleet is blocked: ${blockedBy}` };
  return open === undefined ? NOT_PLANNED : { state: "pending", message: `queued behind ${nameOf(open)}` };
}

function verdictOfHosts({ hosts: { total, updated, pending, offline, failed }, catchUp }: FleetFacts): Verdict {
  if (updated === total) return { state: "rolled_out", message: `${plural(total, "host")} updated` };
  if (pending === 0)
    return { state: "incomplete", message: `not updated: ${failed} failed or skipped, ${offline} offline` };
  if (catchUp !== undefined && !isFinalState(catchUp.state)) return verdictOfRollout(catchUp);
  return { state: "rolling_out", message: `waiting for the catch-up of ${plural(pending, "host")}` };
}
