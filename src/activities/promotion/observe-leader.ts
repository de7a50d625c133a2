/** Updates what one follower knows of its leader: the pinned settings, the soak clock and the backlog. */
import { isDeepStrictEqual } from "node:util";
import { advanceBacklog } from "../../domain/promotion/backlog.ts";
import { whyNotIncluded } from "../../domain/promotion/decide-promotion.ts";
import { isSettled, stopOf, type FleetStanding, type Release } from "../../domain/promotion/leader.ts";
import { differingSetting, pinSettings } from "../../domain/promotion/pins.ts";
import { advanceSoak, type Observation } from "../../domain/promotion/soak.ts";
import { changesBetween } from "../../domain/rollout/plan/config-changes.ts";
import type { Db } from "../../store/database.ts";
import { writeFollower, type Comparison, type FollowerState } from "../../store/promotion/followers.ts";
import { readDesiredConfigs, readPendingConfigs } from "../../store/promotion/promotion-facts.ts";
import { readSettings } from "../../store/rollout/rollout-change.ts";

type Seen = Omit<Observation, "hasChange"> & {
  follower: FleetStanding;
  /** Undefined if the follower has no open rollout for its desired state. */
  rollout: { release: Release | null; hasStarted: boolean } | undefined;
};

/** Call it only when both fleets are planned for the applied commit. */
export async function observeLeader(db: Db, before: FollowerState | undefined, seen: Seen): Promise<FollowerState> {
  const { follower, leader, rollout } = seen;
  const comparison = await compare(db, before?.comparison, follower, leader);
  const soak = { releases: before?.soak.releases ?? [] };
  const hasChange = rollout !== undefined && whyNotIncluded({ ...comparison, rollout, leader, soak }) === undefined;
  const isSameChange = before?.comparison.key === follower.changeKey;
  const earlier = before === undefined ? null : { ...before.soak, ...(!isSameChange && { changeFromMs: null }) };
  const isLeaderReplaced = earlier?.leaderKey !== leader.changeKey && earlier?.changeFromMs === null;
  const backlog = advanceBacklog(before?.backlog ?? null, {
    ...seen,
    hasStarted: rollout?.hasStarted === true,
    isRestarted: !isSameChange || isLeaderReplaced,
  });
  const state = { leader: leader.name, comparison, soak: advanceSoak(earlier, { ...seen, hasChange }), backlog };
  if (!isDeepStrictEqual(state, before)) await writeFollower(db, follower.name, state);
  return state;
}

async function compare(
  db: Db,
  before: Comparison | undefined,
  follower: FleetStanding,
  leader: FleetStanding,
): Promise<Comparison> {
  const keys = { key: follower.changeKey, leaderKey: leader.changeKey };
  const hasArrived = isSettled(follower) && (stopOf(follower)?.n ?? 0) === 0;
  if (hasArrived) return { ...keys, pins: [], differingSetting: null };
  if (before?.key === keys.key && before.leaderKey === keys.leaderKey) return before;
  const samples = (await readDesiredConfigs(db, leader.name)).map(readSettings);
  const pending = await readPendingConfigs(db, follower.name);
  const changes = pending.flatMap((pair) => changesBetween(readSettings(pair.before), readSettings(pair.after)));
  const pins = pinSettings(before?.pins ?? [], changes, samples);
  return { ...keys, pins, differingSetting: differingSetting(pins, samples) };
}
