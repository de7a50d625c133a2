/**
 * The names that the API, the worker and automation share in Temporal: workflow ids, task queues, signals, updates,
 * queries, search attributes. Names are permanent (test/ledgers/contract.md, "Temporal").
 */
import { defineQuery, defineSignal, defineUpdate } from "@temporalio/workflow";
import type { SignalKind } from "../domain/rollout/trace-signals.ts";

export const QUEUES = {
  /** Workflows and short activities. */
  control: "myr-control",
  /** Git, downloads, verification: few slots. */
  io: "myr-io",
  /** Activities that watch rows for a long time: many slots. */
  observe: "myr-observe",
  /** Notifications. They have their own queue because receivers may be slow. */
  notify: "myr-notify",
  /** Jobs of executors other than the updater. They run for a long time, and call services that may be slow. */
  executor: "myr-executor",
} as const;
/** Activities that need the staging disk of one worker host. */
export const stagingQueue = (host: string): string => `staging-${host}`;

export const WORKFLOW_IDS = {
  gitSync: "git-sync",
  reconcile: "reconcile",
  sweeps: "sweeps",
  artifactReplication: "artifact-replication",
  artifactRetention: "artifact-retention",
  historyRetention: "history-retention",
  releaseDiscovery: "release-discovery",
  artifactFetch: (distribution: string, version: string, platform: string): string =>
    `artifact-fetch/${distribution}/${version}/${platform}`,
  rollbackFetch: (distribution: string, version: string, platform: string): string =>
    `rollback-fetch/${distribution}/${version}/${platform}`,
  rollout: (fleet: string, n: number): string => `rollout/${fleet}/${n}`,
  wave: (fleet: string, n: number, k: number): string => `rollout/${fleet}/${n}/wave/${k}`,
  catchUp: (fleet: string): string => `catch-up/${fleet}`,
  notify: (id: string): string => `notify/${id}`,
  executorJob: (id: string): string => `executor/${id}`,
  commitStatus: "commit-status",
  noticeWatch: "notice-watch",
} as const;

/** Rollout 0 is the fleet's catch-up. */
export const workflowIdOf = ({ fleet, n }: { fleet: string; n: number }): string =>
  n === 0 ? WORKFLOW_IDS.catchUp(fleet) : WORKFLOW_IDS.rollout(fleet, n);

export const SEARCH_ATTRIBUTES = [
  "MyriarchFleet",
  "MyriarchRollout",
  "MyriarchState",
  "MyriarchVersion",
  "MyriarchCommit",
] as const;

/**
 * The payload of a control. Anyone with access to Temporal can send one, so `by` is unverified. The API stores a user's
 * request in a row and puts its ID in `request`. That row is then authoritative, and the other fields are only
 * informational.
 */
export type ControlRequest = {
  by?: string;
  reason?: string;
  wave?: string;
  acceptLoss?: string[];
  reapply?: boolean;
  request?: string;
};
export type ControlAnswer = { changed: boolean; state: string; message: string };

export const CONTROLS = ["pause", "resume", "abort", "approve", "retry", "rollback", "promote", "skip-window"] as const;
export type Control = (typeof CONTROLS)[number];

/**
 * Signals for automation. A signal has no response, so one that is not allowed in the current state is ignored and
 * audited.
 */
export const controlSignals = {
  pause: defineSignal<[ControlRequest?]>("pause"),
  resume: defineSignal<[ControlRequest?]>("resume"),
  abort: defineSignal<[ControlRequest?]>("abort"),
  approve: defineSignal<[ControlRequest?]>("approve"),
  retry: defineSignal<[ControlRequest?]>("retry"),
  rollback: defineSignal<[ControlRequest?]>("rollback"),
  promote: defineSignal<[ControlRequest?]>("promote"),
  "skip-window": defineSignal<[ControlRequest?]>("skip-window"),
} as const;

/** Updates: the same names and payload, validated synchronously and answered. The API sends these. */
export const controlUpdates = {
  pause: defineUpdate<ControlAnswer, [ControlRequest]>("pause"),
  resume: defineUpdate<ControlAnswer, [ControlRequest]>("resume"),
  abort: defineUpdate<ControlAnswer, [ControlRequest]>("abort"),
  approve: defineUpdate<ControlAnswer, [ControlRequest]>("approve"),
  retry: defineUpdate<ControlAnswer, [ControlRequest]>("retry"),
  rollback: defineUpdate<ControlAnswer, [ControlRequest]>("rollback"),
  promote: defineUpdate<ControlAnswer, [ControlRequest]>("promote"),
  "skip-window": defineUpdate<ControlAnswer, [ControlRequest]>("skip-window"),
} as const;

/**
 * Wakes a singleton workflow, for example after a new webhook delivery, snapshot, agent or generation. The workflow
 * coalesces these signals.
 */
export const poke = defineSignal<[{ cause: string; isCommit?: true }]>("poke");
/** Wakes a singleton that release 0.3.0 left asleep. Only that release sends a `result`. */
export const waitEnded = defineSignal<[{ result?: unknown }?]>("waitEnded");
/** Sent by the planner to an active rollout when a newer change replaces it. */
export const supersede = defineSignal<[{ commit: string }]>("supersede");

/** Sent by a wave or the planner to make a rollout's workflow reload rows that were changed outside it. */
export const refresh = defineSignal<[{ cause: string }]>("refresh");

/** Sent by a wave to its parent workflow when the rollout has new decisions. `runId` identifies the parent's run. */
export const decided = defineSignal<[{ runId: string; view?: unknown }?]>("decided");
/** The gates of a rollout have something to check. */
export const checkGates = defineSignal("checkGates");

/** How the workflow of a rollout or a catch-up treats a signal of this name. */
export function signalKindOf(name: string): SignalKind {
  if (CONTROLS.some((control) => control === name)) return "signal";
  return [refresh, supersede, decided, checkGates].some((signal) => signal.name === name) ? "wake" : "unknown";
}

export const progress = defineQuery<unknown>("progress");

/** The activities of the workflow `sweeps`, with their summaries. */
export const SWEEPS = {
  wakeGates: "wake the rollouts whose gates have something to check",
  followDepartures: "follow ephemeral hosts that leave and return",
  finishHosts: "follow hosts whose rollout has ended before them",
  closeWithdrawals: "close withdrawn offers",
  followFreezes: "wake the rollouts whose freeze began or ended",
  followPromotions: "promote changes to the fleets that follow others",
  advanceFirstInstalls: "install the first collector on new hosts",
  announceChanges: "send delayed events to the web UI",
} as const;
export type SweepName = keyof typeof SWEEPS;
export const SWEEP_NAMES = Object.keys(SWEEPS) as SweepName[];
