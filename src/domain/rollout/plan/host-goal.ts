/** What a host should run now, and how it gets there. Rollouts, catch-up and the plan preview all use this decision. */
import { repairBeforeRollback } from "../../explain/explain-advice.ts";
import { compareVersions, isSemver } from "../../updater/version.ts";
import { losesRollbackTarget, describeObstacle, rollbackTargetFor, type Downgrades } from "../rollback-target.ts";
import { targetOf, type OwedReturn, type PlanHost, type PlanTarget, type WantedState } from "./plan-target.ts";

/** How far the fleet's desired state has been rolled out. */
export type Stage =
  /** The change's rollout succeeded, the change needed none, or the change is a revert. */
  | "good"
  | "rolling_out"
  /** The change waits for an older rollout to end, or for a first host to roll out to. */
  | "queued"
  /** The change's rollout was aborted or has failed. */
  | "stopped"
  | "rolled_back"
  /** A dropped version choice would need a downgrade that the fleet does not allow. */
  | "choice_dropped";
export type FleetGoal = {
  stage: Stage;
  /** The last known good state of a host, or null if there is none. Its configuration also runs on `returnsTo`. */
  baseline: (uid: string, returnsTo?: string | null) => WantedState | null;
  /** Some host has run the baseline's configuration. */
  hasBaselineRun: () => boolean;
  /** What the open change does to configurations. */
  config: "unchanged" | "changed" | "stopped";
};
export type KnownGood = Pick<FleetGoal, "baseline" | "hasBaselineRun">;
export type HostGoal = { state: WantedState; by: "rollout" | "catch_up" | "first_config" | "rollback" };

/** Returns null if the host should not be changed. */
export function goalOfHost(fleet: FleetGoal, host: PlanHost): HostGoal | null {
  const owed = owedBy(fleet, host);
  if (owed !== null) {
    const state = returnOf(owed, host);
    if (state !== null) return { state, by: "rollback" };
    // Only a newer change can help a host that cannot be rolled back.
    if (fleet.stage !== "good" && fleet.stage !== "rolling_out") return null;
  }
  const state = stateOf(fleet, host);
  if (owed === null && state !== null && (fleet.stage === "good" || fleet.stage === "stopped")) {
    const before = beforeCatchUp({ ...host, want: state });
    if (before !== null) return before;
  }
  const config = host.is.hasConfig ? null : firstConfigOf(fleet, host);
  const isRollingOut = fleet.stage === "rolling_out";
  if (config !== null)
    return { state: { version: isRollingOut ? null : (state?.version ?? null), config }, by: "first_config" };
  return state && { state, by: isRollingOut ? "rollout" : "catch_up" };
}

/**
 * The parts that a rollback still has to restore on this host. Null if there are none, or if what the host runs has
 * since become the last known good state.
 */
export function owedBy(
  { baseline }: Pick<KnownGood, "baseline">,
  { uid, is, origin }: Pick<PlanHost, "uid" | "is" | "origin">,
): OwedReturn | null {
  const owed = origin?.owed ?? null;
  if (owed === null) return null;
  const good = baseline(uid, owed.version);
  const partOf = (part: keyof WantedState): string | null =>
    is[part] === owed[part] || is[part] === good?.[part] ? null : owed[part];
  const [version, config] = [partOf("version"), partOf("config")];
  return version === null && config === null ? null : { ...owed, version, config };
}

const blamesConfig = (failure: OwedReturn["failure"]): boolean =>
  failure === "configuration" || failure === "rollback_failed";

/**
 * A state that has stopped the collector is not offered again until a user asks. A timeout or a failed download does
 * not count against the state.
 */
function failuresOf({ failures, failure }: OwedReturn): number {
  if (blamesConfig(failure)) return Number.POSITIVE_INFINITY;
  return failure === "health" ? failures + 1 : failures;
}

/**
 * What catch-up restores after the rollback has ended: both parts at first, and only the configuration after a failure.
 */
function returnOf(owed: OwedReturn, host: PlanHost): WantedState | null {
  const { version: good, config, isOpen, wasRefused } = owed;
  const failures = failuresOf(owed);
  if (isOpen || owed.needsAdmin === true || failures > (good === null ? 0 : 1)) return null;
  const way = good === null || failures > 0 ? null : rollbackTargetFor(good, host.is.version, host);
  const version = way === null || way.obstacle !== null || (way.isUncertain && wasRefused) ? null : way.version;
  return version === null && config === null ? null : { version, config };
}

/** Explains why a host has not been rolled back. Returns null if nothing prevents it. */
export function whyNotReturned(
  owed: OwedReturn,
  host: Downgrades & Pick<PlanHost, "is" | "hasArchive">,
): { because: string; todo: string } | null {
  const { fleet, n, version, wasRefused, isNewest = false } = owed;
  const failure = owed.lateFailure ?? owed.failure ?? null;
  if (owed.needsAdmin === true)
    return {
      because: "its earlier configuration sends to a destination that the team's list lacks",
      todo: `commit a fix${isNewest ? `, or have an admin retry ${fleet}/${n}` : ""}`,
    };
  const way = version === null ? null : rollbackTargetFor(version, host.is.version, host);
  const obstacle = way?.obstacle ?? (way?.isUncertain === true && wasRefused ? "downgrade_refused" : null);
  if (obstacle === null) {
    if (failuresOf(owed) === 0) return null;
    const then = `${isNewest ? `, then run myrctl rollback ${fleet}/${n} --reason TEXT` : ""}, or commit a fix`;
    if (failure !== null && failure !== "health" && !blamesConfig(failure))
      return { because: `its rollback failed (${failure})`, todo: repairBeforeRollback(failure) + then };
    return {
      because: `its earlier state failed there${failure === null ? "" : ` (${failure})`}`,
      todo: `read the collector's log on the host and repair it${then}`,
    };
  }
  const todo =
    obstacle === "no_archive"
      ? "upload or unrevoke that release"
      : "set update.allowDowngrade on the host and restart its updater";
  return { because: describeObstacle(obstacle, way?.version ?? null), todo: `${todo}, or commit a fix` };
}

/** For a host that still has an unfinished change: the revert that it missed, or the step back before the fix that it missed. */
function beforeCatchUp(host: PlanHost): HostGoal | null {
  if (host.origin?.wasChanged !== true || host.isTarget) return null;
  const { want, is, failed = null } = host;
  const state = ownGoodOf(host);
  if (targetOf(host, state) === undefined) return null;
  if ((want.version ?? state.version) === state.version && want.config === state.config) {
    if (failed !== null) return null;
    return host.hasFailed ? afterFailedRevert(host) : { state: want, by: "rollback" };
  }
  // After a failed step back, the host gets the fix directly. A full disk would refuse that too, so the step stays.
  if (host.hasFailed || (failed !== null && host.failure !== "disk_full")) return null;
  if (state.version === null || want.version === null || host.hasArchive?.(state.version) === false) return null;
  return losesRollbackTarget(state.version, is.version, want.version, host) ? { state, by: "catch_up" } : null;
}

/** If reverting the version failed, the configuration is still reverted, as after a rollback. */
function afterFailedRevert(host: PlanHost): HostGoal | null {
  const { toVersion = null, toConfig = null } = targetOf(host, host.want) ?? {};
  if (toVersion === null || toConfig === null || blamesConfig(host.failure)) return null;
  return { state: { version: null, config: toConfig }, by: "rollback" };
}

/** What the host runs, without its unfinished changes. */
export function ownGoodOf({ is, origin = null }: PlanHost): WantedState {
  const partOf = (part: keyof WantedState): string | null => {
    const runs = is[part] || null;
    const isUnfinished = runs === null || origin?.brought.includes(runs) === true;
    return origin?.owed?.[part] ?? (isUnfinished ? origin?.[part] : null) ?? runs;
  };
  return { version: partOf("version"), config: partOf("config") };
}

function stateOf(fleet: FleetGoal, host: PlanHost): WantedState | null {
  const { want, is, origin = null } = host;
  if (fleet.stage === "good" || fleet.stage === "rolling_out") return want;
  if (fleet.stage === "queued") return null;
  if (fleet.stage === "rolled_back") return rollbackTargetOf(fleet, host);
  const good = fleet.baseline(host.uid);
  if (good === null) return null;
  // A fleet's first commit is its baseline, even if no host could apply that configuration.
  const config = fleet.hasBaselineRun() ? good.config : null;
  // Git no longer allows the last known good version.
  if (fleet.stage === "choice_dropped") return { config, version: good.version === want.version ? good.version : null };
  // An abort moves neither its targets, nor a host that has the change already. But it withholds no earlier fix.
  if (origin !== null && !(origin.wasChanged && origin.hasMissedGood === true)) return null;
  return {
    version: is.version === want.version ? null : good.version,
    config: is.config === want.config ? null : config,
  };
}

/**
 * The first configuration for a new host, normally the one that unchanged hosts run. Null if the only candidate is a
 * stopped configuration.
 */
function firstConfigOf({ stage, config, baseline, hasBaselineRun }: FleetGoal, host: PlanHost): string | null {
  if (stage === "good") return host.want.config;
  // A rollout that was planned without hosts changes no configuration, although Git's may be a new one.
  if (config === "unchanged") return (hasBaselineRun() ? baseline(host.uid)?.config : null) ?? host.want.config;
  const good = hasBaselineRun() || host.isNewcomer === true ? baseline(host.uid) : null;
  if (good !== null) return good.config;
  return config === "stopped" ? null : host.want.config;
}

/** The last known good state, or else what the host ran before the unfinished changes. */
export function rollbackTargetOf(
  { baseline, hasBaselineRun }: KnownGood,
  host: PlanHost,
  returnsTo?: string | null,
): WantedState {
  const [good, own] = [baseline(host.uid), ownGoodOf(host)];
  const version = returnsTo ?? good?.version ?? own.version;
  const fitting = version === good?.version || version === host.is.version ? good : baseline(host.uid, version);
  return { version, config: (fitting !== null && hasBaselineRun() ? fitting.config : null) ?? own.config };
}

/**
 * Whether a rollback has something to undo on this host. A part that has become the good state since does not count.
 */
export function runsUnfinished(baseline: KnownGood, host: PlanHost): boolean {
  const isUnfinished = (part: keyof WantedState): boolean =>
    host.origin?.brought.includes(host.is[part] ?? "") === true &&
    host.is[part] !== rollbackTargetOf(baseline, host)[part];
  return isUnfinished("version") || isUnfinished("config") || owedBy(baseline, host) !== null;
}

/**
 * By default, an updater downgrades only to the version that the host ran just before. So a host that was older than
 * the last known good version is rolled back to its own previous version, and catch-up updates it from there.
 */
function backVersionOf(good: string | null, { is, origin = null, stepDown }: PlanHost): string | null {
  const runsChange = origin?.wasChanged === true && origin.brought.includes(is.version);
  const own = runsChange ? (origin.version === stepDown ? stepDown : null) : is.version;
  return good !== null && own !== null && isSemver(own) && compareVersions(own, good) < 0 ? own : good;
}

export function withRollbackTarget(baseline: KnownGood, host: PlanHost, target: PlanTarget): PlanTarget {
  const good = rollbackTargetOf(baseline, host);
  const version = host.want.version === good.version ? good.version : backVersionOf(good.version, host);
  const { config } = version === good.version ? good : rollbackTargetOf(baseline, host, version);
  const wasChanged = host.origin?.wasChanged === true;
  const returnsVersion = version !== null && version !== host.is.version && (wasChanged || target.toVersion !== null);
  const returnsConfig = config !== null && config !== host.is.config && (wasChanged || target.toConfig !== null);
  const own = ownGoodOf(host);
  const hasMissedGood = wasChanged && own.version !== host.is.version && own.version !== good.version;
  return {
    ...target,
    ...(hasMissedGood && target.toVersion !== null && { stepBackTo: own }),
    ...(returnsVersion && {
      backVersion: version,
      wayBack: host.hasArchive?.(version) === false ? "no_way_back" : "yes",
    }),
    ...(returnsConfig && { backConfig: config }),
    ...(wasChanged && { wasChanged }),
    ...(host.isNewcomer === true && { isNewcomer: true }),
  };
}

/** The host has applied this configuration, and no attempt is still checking it or has failed. */
export const runsConfig = ({ is, openIn, hasFailed }: PlanHost, config: string | null): boolean =>
  config !== null && is.config === config && openIn !== "catch_up" && !hasFailed;
