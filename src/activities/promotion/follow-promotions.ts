/**
 * Sets and lifts the `promotion` hold of every follower's rollout. A waiting rollout does nothing itself: this one check
 * runs for all of them when a fleet in a chain changes, when a soak ends, and at an interval for the hosts' health.
 */
import { isDeepStrictEqual } from "node:util";
import { chosenIn } from "../../domain/version-choice/choice.ts";
import { desiredVersion } from "../../domain/fleet/desired-version.ts";
import type { Fleet } from "../../domain/gitops/kinds.ts";
import { fleets as fleetsOf } from "../../domain/gitops/snapshot.ts";
import { decidePromotion } from "../../domain/promotion/decide-promotion.ts";
import { followsOf, leadersOf, upstreamOf } from "../../domain/promotion/follows.ts";
import type { FleetStanding } from "../../domain/promotion/leader.ts";
import { holdOf, type Promotion, type PromotionStatus, holdWithoutLeader } from "../../domain/promotion/promotion.ts";
import type { LeaderHealth } from "../../domain/promotion/soak.ts";
import { appendAudit } from "../../store/auth/audit.ts";
import { transaction, type Db } from "../../store/database.ts";
import { readChoices } from "../../store/fleet/choices.ts";
import { readSnapshot } from "../../store/gitops/gitops.ts";
import { noteOverdue, notePaused } from "../../store/notify/notify-rollout.ts";
import { forgetFollowers, lockFollowers, readFollowers, type FollowerState } from "../../store/promotion/followers.ts";
import {
  NO_HOSTS,
  promotionFingerprint,
  readGatedRollouts,
  readLeaderHealth,
  readStandings,
  type GatedRollout,
} from "../../store/promotion/promotion-facts.ts";
import { markTold, setPromotion } from "../../store/promotion/promotions.ts";
import { changeRollout } from "../../store/rollout/rollout-state.ts";
import type { RolloutRow } from "../../store/rollout/rollouts.ts";
import type { RolloutDeps } from "../rollout/rollout-deps.ts";
import { timingsOf } from "../rollout/timings.ts";
import { tellChanged } from "../start-workflows.ts";
import { observeLeader } from "./observe-leader.ts";

export type PromotionDeps = Pick<RolloutDeps, "pool" | "client" | "now" | "timings">;
type Applied = { commit: string | null; fleets: Map<string, Fleet>; leaders: Map<string, string> };

/**
 * The hosts' health is read every 30 fingerprint intervals: 30 s. A collector restart between two reads is detected by
 * the next read.
 */
const HEALTH_INTERVALS = 30;

/** Costs one SQL statement if no check is due. Calls `beat` after each rollout. */
export type FollowPromotions = (beat: () => void) => Promise<void>;

/** Returns a check for whether any fleet follows another, or still has stored promotion state. */
export function createFollowerCheck(pool: Db): () => Promise<boolean> {
  let applied: Applied = { commit: null, fleets: new Map(), leaders: new Map() };
  return async () => {
    if ((await promotionFingerprint(pool, [])).commit !== applied.commit) applied = await readApplied(pool);
    return applied.leaders.size + (await readGatedRollouts(pool, [])).size + (await readFollowers(pool)).size > 0;
  };
}

export function createPromotions(deps: PromotionDeps): FollowPromotions {
  const { pool, now } = deps;
  const { fingerprintMs } = timingsOf(deps);
  let applied: Applied = { commit: null, fleets: new Map(), leaders: new Map() };
  let last = { print: "", dueMs: 0, watched: [] as string[] };
  return async (beat) => {
    const { commit, print } = await promotionFingerprint(pool, last.watched);
    if (print === last.print && now().getTime() < last.dueMs) return;
    if (commit !== applied.commit) applied = await readApplied(pool);
    const { watched, soakEndsMs } = await checkAll(deps, applied, beat);
    const healthMs = watched.length === 0 ? Infinity : now().getTime() + HEALTH_INTERVALS * fingerprintMs;
    // The fingerprint covered the fleets that were watched before, so it is useless if that set has changed.
    const isComparable = isDeepStrictEqual(watched, last.watched);
    last = { print: isComparable ? print : "", dueMs: Math.min(healthMs, ...soakEndsMs), watched };
  };
}

async function readApplied(db: Db): Promise<Applied> {
  const snapshot = await readSnapshot(db);
  const all = snapshot === undefined ? [] : fleetsOf(snapshot);
  const fleets = new Map(all.map((fleet) => [fleet.name, fleet]));
  return { commit: snapshot?.commit ?? null, fleets, leaders: leadersOf(all) };
}

async function checkAll(
  deps: PromotionDeps,
  applied: Applied,
  beat: () => void,
): Promise<{ watched: string[]; soakEndsMs: number[] }> {
  const { watched, decisions, nowMs } = await transaction(deps.pool, (tx) => decideAll(tx, applied, deps.now, beat));
  for (const decision of decisions) {
    await carryOut(deps, decision);
    beat();
  }
  const soakEndsMs = decisions.map(({ next }) => next?.untilMs ?? 0).filter((untilMs) => untilMs > nowMs);
  return { watched, soakEndsMs };
}

/** `next` is null if the rollout needs no promotion, and undefined if its promotion is unchanged. */
type Decision = { rollout: GatedRollout; next: Promotion | null | undefined };
type Context = {
  applied: Applied;
  rollouts: ReadonlyMap<string, GatedRollout>;
  standings: ReadonlyMap<string, FleetStanding>;
  health: ReadonlyMap<string, LeaderHealth>;
  states: ReadonlyMap<string, FollowerState>;
  nowMs: number;
};

async function decideAll(tx: Db, applied: Applied, now: () => Date, beat: () => void) {
  await lockFollowers(tx);
  const { leaders } = applied;
  const rollouts = await readGatedRollouts(tx, [...leaders.keys()]);
  const watched = [...new Set([...leaders.keys(), ...leaders.values(), ...rollouts.keys()])].toSorted();
  const standings = await standingsOf(tx, applied, watched);
  const versions = [...leaders.values()].map((name) => [name, standings.get(name)?.desired?.version ?? null] as const);
  const health = await readLeaderHealth(tx, Object.fromEntries(versions));
  const states = await readFollowers(tx);
  await forgetFollowers(
    tx,
    [...states.keys()].filter((name) => !leaders.has(name)),
  );
  const context = { applied, rollouts, standings, health, states, nowMs: now().getTime() };
  const decisions: Decision[] = [];
  for (const follower of standings.values()) {
    const rollout = rollouts.get(follower.name);
    const next = await decideOne(tx, context, follower);
    if (rollout !== undefined) decisions.push({ rollout, next });
    beat();
  }
  return { watched, decisions, nowMs: context.nowMs };
}

async function standingsOf(db: Db, { commit, fleets }: Applied, names: string[]): Promise<Map<string, FleetStanding>> {
  const choices = await readChoices(db);
  const standings = new Map<string, FleetStanding>();
  for (const [name, { seenCommit, seenChoice, ...row }] of await readStandings(db, names)) {
    const fleet = fleets.get(name);
    if (fleet === undefined) continue;
    const choice = chosenIn(fleet, choices.get(name));
    const wants = desiredVersion(fleet, choice ?? undefined);
    const desired = wants === undefined ? null : { distribution: wants.distribution, version: wants.version };
    standings.set(name, { ...row, desired, isCompared: seenCommit === commit && seenChoice === (choice?.id ?? null) });
  }
  return standings;
}

async function decideOne(tx: Db, context: Context, follower: FleetStanding): Promise<Decision["next"]> {
  const { applied, standings, nowMs } = context;
  const rollout = context.rollouts.get(follower.name);
  const isDesired = follower.isCompared && rollout?.wantedKey === follower.changeKey;
  const fleet = applied.fleets.get(follower.name);
  const follows = fleet === undefined ? null : followsOf(fleet);
  // The commit that removes `follows` may also replace the rollout, which must not start meanwhile.
  if (follows === null) return isDesired ? null : undefined;
  const leader = standings.get(follows.fleet);
  if (leader === undefined) return undefined;
  const health = context.health.get(leader.name) ?? NO_HOSTS;
  const stored = context.states.get(follower.name);
  const known = stored?.leader === leader.name ? stored : undefined;
  const seen = { follows, follower, leader, health, nowMs, rollout: isDesired ? rollout : undefined };
  const state = follower.isCompared && leader.isCompared ? await observeLeader(tx, known, seen) : known;
  if (rollout === undefined) return undefined;
  return decidePromotion(rollout.promotion, {
    ...seen,
    rollout,
    upstream: upstreamOf(applied.leaders, leader.name).flatMap((name) => standings.get(name) ?? []),
    isCurrent: isDesired && leader.isCompared,
    differingSetting: state?.comparison.differingSetting ?? null,
    soak: state?.soak ?? { changeFromMs: null, releases: [] },
    backlog: state?.backlog ?? null,
  });
}

async function carryOut({ pool, client, now }: PromotionDeps, { rollout, next }: Decision): Promise<void> {
  const isChanged = next !== undefined && differs(rollout, next);
  if (isChanged)
    await transaction(pool, (tx) =>
      changeRollout(tx, rollout, now(), async (row) => {
        // An override or a newer check came first. That changed the fingerprint, so this is decided again.
        const isOutdated =
          row.ending !== null || row.finishedAt !== null || !isDeepStrictEqual(row.promotion, rollout.promotion);
        return !isOutdated && record(tx, row, next, now());
      }),
    );
  if (!isChanged && !rollout.isDue) return;
  await tellChanged(client, rollout, "promotion");
  await markTold(pool, rollout);
}

function differs({ promotion, holds }: Pick<RolloutRow, "promotion" | "holds">, next: Promotion | null): boolean {
  const hold = next === null ? undefined : holdOf(next, "", holds.promotion);
  return !isDeepStrictEqual(promotion, next) || !isDeepStrictEqual(holds.promotion, hold);
}

/**
 * Users are notified of these statuses, which rarely clear without an operator. Offline or unhealthy hosts are usually
 * transient.
 */
const NOTIFIED: ReadonlySet<PromotionStatus> = new Set(["leader_stopped", "version_differs", "setting_differs"]);

async function record(tx: Db, row: RolloutRow, next: Promotion | null, now: Date): Promise<void> {
  await setPromotion(tx, row, next, { now, isDue: true });
  const kept = next === null ? holdWithoutLeader(row.promotion, now.toISOString()) : undefined;
  if (kept !== undefined) return notePaused(tx, row, kept.reason, now);
  if (next?.overdueSinceMs !== undefined) await noteOverdue(tx, row, next.reason, next.overdueSinceMs, now);
  if (next?.status === row.promotion?.status && next !== null) return;
  if (next !== null && NOTIFIED.has(next.status))
    await notePaused(tx, row, `waiting for promotion: ${next.reason}`, now);
  if (next !== null && next.status !== "promoted") return;
  const detail = { reason: next?.reason ?? "the fleet no longer follows another one" };
  const entry = { principal: "system", action: "rollout.promoted", object: `rollout/${row.fleet}/${row.n}`, detail };
  await appendAudit(tx, { ...entry, outcome: "accepted" }, now);
}
