/**
 * Which earlier version a host can be rolled back to. By default, its updater downgrades only to the version that the
 * host ran just before.
 */
import { compareVersions } from "../updater/version.ts";
import type { TargetChange } from "./attempt/attempt-facts.ts";

export type Downgrades = {
  /** The version that the host ran before its present one. */
  stepDown: string | null;
  /** The updater's `update.allowDowngrade` setting. Null or absent if the updater does not report it. */
  allowsDowngrade?: boolean | null;
};
export const OBSTACLES = ["downgrade_refused", "no_archive", "no_earlier_state"] as const;
export type Obstacle = (typeof OBSTACLES)[number];
/** `isUncertain`: the updater refuses this version unless it allows downgrades, which the server cannot see. */
export type RollbackTarget = { version: string; obstacle: Obstacle | null; isUncertain: boolean };

/**
 * A host that skipped the last known good version is rolled back to its own previous version, and catches up from
 * there.
 */
export function rollbackTargetFor(
  good: string,
  runs: string,
  { stepDown, allowsDowngrade = null, hasArchive }: Downgrades & { hasArchive?: (version: string) => boolean },
): RollbackTarget {
  const isFree = allowsDowngrade === true || runs === "" || compareVersions(good, runs) >= 0;
  const version = !isFree && stepDown !== null && compareVersions(stepDown, good) < 0 ? stepDown : good;
  const isAccepted = isFree || version === stepDown;
  if (!isAccepted && allowsDowngrade === false) return { version, obstacle: "downgrade_refused", isUncertain: false };
  return { version, obstacle: hasArchive?.(version) === false ? "no_archive" : null, isUncertain: !isAccepted };
}

export const describeObstacle = (obstacle: Obstacle, version: string | null): string =>
  ({
    downgrade_refused: `the updater refuses ${version ?? ""}, which is not the version that the host ran just before, unless update.allowDowngrade is set`,
    no_archive: `the server has no signed archive of ${version ?? ""}, or that release is revoked`,
    no_earlier_state: "no earlier state of the host is known",
  })[obstacle];

/** Whether going straight from `runs` to `next` would put the good version out of reach, while it is in reach now. */
export const losesRollbackTarget = (good: string, runs: string, next: string, host: Downgrades): boolean =>
  host.allowsDowngrade !== true &&
  host.stepDown === good &&
  runs !== next &&
  runs !== good &&
  compareVersions(good, next) < 0;

export type GoodVersion = Downgrades & { version: string; config: string | null };
export type StepBack = Pick<TargetChange, "fromVersion" | "toVersion" | "fromConfig" | "toConfig">;

/**
 * The rollback that a host needs before it gets `next`, to keep its last known good version within reach. The
 * configuration is rolled back too, because it may depend on the version.
 */
export function stepBackOf(
  { version, config, good }: { version: string; config: string | null; good: GoodVersion | null },
  next: string | null,
): StepBack | undefined {
  if (good === null || next === null || !losesRollbackTarget(good.version, version, next, good)) return undefined;
  return {
    fromVersion: version,
    toVersion: good.version,
    fromConfig: config,
    toConfig: good.config === config ? null : good.config,
  };
}
