/**
 * The promotion rule. A follower's rollout may make offers once its leader
 *   1. has the same release, or completed a soak with it before moving on to a newer one,
 *   2. still has the settings that the rollout changes, as the same commit gave them to the leader,
 *   3. has finished rolling out everything up to the applied commit, and
 *   4. has been healthy with all that for the soak time.
 * A stop in the leader holds the rollout at any time.
 */
import { lengthText } from "../explain/explain-time.ts";
import { plural } from "../plural.ts";
import { compareVersions } from "../updater/version.ts";
import { isOverdue, overdueText, type Backlog } from "./backlog.ts";
import type { Follows } from "./follows.ts";
import { isSettled, stopOf, type FleetStanding, type LeaderStop, type Release } from "./leader.ts";
import { unchecked, type Promotion } from "./promotion.ts";
import { areHostsMissing, hasRelease, toleranceLeft, type LeaderHealth, type Soak } from "./soak.ts";

export type FollowerRollout = {
  commit: string;
  /** Null if the rollout does not change the version. */
  release: Release | null;
  hasStarted: boolean;
};
export type PromotionFacts = {
  follows: Follows;
  rollout: FollowerRollout;
  leader: FleetStanding;
  /** The fleets that the leader follows, directly or not. */
  upstream: readonly FleetStanding[];
  /** Both fleets are planned for the applied commit, and the rollout is for the follower's desired state. */
  isCurrent: boolean;
  /** A setting that the rollout changes, and that the leader has changed again. */
  differingSetting: string | null;
  health: LeaderHealth;
  soak: Pick<Soak, "changeFromMs" | "releases">;
  backlog?: Backlog | null;
  nowMs: number;
};
type Wait = Pick<Promotion, "status" | "reason"> & { untilMs?: number };

export function decidePromotion(stored: Promotion | null, facts: PromotionFacts): Promotion {
  const { leader } = facts;
  const blank = unchecked(leader.name);
  const before = stored?.leader === leader.name ? stored : blank;
  const stops = stopsOf(facts);
  const stop = stops.find(({ id }) => before.override === null || !before.stops.includes(id));
  if (stop !== undefined) {
    // If the leader was stopped on a later change, this rollout's completed soak stays valid.
    const isLater = stops.every(({ fleet, n }) => fleet === leader.name && n > (before.passedWith ?? n));
    const passedWith = isLater ? before.passedWith : null;
    return { ...blank, status: "leader_stopped", reason: stop.reason, stops: stops.map(({ id }) => id), passedWith };
  }
  if (before.override !== null) return before;
  const promoted = (passedWith: number): Promotion => {
    // The reason names no rollout or duration: the change may not affect the leader, and the soak time may have
    // changed.
    const reason = `fleet ${leader.name} finished its rollouts and completed the soak`;
    return { ...blank, status: "promoted", reason, passedWith };
  };
  if (before.passedWith !== null && !isWithdrawn(facts)) return promoted(before.passedWith);
  if (!facts.isCurrent) return before.passedWith === null ? before : blank;
  const wait = whyNotIncluded(facts) ?? whyNotSoaked(facts);
  return wait === undefined ? promoted(leader.newest?.n ?? 0) : withBacklog({ ...blank, ...wait }, facts);
}

/**
 * Marks a wait as overdue. `soaking` and `leader_rolling_out` normally end automatically, but new commits restart them.
 */
function withBacklog(promotion: Promotion, { backlog = null, follows, nowMs }: PromotionFacts): Promotion {
  const isOrdinary = promotion.status === "soaking" || promotion.status === "leader_rolling_out";
  if (!isOrdinary || backlog === null || !isOverdue(backlog, follows, nowMs)) return promotion;
  const reason = `${promotion.reason}; ${overdueText(backlog, follows)}`;
  return { ...promotion, reason, overdueSinceMs: backlog.sinceMs };
}

/**
 * Any stop in the leader counts. A stop further upstream counts only for the same commit or version, because that
 * change may not affect the leader.
 */
function stopsOf({ leader, upstream, rollout }: PromotionFacts): LeaderStop[] {
  const related = upstream.filter(
    ({ newest }) =>
      newest !== null && (newest.commit === rollout.commit || newest.newVersion === rollout.release?.version),
  );
  return [stopOf(leader), ...related.map(stopOf).filter((stop) => stop?.n !== 0)].filter((stop) => stop !== null);
}

/**
 * Whether a granted promotion is withdrawn. After the first wave starts, only a downgrade of the leader withdraws it,
 * because the rollout's own gates then check health.
 */
function isWithdrawn(facts: PromotionFacts): boolean {
  const { rollout, leader, health, follows } = facts;
  const { release } = rollout;
  if (release !== null && leader.desired !== null && compareVersions(leader.desired.version, release.version) < 0)
    return true;
  return !rollout.hasStarted && (facts.differingSetting !== null || toleranceLeft(health, follows.maxUnhealthy) < 0);
}

type Inclusion = Pick<PromotionFacts, "leader" | "differingSetting"> & {
  rollout: Pick<FollowerRollout, "release">;
  soak: Pick<Soak, "releases">;
};

/** Returns undefined if the leader's desired state includes the rollout's change. */
export function whyNotIncluded({ rollout: { release }, leader, soak, differingSetting }: Inclusion): Wait | undefined {
  const { name, desired } = leader;
  if (release !== null && !hasRelease([...soak.releases, ...(desired === null ? [] : [desired])], release)) {
    const has = desired === null ? "sets no version" : `is set to ${releaseText(desired)}`;
    return { status: "version_differs", reason: `fleet ${name} ${has} and has not soaked ${releaseText(release)}` };
  }
  if (differingSetting === null) return undefined;
  const reason = `a later commit changed ${differingSetting} in fleet ${name} only, so that fleet no longer runs this change`;
  return { status: "setting_differs", reason };
}

const releaseText = ({ distribution, version }: Release): string => `${distribution} ${version}`;

function whyNotSoaked({ leader, health, follows, soak, nowMs }: PromotionFacts): Wait | undefined {
  const { name, newest } = leader;
  if (!isSettled(leader)) {
    const what = newest?.wantedKey === leader.changeKey ? `rollout ${name}/${newest.n}` : `the next rollout of ${name}`;
    return { status: "leader_rolling_out", reason: `${what} has not finished` };
  }
  if (toleranceLeft(health, follows.maxUnhealthy) < 0) {
    const reason = `fleet ${name} has ${plural(health.unhealthy, "host")} unhealthy or not delivering data, which restarts the soak`;
    return { status: "leader_unhealthy", reason };
  }
  if (areHostsMissing(health, follows.maxUnhealthy)) {
    const reason = `fleet ${name} has ${plural(health.missing ?? 0, "host")} offline or not delivering data, which pauses the soak`;
    return { status: "no_evidence", reason };
  }
  if (health.healthy === 0 || soak.changeFromMs === null)
    return { status: "no_evidence", reason: `fleet ${name} has no healthy, connected host in its desired state` };
  const untilMs = soak.changeFromMs + follows.soakMs;
  if (nowMs >= untilMs) return undefined;
  const reason = `fleet ${name} must stay healthy for a soak of ${lengthText(follows.soakMs)}`;
  return { status: "soaking", reason, untilMs };
}
