/**
 * `import "myriarch/temporal"`: the public names and types of the rollout workflows. It loads nothing, so workflow code
 * can import it too. A test compares it with the server's own definitions.
 */
import type { QueryDefinition, SignalDefinition, UpdateDefinition } from "@temporalio/common";

export const workflowIds = {
  rollout: (fleet: string, n: number): string => `rollout/${fleet}/${n}`,
  catchUp: (fleet: string): string => `catch-up/${fleet}`,
} as const;

const CONTROLS = ["pause", "resume", "abort", "approve", "retry", "rollback", "skip-window"] as const;
export type Control = (typeof CONTROLS)[number];
export type ControlRequest = {
  /**
   * Who sends the control. The audit log records it as unverified, because the server cannot authenticate the sender.
   */
  by?: string;
  reason?: string;
  /** For `approve`. Set it, so that a late approval cannot approve the next wave. */
  wave?: string;
  /** For `resume`: the services whose loss is intended. */
  acceptLoss?: string[];
  /** For `retry` and `resume`: roll out a change that was rolled back. Needs a `reason`. */
  reapply?: boolean;
};
export type ControlResult = { changed: boolean; state: Progress["state"] | (string & {}); message: string };

const define = <T>(type: "signal" | "update"): Readonly<Record<Control, T>> =>
  Object.fromEntries(CONTROLS.map((name) => [name, { type, name }])) as Record<Control, T>;

/** A signal that does not fit the rollout's state is ignored and audited. */
export const signals = define<SignalDefinition<[ControlRequest]>>("signal");
/** A refused update fails with an `ApplicationFailure` whose type is the error code. */
export const updates = define<UpdateDefinition<ControlResult, [ControlRequest]>>("update");

export type Progress = {
  fleet: string;
  n: number;
  commit: string;
  version: string | null;
  state:
    | "preparing"
    | "waiting_window"
    | "waiting_approval"
    | "running"
    | "baking"
    | "paused"
    | "rolling_back"
    | "succeeded"
    | "failed"
    | "aborted"
    | "rolled_back"
    | "superseded";
  reason: string;
  /** Hosts in the rollout. */
  total: number;
  /** Updated hosts, as of the workflow's last step. The REST API has live counts. */
  succeeded: number;
  waves: readonly {
    name: string;
    approval: "none" | "required" | "two_person";
    state: "pending" | "skipped" | "waiting_approval" | "running" | "baking" | "ended" | "cancelled";
  }[];
};

/** Null until a new workflow run has read its rollout. */
export const progress = { type: "query", name: "progress" } as QueryDefinition<Progress | null>;
