/** The rollout that a new change needs: its targets, whether it is a revert, and the stops that it inherits. */
import { firstHold } from "../../promotion/promotion.ts";
import { holdsOf, type Holds } from "../holds.ts";
import {
  goalOfHost,
  ownGoodOf,
  rollbackTargetOf,
  runsUnfinished,
  withRollbackTarget,
  type FleetGoal,
  type KnownGood,
} from "./host-goal.ts";
import type { Bake, PlanInput } from "./plan-input.ts";
import {
  inOrder,
  isDowngradeAllowed,
  leave,
  leaveAsDowngrade,
  needsAllowDowngrade,
  targetOf,
  withoutDeparted,
  type LeftOut,
  type PlanHost,
  type PlanTarget,
} from "./plan-target.ts";
import { carriedOf, inheritedHolds, isChange, type Compared, type Stop } from "./stops.ts";
import { lacksWitness, wantsUnproven } from "./unproven.ts";

export type Change = {
  targets: PlanTarget[];
  leftOut: LeftOut[];
  /** Some hosts would be targets if they had not left. */
  hasLostTargets: boolean;
  /** The change returns to the last known good state from a change that did not succeed. */
  isRevert: boolean;
  /** The holds that the rollout starts with. */
  holds: Holds;
  stops: Stop[];
  config: FleetGoal["config"];
};

/** The desired state, for comparing it with stops and bakes. */
export const desiredOf = (
  { hosts, version = null, settingsOf = () => new Map() }: PlanInput,
  baseline: KnownGood,
): Compared => ({
  hosts,
  version,
  configOf: ({ want }) => want.config,
  goodOf: (host) => rollbackTargetOf(baseline, host),
  read: settingsOf,
});

export function planChange(input: PlanInput, baseline: KnownGood, stops: Stop[]): Change {
  const hosts = input.hosts.filter(({ supersededBy = null }) => supersededBy === null);
  const isCarried = stops.some((stop) => stop.isCarried === true);
  const isUnfinished =
    (input.newest !== null && input.newest.state !== "succeeded") ||
    hosts.some((host) => host.isNewcomer === true && wasChanged(host));
  const { follows = null } = input;
  // Where no host has a configuration every change looks like a revert, and a revert would skip the promotion.
  const isKnown = follows === null || hosts.some(({ is }) => is.hasConfig);
  const isRevert = isUnfinished && !isCarried && isKnown && wantsRollbackTargets(input, baseline, hosts);
  const promotion = follows === null || isRevert ? null : holdsOf(firstHold(follows.fleet, follows.at));
  const targetsOf = (some: readonly PlanHost[]): PlanTarget[] =>
    some.flatMap((host) => changeTargetOf(input, baseline, host) ?? []);
  // A revert skips the gates, so it takes only the changed hosts. Catch-up handles other hosts that differ.
  const changed = targetsOf(
    hosts.filter((host) => host.is.hasConfig && (!isRevert || wasChanged(host) || runsReverted(host))),
  );
  const isStopped = promotion !== null || stops.some((stop) => stop.isCarried === true && stop.configs.length > 0);
  const changesConfig =
    changed.some(({ toConfig, backConfig }) => toConfig !== null || backConfig !== undefined) ||
    (lacksWitness(input) && hosts.some((host) => wantsUnproven(input, host, "config")));
  const config = isStopped ? "stopped" : changesConfig ? "changed" : "unchanged";
  // A new host whose first configuration is not the desired one joins the rollout later.
  const fleet: FleetGoal = { ...baseline, stage: "rolling_out", config };
  const isDue = (host: PlanHost): boolean =>
    isRevert ? wasChanged(host) : goalOfHost(fleet, host)?.state.config === host.want.config;
  const fresh = targetsOf(hosts.filter((host) => !host.is.hasConfig && isDue(host)));
  const targets = inOrder([...changed, ...fresh], input.order);
  // A revert waits for no bake.
  const earlier = isRevert ? { ...input, bakes: [] } : input;
  const all = unmarkReturned(baseline, hosts, afterEarlierRollouts(earlier, baseline, targets));
  const live = liveTargets(all, hosts);
  return {
    targets: live,
    hasLostTargets: live.length < all.length,
    leftOut: inOrder(leftOutOf(input), input.order),
    isRevert,
    holds: isRevert ? {} : { ...inheritedHolds(stops, input.pause ?? null), ...promotion },
    stops,
    config,
  };
}

/**
 * Drops hosts that have left, which rejoin if they reconnect. Keeps such a host if a rollback has something to undo on
 * it, or if no other target is left, because a change without targets would count as good.
 */
function liveTargets(targets: PlanTarget[], hosts: readonly PlanHost[]): PlanTarget[] {
  const present = new Set(withoutDeparted(targets, hosts));
  return present.size === 0 ? targets : targets.filter((target) => present.has(target) || target.wasChanged === true);
}

/** Hosts that cannot get all of the desired state, whatever the outcome of the rollout. */
export const leftOutOf = ({ hosts, allowDowngrade }: PlanInput): LeftOut[] =>
  hosts.flatMap((host) => ((host.supersededBy ?? null) === null ? (whyLeftOut(allowDowngrade, host) ?? []) : []));

function whyLeftOut(allowDowngrade: boolean, host: PlanHost): LeftOut | undefined {
  const target = targetOf(host, host.want);
  if (target !== undefined && !isDowngradeAllowed(allowDowngrade, host, target)) return leaveAsDowngrade(host, target);
  return host.renderError === null ? undefined : leave(host, "render_failed", host.renderError);
}

const wasChanged = ({ origin }: PlanHost): boolean => origin?.wasChanged === true;

/**
 * Whether the host runs the state that is being reverted. It may have got it without being a target of that rollout.
 */
const runsReverted = (host: PlanHost): boolean => host.before !== null && targetOf(host, host.before) === undefined;

/** Clears `wasChanged` for hosts that are already rolled back. They keep their early place in the order. */
function unmarkReturned(baseline: KnownGood, hosts: readonly PlanHost[], targets: PlanTarget[]): PlanTarget[] {
  const isBack = (host: PlanHost): boolean =>
    wasChanged(host) &&
    host.openIn === "none" &&
    (targetOf(host, ownGoodOf(host)) === undefined || !runsUnfinished(baseline, host));
  const returned = new Set(hosts.filter(isBack).map(({ uid }) => uid));
  return targets.map((target) => {
    if (!returned.has(target.host)) return target;
    const { wasChanged: _earlier, ...unchanged } = target;
    return unchanged;
  });
}

/**
 * Whether every host's desired state is its rollback target. A host that cannot get the desired version, such as one
 * that was installed with the change, does not prevent the revert for the others.
 */
function wantsRollbackTargets({ allowDowngrade }: PlanInput, baseline: KnownGood, hosts: readonly PlanHost[]): boolean {
  const hasChanged = hosts.some(wasChanged);
  const keepsVersion = (host: PlanHost): boolean =>
    hasChanged && !wasChanged(host) && needsAllowDowngrade(whyLeftOut(allowDowngrade, host)?.code);
  return hosts.every((host) => {
    const { version, config } = rollbackTargetOf(baseline, host);
    const { want } = host;
    const wantsVersion = (want.version ?? version) === version || keepsVersion(host);
    return wantsVersion && (config === null || (want.config ?? config) === config);
  });
}

/** Catch-up may be sending a configuration that the previous version cannot run, so a return to that version replaces it. */
function afterCatchUp(
  { openIn, waiting = null, before, want, is, stepDown }: PlanHost,
  target: PlanTarget,
): PlanTarget {
  const isSending = openIn === "catch_up" && waiting === null && before !== null && before.config !== is.config;
  const isReturn = target.toVersion !== null && target.toVersion === stepDown;
  return isSending && isReturn && is.hasConfig ? { ...target, toConfig: want.config } : target;
}

function changeTargetOf(
  { allowDowngrade, isRenamed }: PlanInput,
  baseline: KnownGood,
  host: PlanHost,
): PlanTarget | undefined {
  // A rename changes nothing for a host that is merely behind, so it stays with the catch-up and its holds.
  const good = isRenamed === true && !wasChanged(host) ? baseline.baseline(host.uid) : null;
  if ([good, host.before].every((state) => state?.version === host.want.version && state.config === host.want.config))
    return undefined;
  // Catch-up sends a host's first configuration. A rollout only changes an existing one.
  const want = host.is.hasConfig ? host.want : { ...host.want, config: null };
  const target = targetOf(host, want);
  if (needsAllowDowngrade(whyLeftOut(allowDowngrade, host)?.code)) return undefined;
  if (target !== undefined) return withRollbackTarget(baseline, host, afterCatchUp(host, target));
  // After a restore, a host may run a state that came from no known rollout.
  const isBrought = host.origin?.brought.some((part) => part === host.is.version || part === host.is.config) === true;
  if (!wasChanged(host) || !isBrought) return undefined;
  // The host has the change already. It becomes a target so that it is watched, and so that a rollback includes it.
  const back = rollbackTargetOf(baseline, host);
  const is = { version: back.version ?? "", config: back.config, hasConfig: true };
  const carried = targetOf({ ...host, is }, want);
  return carried && withRollbackTarget(baseline, host, carried);
}

/**
 * Hosts that have the most of the change already go first, so that their health and their bake are checked before any other
 * host gets it. A host that would gain a part whose bake was interrupted waits until that bake would have ended.
 */
function afterEarlierRollouts(input: PlanInput, baseline: KnownGood, targets: PlanTarget[]): PlanTarget[] {
  if (!targets.some((target) => target.wasChanged === true)) return targets;
  const { hosts, version = null } = input;
  const bakes = (input.bakes ?? []).filter(
    ({ of }) => of === null || isChange(carriedOf(of, desiredOf(input, baseline), false)),
  );
  const atVersion = new Set(hosts.filter(({ is }) => is.version === version).map(({ uid }) => uid));
  const rankOf = (target: PlanTarget): number =>
    target.wasChanged === true ? 1 + Number(atVersion.has(target.host)) + Number(target.backConfig !== undefined) : 0;
  return targets
    .toSorted((a, b) => rankOf(b) - rankOf(a))
    .map((target) => {
      const gainsVersion = target.toVersion !== null && !atVersion.has(target.host);
      const gainsConfig = (bake: Bake): boolean =>
        target.toConfig !== null && (target.backConfig === undefined || !bake.hosts.has(target.host));
      const hasInherited = (bake: Bake): boolean =>
        target.wasChanged === true &&
        (target.backVersion ?? target.backConfig) !== undefined &&
        bake.hosts.has(target.host);
      const bakeUntil = bakes
        .filter((bake) =>
          bake.of === null
            ? !hasInherited(bake)
            : (gainsVersion && bake.of.version === version) || (gainsConfig(bake) && bake.of.configs.length > 0),
        )
        .map(({ until }) => until)
        .toSorted()
        .at(-1);
      return bakeUntil === undefined ? target : { ...target, bakeUntil };
    });
}
