/**
 * Every change of a rollout's state, holds and ending. The store has one writer for them, which applies these
 * transitions. Times are in milliseconds since 1970.
 */
import { clearedHolds, holdsAgainst, holdsOfRollback, kindOfHold } from "./blockers.ts";
import type { Derived } from "./derive-state.ts";
import { isHeld, withoutHold, type Hold, type HoldEntry, type Holds } from "./holds.ts";
import { isFinalState, type Ending, type FinalState, type RolloutState } from "./phases.ts";

export type Lifecycle = {
  kind: "change" | "catch_up";
  state: RolloutState;
  holds: Holds;
  ending: Ending | null;
  run: number;
  hasStarted: boolean;
};

export type LifecyclePatch = Partial<
  Pick<Lifecycle, "state" | "holds" | "ending" | "run"> & {
    reason: string;
    nextWhat: string | null;
    nextMs: number | null;
    wave: number | null;
    endedBy: HoldEntry | null;
    undoneBy: string;
    approvals: Record<string, never>;
    preparedMs: null;
    /** Failures before this time no longer count against the threshold. */
    failuresFromMs: number;
    startedMs: number;
    finishedMs: number | null;
    reopenedMs: number;
  }
>;

export type RolloutEvent =
  /** Sets these holds. `keepsEarlier`: a hold that is already set stays as it is. */
  | { is: "held"; holds: Holds; keepsEarlier?: true }
  | { is: "lifted"; hold: Hold }
  | { is: "paused"; entry: HoldEntry }
  | { is: "paused_by_restore"; entry: HoldEntry }
  | { is: "resumed" | "retried" }
  /** A finished rollout runs again. `holds`: those that apply to the new run. */
  | { is: "reopened"; holds: Holds }
  /** The planner has hosts for the catch-up, which may have ended. */
  | { is: "catch_up_planned"; holds: Holds }
  /** A user, a threshold or a newer change ends the rollout. */
  | { is: "stopped"; ending: Ending; entry: HoldEntry }
  /** `pause`: a pause that was sent after the rollback, and so applies to it. */
  | { is: "rollback_requested"; pause: HoldEntry | undefined }
  | { is: "rollback_begun"; entry: HoldEntry }
  /** The rollback of the older rollout `by` undoes this one too. */
  | { is: "undone"; by: string; entry: HoldEntry }
  /** Replaces a pause that blocks only some offers. A rollback is not paused. */
  | { is: "workflow_deleted"; entry: HoldEntry }
  | { is: "derived"; derived: Derived; wave: number | null }
  | { is: "ended"; outcome: FinalState; reason: string }
  | { is: "recounted"; reason: string };

/** Returns undefined if the event does not apply to the rollout. */
export function transition(it: Lifecycle, event: RolloutEvent, nowMs: number): LifecyclePatch | undefined {
  const { holds, state } = it;
  const isOpen = !isFinalState(state);
  switch (event.is) {
    case "held":
      return { holds: { ...holds, ...event.holds, ...(event.keepsEarlier && holds) } };
    case "lifted":
      return withHolds(it, withoutHold(holds, event.hold), nowMs);
    case "paused": {
      const cause = kindOfHold(it, "operator") === "offline" ? "offline" : holds.operator?.cause;
      return { holds: { ...holds, operator: { ...event.entry, ...(cause && { cause }) } } };
    }
    case "workflow_deleted":
      return pausedForDeletion(it, event.entry);
    case "paused_by_restore":
      return pausedByRestore(it, event.entry);
    case "resumed":
      return withHolds(it, clearedHolds(holds), nowMs);
    case "retried": {
      const isStopped = isHeld(withoutHold(holds, "promotion")) || !isOpen || it.kind === "catch_up";
      return { holds: clearedHolds(holds), ...(isStopped && { failuresFromMs: nowMs }) };
    }
    case "reopened":
      return isOpen ? undefined : reopened(it, event.holds, nowMs);
    case "catch_up_planned":
      return { ...REOPENED, ...(!isOpen && { state: "running" }), holds: withRevocation(holds, event.holds) };
    case "stopped":
      return isOpen ? stopped(it, event, nowMs) : undefined;
    case "rollback_requested": {
      const kept = holdsOfRollback(clearedHolds(holds));
      return { holds: { ...kept, ...(event.pause && { operator: event.pause }) }, failuresFromMs: nowMs };
    }
    case "rollback_begun":
      return {
        ...(!isOpen && { run: it.run + 1, state: "rolling_back" }),
        ending: "rollback",
        endedBy: event.entry,
        finishedMs: null,
        reopenedMs: nowMs,
      };
    case "undone": {
      const { by, entry } = event;
      const ended = { state: "superseded", ending: "supersede", endedBy: entry, reason: entry.reason } as const;
      return { undoneBy: by, reopenedMs: nowMs, ...(state === "succeeded" && ended) };
    }
    case "derived":
      return shown(it, event, nowMs);
    case "ended": {
      const { outcome, reason } = event;
      const ending = ENDINGS[outcome] ?? it.ending;
      return isOpen
        ? { state: outcome, reason, ending, nextWhat: null, nextMs: null, wave: null, finishedMs: nowMs }
        : undefined;
    }
    case "recounted":
      break;
  }
  return isOpen ? undefined : { reason: event.reason };
}

type EventOf<Name> = Extract<RolloutEvent, { is: Name }>;

const ENDINGS: Partial<Record<FinalState, Ending>> = { aborted: "abort", superseded: "supersede" };
const REOPENED = { ending: null, endedBy: null, finishedMs: null } as const;

/** Lifting the threshold resets the failure count, or the same failures would set it again. */
const withHolds = (it: Lifecycle, holds: Holds, nowMs: number): LifecyclePatch => ({
  holds,
  ...(it.holds.threshold !== undefined && holds.threshold === undefined && { failuresFromMs: nowMs }),
});

/** A revocation may have been lifted while the rollout was not running, so only `current` decides that hold. */
const withRevocation = (holds: Holds, current: Holds): Holds => ({ ...withoutHold(holds, "revoked"), ...current });

/** Approvals from before a stop no longer count. */
const reopened = (it: Lifecycle, holds: Holds, nowMs: number): LifecyclePatch => ({
  ...REOPENED,
  run: it.run + 1,
  state: "preparing",
  reopenedMs: nowMs,
  holds: withRevocation(it.holds, holds),
  ...(it.ending !== null && { approvals: {} }),
  ...(it.kind === "change" && { preparedMs: null }),
});

function stopped(it: Lifecycle, { ending, entry }: EventOf<"stopped">, nowMs: number): LifecyclePatch | undefined {
  // A newer change never replaces an abort or a rollback.
  if (ending === "supersede" && it.ending !== null) return undefined;
  const forRollback = { holds: holdsOfRollback(it.holds), failuresFromMs: nowMs };
  return { ending, endedBy: entry, ...(ending === "rollback" && forRollback) };
}

function shown(it: Lifecycle, { derived, wave }: EventOf<"derived">, nowMs: number): LifecyclePatch {
  const { state, reason, next } = derived;
  const starts = !it.hasStarted && (state === "running" || state === "baking");
  return {
    state,
    reason,
    nextWhat: next?.what ?? null,
    nextMs: next?.atMs ?? null,
    wave,
    ...(starts && { startedMs: nowMs }),
  };
}

function pausedForDeletion(it: Lifecycle, entry: HoldEntry): LifecyclePatch | undefined {
  const isStopped = holdsAgainst(it, "rollback").operator !== undefined;
  if (isFinalState(it.state) || it.ending !== null || isStopped) return undefined;
  return { holds: { ...it.holds, operator: { ...entry, cause: "deleted" } } };
}

function pausedByRestore(it: Lifecycle, entry: HoldEntry): LifecyclePatch | undefined {
  const isReplaced = it.holds.operator === undefined || kindOfHold(it, "operator") === "restore";
  return isReplaced ? { holds: { ...it.holds, operator: entry } } : undefined;
}
