/** Which earlier version a host can return to. By default, its updater goes down only to the one that it ran just before. */
import { compareVersions } from "../updater/version.ts";
import type { TargetChange } from "./attempt/attempt-facts.ts";

export type Downgrades = {
  /** The version that the host ran before its present one. */
  stepDown: string | null;
  /** Null or absent: its updater does not report that setting. */
  allowsDowngrade?: boolean | null;
};
export const OBSTACLES = ["downgrade_refused", "no_archive", "no_earlier_state"] as const;
export type Obstacle = (typeof OBSTACLES)[number];
/** `isUncertain`: the updater refuses this version unless it allows downgrades, which the server cannot see. */
export type RollbackTarget = { version: string; obstacle: Obstacle | null; isUncertain: boolean };

/** A host that skipped the good version returns to its own, and catches up from there. */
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

/** The return that a host makes before it gets `next`. The configuration returns too, because it may need its version. */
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
