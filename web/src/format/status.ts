/**
 * The icon and tone of every state. A new state in the API does not compile until it is listed here. An older page
 * shows a state that it does not know with a question mark.
 */
import type { Agent, OpenProblem, Phase, ReplicationHealth, RolloutState, WaveState } from "../api/api-types.ts";

export type Shape =
  | "check"
  | "play"
  | "clock"
  | "bang"
  | "triangle"
  | "square"
  | "cross"
  | "undo"
  | "ring"
  | "dash"
  | "unknown";
export type Tone = "ok" | "run" | "wait" | "act" | "fail" | "undo" | "idle";
export type Status = { shape: Shape; tone: Tone };
/** States as the API spells them. */
type StepStatus = "running" | "done" | "failed" | "skipped";
type Other = "watched" | "held" | "offline" | "healthy" | "unhealthy" | "never" | "ok" | "error" | "warning";
type Link = "none" | "linked" | "mismatch" | "unset" | "applied" | "sent" | "returned" | "unanswered" | "incompatible";
/** States of copies, depots and releases. */
type StorageState =
  | ReplicationHealth
  | "silent"
  | "draining"
  | "answering"
  | "revoked"
  | "verified"
  | "fetching"
  | "removed";
type RecordState = "open" | "acknowledged" | "settled" | "accepted" | "refused" | "live" | "expired" | "expires";
type FirstInstall = NonNullable<Agent["firstInstall"]>["state"];
type Known = FirstInstall | RolloutState | WaveState | Phase | StepStatus | Other | Link | StorageState | RecordState;

const OK: Status = { shape: "check", tone: "ok" };
const RUN: Status = { shape: "play", tone: "run" };
const WAIT: Status = { shape: "clock", tone: "wait" };
const ACT: Status = { shape: "bang", tone: "act" };
const FAIL: Status = { shape: "cross", tone: "fail" };
const UNDO: Status = { shape: "undo", tone: "undo" };
const IDLE: Status = { shape: "ring", tone: "idle" };
const OVER: Status = { shape: "dash", tone: "idle" };

const STATUS: Record<Known, Status> = {
  preparing: RUN,
  running: RUN,
  waiting_window: WAIT,
  baking: WAIT,
  waiting_approval: ACT,
  held: ACT,
  paused: { shape: "square", tone: "act" },
  rolling_back: UNDO,
  rolled_back: UNDO,
  succeeded: OK,
  ended: OK,
  failed: FAIL,
  aborted: OVER,
  superseded: OVER,
  skipped: OVER,
  cancelled: OVER,
  pending: IDLE,
  offline: IDLE,
  offered: RUN,
  downloading: RUN,
  verifying: RUN,
  installing: RUN,
  restarting: RUN,
  health_check: RUN,
  applying: RUN,
  health_wait: WAIT,
  done: OK,
  healthy: OK,
  ok: OK,
  applied: OK,
  linked: OK,
  unhealthy: FAIL,
  error: FAIL,
  mismatch: FAIL,
  returned: FAIL,
  incompatible: FAIL,
  unanswered: { shape: "unknown", tone: "wait" },
  sent: RUN,
  warning: { shape: "bang", tone: "wait" },
  never: IDLE,
  watched: IDLE,
  none: IDLE,
  unset: IDLE,
  replicated: OK,
  healing: RUN,
  partial: { shape: "bang", tone: "wait" },
  degraded: { shape: "bang", tone: "wait" },
  unreachable: FAIL,
  lost: FAIL,
  silent: FAIL,
  draining: WAIT,
  answering: OK,
  revoked: FAIL,
  verified: OK,
  fetching: RUN,
  removed: OVER,
  open: ACT,
  acknowledged: OK,
  settled: OVER,
  accepted: OK,
  refused: FAIL,
  live: OK,
  expired: OVER,
  expires: WAIT,
  no_fleet: ACT,
  ambiguous: ACT,
  no_version: ACT,
  unsupported: ACT,
  blocked: ACT,
  waiting_for_archive: WAIT,
  archive_failed: FAIL,
  waiting_for_window: WAIT,
  frozen: WAIT,
  queued: WAIT,
  waiting_for_collector: WAIT,
};

export const statusOf = (state: string): Status =>
  Object.hasOwn(STATUS, state) ? STATUS[state as Known] : { shape: "unknown", tone: "idle" };

/** Each has its own shape, so that color is not the only signal. */
export const SEVERITY_LOOKS: Record<OpenProblem["severity"], Status> = {
  critical: FAIL,
  error: { shape: "bang", tone: "fail" },
  waiting: { shape: "clock", tone: "run" },
  warning: { shape: "triangle", tone: "wait" },
};
