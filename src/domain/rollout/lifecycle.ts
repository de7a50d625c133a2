/**
 * Every change of a rollout's state, holds and ending. The store has one writer for them, which applies these
 * transitions. Times are in milliseconds since 1970.
 */
import { allows, clearedHolds, holdsOfRollback, INTENTS } from "./blockers.ts";
import type { Derived } from "./derive-state.ts";
import {
  holdsOf,
  isHeld,
  isPause,
  pauseOf,
  withoutHold,
  type HoldEntry,
  type Pause,
  type Hold,
  type Attribution,
  type Holds,
} from "./holds.ts";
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
    endedBy: Attribution | null;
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
  /** `keepsEarlier`: a hold that is already set stays as it is. */
  | { is: "held"; entry: HoldEntry; keepsEarlier?: true }
  | { is: "lifted"; hold: Hold }
  | { is: "resumed" | "retried" }
  /** A finished rollout runs again. `holds`: those that apply to the new run. */
  | { is: "reopened"; holds: Holds }
  /** The planner has hosts for the catch-up, which may have ended. */
  | { is: "catch_up_planned"; holds: Holds }
  /** The catch-up passes from a deleted fleet to a new one of the same name. */
  | { is: "fleet_recreated" }
  /** A user, a threshold or a newer change ends the rollout. */
  | { is: "stopped"; ending: Ending; entry: Attribution }
  /** `pause`: a pause that was sent after the rollback, and so applies to it. */
  | { is: "rollback_requested"; pause: Pause | undefined }
  | { is: "rollback_begun"; entry: Attribution }
  /** The rollback of the older rollout `by` undoes this one too. */
  | { is: "undone"; by: string; entry: Attribution }
  | { is: "derived"; derived: Derived; wave: number | null }
  | { is: "ended"; outcome: FinalState; reason: string }
  | { is: "recounted"; reason: string };

/** Returns undefined if the event does not apply to the rollout. */
export function transition(it: Lifecycle, event: RolloutEvent, nowMs: number): LifecyclePatch | undefined {
  const { holds, state } = it;
  const isOpen = !isFinalState(state);
  switch (event.is) {
    case "held":
      if (isPause(event.entry)) return paused(it, event.entry);
      return { holds: { ...holds, ...holdsOf(event.entry), ...(event.keepsEarlier && holds) } };
    case "lifted":
      return withHolds(it, withoutHold(holds, event.hold), nowMs);
    case "resumed":
      return withHolds(it, clearedHolds(holds), nowMs);
    case "retried": {
      const isStopped =
        isHeld(withoutHold(withoutHold(holds, "promotion"), "no_rollback")) || !isOpen || it.kind === "catch_up";
      return { holds: clearedHolds(holds, "retry"), ...(isStopped && { failuresFromMs: nowMs }) };
    }
    case "reopened":
      return isOpen ? undefined : reopened(it, event.holds, nowMs);
    case "catch_up_planned":
      return { ...REOPENED, ...(!isOpen && { state: "running" }), holds: withRevocation(holds, event.holds) };
    case "fleet_recreated":
      return { holds: restoreHolds(holds), failuresFromMs: nowMs };
    case "stopped":
      return isOpen ? stopped(it, event, nowMs) : undefined;
    case "rollback_requested": {
      const kept = holdsOfRollback(clearedHolds(holds));
      return { holds: { ...kept, ...(event.pause && holdsOf(event.pause)) }, failuresFromMs: nowMs };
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

/** The pause of a restore concerns the database, whichever fleet has the name. */
function restoreHolds(holds: Holds): Holds {
  const pause = pauseOf(holds);
  return pause?.kind === "restore" ? holdsOf(pause) : {};
}

/** Approvals from before a stop no longer count. */
const reopened = (it: Lifecycle, holds: Holds, nowMs: number): LifecyclePatch => ({
  ...REOPENED,
  run: it.run + 1,
  state: "preparing",
  reopenedMs: nowMs,
  holds: withRevocation(withoutHold(it.holds, "no_rollback"), holds),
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

/** A rollout has one pause. The server replaces only one that lets some offers through, or that of an earlier restore. */
function paused(it: Lifecycle, pause: Pause): LifecyclePatch | undefined {
  // An ending rollout has its stop already, and a rollback must not wait.
  if (pause.kind === "deleted_workflow" && (isFinalState(it.state) || it.ending !== null)) return undefined;
  const before = pauseOf(it.holds);
  const replaces =
    before === undefined ||
    pause.kind === "operator" ||
    (pause.kind === "restore" && before.kind === "restore") ||
    (blocksAll(pause) && !blocksAll(before));
  if (!replaces) return undefined;
  return { holds: { ...it.holds, ...holdsOf({ ...pause, ...(before?.cause && { cause: before.cause }) }) } };
}

const blocksAll = (pause: Pause): boolean => INTENTS.every((intent) => !allows([pause], intent));
