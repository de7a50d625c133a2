/** The inputs for evaluating one attempt: its row, its open offer, and the host's reports. Times in ms. */
import type { FailureClass } from "../../brand.ts";
import type { StepReport, UpdateAttempt } from "../../updater/health-report.ts";
import { compareVersions } from "../../updater/version.ts";
import type { Direction, InFlightPhase, OfferPart, Phase } from "../phases.ts";

/** RemoteConfigStatuses of OpAMP. */
export const CONFIG_STATUS = { unset: 0, applied: 1, applying: 2, failed: 3 } as const;

/** Hashes are hexadecimal. */
export type TargetChange = {
  fromVersion: string | null;
  toVersion: string | null;
  fromConfig: string | null;
  toConfig: string | null;
  unhealthyBefore: readonly string[];
  /** In this attempt the updater replaces version and configuration together. */
  paired?: boolean;
};
/** What the data flow check asks of the health wait. */
export type AttemptFlow = { is: "checking" } | { is: "regressed"; error: string };
export type AttemptFacts = {
  phase: InFlightPhase;
  direction: Direction;
  part: OfferPart;
  sinceMs: number;
  deadlineMs: number | null;
  offeredMs: number;
  hostAttemptNanos: bigint | null;
  percent: number;
  steps: readonly StepReport[];
  healthFromMs: number | null;
  silentFromMs: number | null;
  /** Collector processes that exited unexpectedly during the health wait. */
  exitedPids?: readonly string[];
  /** Null or absent: the check is off, or has nothing against a success. */
  flow?: AttemptFlow | null;
  failureClass: FailureClass | null;
  error: string;
  /** Start times of host attempts that other attempts have taken, and of the one that was known when this one was offered. */
  takenNanos: readonly bigint[];
};
export type OfferFacts = {
  direction: "forward" | "back" | "take_back";
  packagesHash: string | null;
  sent: boolean;
  /** The configuration that it carries. */
  config?: string | null;
  /** Why it is never sent: the host cannot resolve a reference that it adds. */
  unresolved?: string | null;
  /** The executor job, if the updater does not install this version. */
  handover?: HandoverFacts | null;
};
/** Where an executor other than the updater is with one host. */
export type HandoverFacts = {
  type: "awx" | "webhook";
  executor: string;
  /** `waiting`: not handed over yet. `failed`: the host does not get it this way. */
  state: "waiting" | "handed" | "failed";
  /** The job's display name, such as `job 42`, or null. */
  name: string | null;
  handedMs: number | null;
  /** When the job is over at the latest. */
  deadlineMs: number | null;
  endedMs: number | null;
  /** Why the job failed or is blocked. */
  error: string;
};
export type CollectorFacts = {
  connected: boolean;
  version: string;
  healthy: boolean;
  healthySinceMs: number | null;
  unhealthyComponents: readonly string[];
  lastSeenMs: number;
  lastError: string;
  configHash: string | null;
  configStatus: number;
  configError: string;
  /** Pipelines in its health report, and those of the configuration that it should run; null: not known. */
  pipelines?: readonly string[] | null;
  expectedPipelines?: readonly string[] | null;
  /** A configuration that the collector rejected, regardless of its current status. */
  failedConfig?: { hash: string; error: string } | null;
  /** The sent configuration that the effective one fully contains. */
  effectiveOf?: string | null;
  /** Components of the configuration that it should get, and does not have. */
  missing?: readonly string[] | null;
};
export type PackageStatus = {
  allPackagesHash: string;
  status: string;
  version: string;
  offeredVersion: string;
  error: string;
  percent: number | null;
};
/**
 * Whether the updater was restarted during an update to `version`, and its recovery finished that update. The protocol
 * has it report such an attempt as failed, although the version is active and has passed the health check.
 */
export const isRecovered = (status: PackageStatus | null, version: string | null): boolean =>
  status?.version === version && /\binterrupted\b.* is active and healthy/.test(status.error);
export type UpdaterFacts = { attempt: UpdateAttempt | null; packageStatus: PackageStatus | null };
export type Timing = { healthWaitMs: number; targetTimeoutMs: number; targetMaxTimeMs: number | null };

/** What has worked on the host. The lists are only read while it reports a failed configuration. */
export type WorkedBefore = {
  /** What it ran when a rollback's attempt began. */
  version: string | null;
  config: string | null;
  /** Configurations that have passed a health wait there and were not stopped, newest first. */
  earlierConfigs: readonly string[];
  /** The configurations that this attempt has reverted to so far. */
  reverts: readonly string[];
};

export type Evidence = {
  target: TargetChange;
  attempt: AttemptFacts;
  offer: OfferFacts | null;
  collector: CollectorFacts | null;
  updater: UpdaterFacts | null;
  past?: WorkedBefore;
  timing: Timing;
  nowMs: number;
};

export type Opening = {
  kind: OfferPart;
  direction: "forward" | "back" | "take_back";
  version: string | null;
  config: string | null;
};
/** The attempt's next row. Omitted fields stay. Written by compare-and-set on the evaluated phase. */
export type Transition = {
  phase: Phase;
  part?: OfferPart;
  /** Something moved: the deadline starts again. */
  progress?: boolean;
  deadlineMs?: number | null;
  hostAttemptNanos?: bigint;
  percent?: number;
  steps?: readonly StepReport[];
  healthFromMs?: number | null;
  silentFromMs?: number | null;
  exitedPids?: readonly string[];
  notBeforeMs?: number;
  failureClass?: FailureClass;
  error?: string;
  /** The open offer closes, because of this. */
  close?: string;
  open?: Opening;
  /** The attempt can still be withdrawn, by offering the host its current version. */
  withdraw?: true;
};

export type Goal = { version: string | null; config: string | null };
/** The attempt's target state: the new one going forward, or the previous one in a rollback. */
export const goalOf = (target: TargetChange, direction: Direction): Goal => {
  const back = direction === "back";
  return {
    version: target.toVersion === null ? null : back ? target.fromVersion : target.toVersion,
    config: target.toConfig === null ? null : back ? target.fromConfig : target.toConfig,
  };
};

/**
 * Order of the parts. Paired, the package comes first and carries the configuration; the second part only confirms it.
 * Otherwise an upgrade starts with the package, a downgrade with the configuration.
 */
export function partsOf(target: TargetChange, direction: Direction): OfferPart[] {
  const goal = goalOf(target, direction);
  if (goal.version === null) return goal.config === null ? [] : ["config"];
  if (goal.config === null) return ["package"];
  if (target.paired === true) return ["package", "config"];
  const start = direction === "back" ? target.toVersion : target.fromVersion;
  const isDown = start !== null && start !== "" && compareVersions(goal.version, start) < 0;
  return isDown ? ["config", "package"] : ["package", "config"];
}

/** The configuration that a package offer of `version` carries; null: none. */
export function configPairedWith(target: TargetChange, version: string | null): string | null {
  if (target.paired !== true || version === null) return null;
  if (version === target.toVersion) return target.toConfig;
  return version === target.fromVersion ? target.fromConfig : null;
}

export const openingOf = (target: TargetChange, direction: Direction, part: OfferPart): Opening => {
  const goal = goalOf(target, direction);
  return part === "package"
    ? { kind: "package", direction, version: goal.version, config: target.paired === true ? goal.config : null }
    : { kind: "config", direction, version: null, config: goal.config };
};
