/** The inputs and the result of explaining a target. Times in ms since 1970, hashes hexadecimal. */
import type { ArtifactsNote } from "../artifact/describe-availability.ts";
import { isBaseConfig } from "../agents/base-config.ts";
import type { FailureClass } from "../brand.ts";
import type { Admission } from "../rollout/admission/admit.ts";
import type { May } from "./advise-controls.ts";
import type { Intent } from "../rollout/blockers.ts";
import type { ControlName } from "../rollout/check-control.ts";
import { describeCheck, type ShownCheck } from "../data-flow/gate/wave-flow.ts";
import type { Frozen } from "../rollout/freeze.ts";
import type { Holds } from "../rollout/holds.ts";
import type { Direction, Ending, OfferPart, Phase, RolloutState, WaveState } from "../rollout/phases.ts";

export type WaitsFor = "host" | "person" | "server" | "nobody";
export type Explained = {
  /** The current state and its cause. */
  what: string;
  /** What happens next and when. Null if nothing happens automatically. */
  next: { what: string; atMs: number | null } | null;
  waitsFor: WaitsFor;
  /** What an operator can do. Null if no action is needed. */
  todo: string | null;
};
export type ExplainRollout = {
  fleet: string;
  n: number;
  kind: "change" | "catch_up";
  state: RolloutState;
  reason: string;
  next: { what: string; atMs: number | null } | null;
  holds: Holds;
  ending: Ending | null;
  /** The index `k` of the rollout's current wave. */
  wave: number | null;
  waves: readonly { k: number; name: string; state: WaveState }[];
  healthWaitMs: number;
  /** Advice names only the controls that the rollout accepts. */
  may: May;
  /** The result of `adviseControls`. */
  advised: readonly ControlName[];
  /** Why its artifacts are not ready. */
  artifacts?: ArtifactsNote | null;
  /** The freeze that stops its new offers. */
  frozen?: Frozen | null;
};
/** The progress of a host's request to an external executor. */
export type ShownHandover = {
  type: "awx" | "webhook";
  executor: string;
  /** The AWX job. */
  job: string | null;
  status: string | null;
  state: "waiting" | "handed" | "failed";
  /** The error that blocks the job, if any. */
  error: string;
};
export type Situation = {
  /** The result of `admit` for a host that has not been sent its offer. */
  admission?: Admission | undefined;
  target: {
    hostName?: string;
    fromVersion: string | null;
    toVersion: string | null;
    fromConfig: string | null;
    toConfig: string | null;
    awaitsBake?: boolean;
    /** True if the host has a linked updater, but no linked updater is connected. */
    isUpdaterOffline?: boolean;
    /** The data flow check of its latest forward attempt. */
    flow?: ShownCheck | null;
  };
  attempt: {
    phase: Phase;
    direction: Direction;
    intent?: Intent | null;
    /** The catch-up was not sent, and is retried automatically once the host reports that the cause is gone. */
    awaitsRepair?: boolean | null;
    part: OfferPart | null;
    wave: number | null;
    sinceMs: number;
    deadlineMs: number | null;
    notBeforeMs: number | null;
    /** When the collector's current healthy period began, from which the health wait is measured. */
    healthFromMs: number | null;
    failureClass: FailureClass | null;
    code: string | null;
    error: string;
    handover?: ShownHandover | null;
    /** The updater replaces version and configuration together. */
    paired?: boolean;
    /** What a failure reverts to when the target has no `fromConfig`. */
    fallbackConfig?: string | null;
  };
  rollout: ExplainRollout;
  /** Null if the agent was deleted. */
  host: {
    connected: boolean;
    lastSeenMs: number;
    version: string;
    /** True if no reachable depot has the archive that the host needs. */
    isArtifactLost?: boolean;
    /** The health that the supervisor last reported. */
    healthy?: boolean;
  } | null;
  nowMs: number;
};

const SHORT = 12;
/** Null if the attempt does not change the version. */
export const wantedVersion = ({ target, attempt: { direction } }: Situation): string | null =>
  target.toVersion === null ? null : direction === "back" ? target.fromVersion : target.toVersion;
const wantedConfig = ({ target, attempt: { direction } }: Situation): string | null =>
  target.toConfig === null ? null : direction === "back" ? target.fromConfig : target.toConfig;

/** The configuration that a failure reverts to, in words. */
export const configBeforeText = ({ target, attempt }: Situation): string =>
  isBaseConfig(target.fromConfig ?? attempt.fallbackConfig) ? "its base configuration" : "the previous configuration";

/** Describes the attempt's target version and configuration, or only the given `part`. */
export function goalText(at: Situation, part?: OfferPart): string {
  const version = part === "config" ? null : wantedVersion(at);
  const config = part === "package" ? null : wantedConfig(at);
  const parts = [
    ...(version === null ? [] : [version]),
    ...(config === null ? [] : [`configuration ${config.slice(0, SHORT)}`]),
  ];
  if (parts.length > 0) return parts.join(" with ");
  return at.attempt.direction === "back" ? "its previous state" : "the new state";
}

/** The result of the data flow check, as a clause to append. Empty without a check, and for a rollback. */
export const flowNote = ({ target: { flow = null }, attempt }: Situation): string =>
  flow === null || attempt.direction === "back" ? "" : `; ${describeCheck(flow)}`;
