/** The soak clock: how long a leader has been healthy, as one follower has observed it. Times in ms since 1970. */
import { allowDown, type Share } from "../gitops/share.ts";
import { compareVersions } from "../updater/version.ts";
import type { Follows } from "./follows.ts";
import { isSettled, stopOf, type FleetStanding, type Release } from "./leader.ts";

/** The health of the leader's connected hosts that run its desired state and have no update in progress. */
export type LeaderHealth = {
  healthy: number;
  unhealthy: number;
  /** Hosts whose latest report shows a stall, and updated hosts that are offline or have gone quiet. */
  missing?: number;
  /** The earliest time at which one of the healthy hosts reached the desired state. */
  sinceMs: number | null;
  /** When the healthy hosts last recovered or restarted, other than for an update. Newest first. */
  restartsMs: readonly number[];
};
export type Soak = {
  /** The key of the leader's change to which `stateFromMs` refers. */
  leaderKey: string | null;
  /** When the leader's current state began to soak. Null if it has not begun. */
  stateFromMs: number | null;
  /**
   * When the follower's change began to soak in the leader. Earlier than `stateFromMs` if the leader has changed since.
   */
  changeFromMs: number | null;
  /** When the soak timers were paused. */
  pausedMs: number | null;
  /** Releases that completed a soak, oldest first. */
  releases: Release[];
};
export type Observation = {
  follows: Follows;
  leader: FleetStanding;
  health: LeaderHealth;
  /** The leader's desired state includes the follower's change. */
  hasChange: boolean;
  nowMs: number;
};

const KEPT_RELEASES = 20;

/** How many more hosts may become unhealthy. Negative if the limit is already exceeded. */
export const toleranceLeft = ({ healthy, unhealthy }: LeaderHealth, maxUnhealthy: Share): number =>
  allowDown(maxUnhealthy, healthy + unhealthy) - unhealthy;

export const areHostsMissing = ({ healthy, unhealthy, missing = 0 }: LeaderHealth, maxUnhealthy: Share): boolean =>
  missing > allowDown(maxUnhealthy, healthy + unhealthy + missing);

/** `before` is null on the first observation. The soak is then backdated to when the leader reached its state. */
export function advanceSoak(before: Soak | null, seen: Observation): Soak {
  const { follows, leader, health, hasChange, nowMs } = seen;
  const releases = standingReleases(before?.releases ?? [], leader);
  const none: Soak = { leaderKey: leader.changeKey, stateFromMs: null, changeFromMs: null, pausedMs: null, releases };
  const tolerance = toleranceLeft(health, follows.maxUnhealthy);
  if (stopOf(leader) !== null || tolerance < 0) return none;
  const stateFromMs = isSettled(leader) && before?.leaderKey === leader.changeKey ? before.stateFromMs : null;
  const changeFromMs = hasChange ? (before?.changeFromMs ?? null) : null;
  if (!isSettled(leader) || health.healthy === 0 || areHostsMissing(health, follows.maxUnhealthy))
    return { ...none, stateFromMs, changeFromMs, pausedMs: before?.pausedMs ?? nowMs };
  const pausedForMs = nowMs - (before?.pausedMs ?? nowMs);
  const restartMs = health.restartsMs[tolerance] ?? 0;
  const resume = (fromMs: number): number => Math.min(nowMs, Math.max(fromMs + pausedForMs, restartMs));
  const startMs = before === null ? Math.max(leader.newest?.finishedMs ?? 0, health.sinceMs ?? nowMs) : nowMs;
  const state = resume(stateFromMs ?? startMs);
  const isNew = leader.desired !== null && nowMs - state >= follows.soakMs && !hasRelease(releases, leader.desired);
  return {
    ...none,
    stateFromMs: state,
    changeFromMs: hasChange ? (changeFromMs === null ? state : resume(changeFromMs)) : null,
    releases: isNew && leader.desired !== null ? [...releases, leader.desired].slice(-KEPT_RELEASES) : releases,
  };
}

export const hasRelease = (releases: readonly Release[], { distribution, version }: Release): boolean =>
  releases.some((one) => one.distribution === distribution && one.version === version);

/** Drops the soaked releases that the leader has since rolled back or downgraded from. */
function standingReleases(releases: readonly Release[], leader: FleetStanding): Release[] {
  const rolledBack = stopOf(leader)?.isRollback === true ? leader.newest?.newVersion : null;
  const { desired } = leader;
  return releases.filter(
    ({ version }) => version !== rolledBack && desired !== null && compareVersions(version, desired.version) <= 0,
  );
}
