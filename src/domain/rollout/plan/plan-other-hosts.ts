/** Plans the hosts outside a new rollout: those that join the running one, catch up, or are skipped. */
import { intentFor } from "../admission/admit.ts";
import { allows, freezeBlockers } from "../blockers.ts";
import { frozenText } from "../freeze.ts";
import {
  goalOfHost,
  owedBy,
  runsConfig,
  runsUnfinished,
  whyNotReturned,
  withRollbackTarget,
  type FleetGoal,
  type HostGoal,
} from "./host-goal.ts";
import type { PlanInput } from "./plan-input.ts";
import {
  inOrder,
  isDowngradeAllowed,
  leave,
  leaveAsDowngrade,
  targetOf,
  whyNotAgain,
  type LeftOut,
  type PlanHost,
  type PlanTarget,
  type WantedState,
} from "./plan-target.ts";

export type OtherHosts = {
  joiners: PlanTarget[];
  catchUp: PlanTarget[];
  followers: number;
  /** Hosts whose pending catch-up leads to a state that is no longer their goal. */
  obsolete: string[];
  leftOut: LeftOut[];
};
type Context = {
  fleet: FleetGoal;
  allowDowngrade: boolean;
  /** Targets of the rollout that this plan creates. Undefined if it creates no rollout. */
  planned: ReadonlySet<string> | undefined;
  /** An operator aborted the catch-up during this change. */
  isAborted: boolean;
};

export function planOtherHosts(input: PlanInput, context: Context): OtherHosts {
  const found: OtherHosts = { joiners: [], catchUp: [], followers: 0, obsolete: [], leftOut: [] };
  for (const host of input.hosts) {
    const goal = goalOfHost(context.fleet, host);
    if (isObsolete(context, host, goal)) found.obsolete.push(host.uid);
    if (goal !== null || context.fleet.stage !== "queued") placeHost(context, host, goal, found);
  }
  const catchUp = inOrder(found.catchUp, input.order);
  const isTried =
    catchUp.every(({ intent }) => intent !== "first_config") || hasRunFirstConfig(input.hosts, context.fleet);
  const followers = isTried ? new Set<string>() : followersOf(input.hosts, catchUp, new Set(found.obsolete));
  return {
    joiners: inOrder(found.joiners, input.order),
    catchUp: catchUp
      .filter(({ host }) => !followers.has(host))
      .map((target) => (isTried || target.intent !== "first_config" ? target : { ...target, intent: "first_trial" })),
    followers: followers.size,
    obsolete: found.obsolete.toSorted(),
    leftOut: [
      ...found.leftOut,
      ...input.hosts
        .filter(({ uid }) => followers.has(uid))
        .map((host) => leave(host, "awaiting_first_host", "another host is trying this configuration first")),
    ],
  };
}

function hasRunFirstConfig(hosts: readonly PlanHost[], fleet: FleetGoal): boolean {
  const firstOf = (host: PlanHost): string | null =>
    goalOfHost(fleet, { ...host, is: { ...host.is, hasConfig: false } })?.state.config ?? null;
  const isKnownGood = (host: PlanHost): boolean =>
    !host.is.hasConfig && fleet.hasBaselineRun() && fleet.baseline(host.uid)?.config === firstOf(host);
  return hosts.some((host) => runsConfig(host, firstOf(host)) || isKnownGood(host));
}

/**
 * If no host has run a first configuration yet, the connected host whose name sorts first tries it, if possible one
 * without traffic. Returns the hosts that wait for that trial.
 */
function followersOf(
  hosts: readonly PlanHost[],
  catchUp: readonly PlanTarget[],
  obsolete: ReadonlySet<string>,
): Set<string> {
  const waiting = catchUp
    .filter(({ intent }) => intent === "first_config")
    .toSorted((a, b) => Number(a.hostName > b.hostName) - Number(a.hostName < b.hostName))
    .map(({ host }) => host);
  const connected = new Set(hosts.filter(({ isConnected = true }) => isConnected).map(({ uid }) => uid));
  const leaders = hosts.filter(
    ({ uid, openIn, waiting: pending = null }) =>
      openIn === "catch_up" && !obsolete.has(uid) && (pending === null || connected.has(uid)),
  );
  const adopted = new Set(hosts.flatMap(({ uid, isAdopted }) => (isAdopted === true ? uid : [])));
  const [able, isWaiting] = [waiting.filter((uid) => connected.has(uid)), (it: PlanHost) => it.waiting != null];
  // An adopted host may wait for a confirmation, and a host without traffic need not wait with it.
  const fresh = leaders.every((it) => adopted.has(it.uid) && isWaiting(it))
    ? able.find((uid) => !adopted.has(uid))
    : undefined;
  const leader = fresh ?? (leaders.length === 0 ? able[0] : undefined);
  return new Set(waiting.filter((uid) => uid !== leader));
}

function isObsolete({ fleet, allowDowngrade, planned }: Context, host: PlanHost, goal: HostGoal | null): boolean {
  const { waiting = null } = host;
  if (waiting === null) return false;
  if (goal === null) return fleet.stage !== "queued" || host.isNewcomer === true;
  // Catch-up must not deliver the change ahead of the new rollout's waves.
  if (goal.by === "rollout" && planned !== undefined) return true;
  const fits = (to: string | null, now: string | null): boolean => to === null || to === now;
  if (!fits(waiting.toVersion, goal.state.version) || !fits(waiting.toConfig, goal.state.config)) return true;
  return goal.by !== "rollback" && !isDowngradeAllowed(allowDowngrade, host, waiting);
}

function placeHost(context: Context, host: PlanHost, goal: HostGoal | null, found: OtherHosts): void {
  const { supersededBy = null } = host;
  const differs = targetOf(host, host.want) !== undefined;
  if (supersededBy !== null) {
    if (differs) found.leftOut.push(leave(host, "superseded", `the host registered again as agent ${supersededBy}`));
    return;
  }
  if (goal?.by === "rollback") return placeReturn(context, host, goal.state, found);
  const owed = goal === null ? owedBy(context.fleet, host) : null;
  if (owed !== null) {
    if (!owed.isOpen) found.leftOut.push(leave(host, "no_way_back", whyNotReturned(owed, host)?.because ?? ""));
    return;
  }
  if (host.hasFailed && (goal?.by !== "first_config" || goal.state.config === host.want.config)) {
    if (host.openIn === "none" && differs && context.planned?.has(host.uid) !== true)
      found.leftOut.push(leave(host, "tried_before", "the host's last attempt to reach this state failed"));
    return;
  }
  const isInRollout = host.isTarget || host.openIn === "rollout" || context.planned?.has(host.uid) === true;
  if (host.openIn === "catch_up" || (isInRollout && goal?.by !== "first_config")) return;
  const target = goal === null ? undefined : targetFor(context, host, goal);
  if (target === undefined) {
    if (differs) found.leftOut.push(leave(host, "held", "the fleet's change is blocked"));
    return;
  }
  const why = whyNotAgain(context.isAborted ? host : { ...host, aborted: null }, target);
  const frozen = { freezes: host.freezes ?? [], endsMs: null };
  const intent = intentFor(target.intent ?? "catch_up", { isAdopted: host.isAdopted === true });
  if (why !== undefined) found.leftOut.push(leave(host, why.code, why.message));
  else if (!allows(freezeBlockers(frozen), intent)) found.leftOut.push(leave(host, "frozen", frozenText(frozen)));
  else if (!isDowngradeAllowed(context.allowDowngrade, host, target))
    found.leftOut.push(leaveAsDowngrade(host, target));
  else if (host.hasLeft === true) return;
  else if (goal?.by === "rollout") found.joiners.push(joinerOf(context.fleet, host, target));
  else found.catchUp.push(target);
}

/**
 * If the change that a host brought from another fleet is the last known good state here, a rollback must not undo it.
 */
const joinerOf = (fleet: FleetGoal, host: PlanHost, target: PlanTarget): PlanTarget =>
  withRollbackTarget(fleet, runsUnfinished(fleet, host) ? host : { ...host, origin: null }, target);

function placeReturn(
  { isAborted, planned, fleet }: Context,
  host: PlanHost,
  state: WantedState,
  found: OtherHosts,
): void {
  const target = targetOf(host, state);
  // If the revert cannot change the host's version, catch-up must still restore the configuration.
  const keepsVersion = state.version === null && (host.want.version ?? host.is.version) !== host.is.version;
  const isInRevert =
    fleet.stage === "good" && !keepsVersion && (planned?.has(host.uid) === true || host.openIn === "rollout");
  if (target === undefined || host.openIn === "catch_up" || isInRevert) return;
  const why = whyNotAgain(
    { ...host, isIncompatible: false, failed: null, ...(!isAborted && { aborted: null }) },
    target,
  );
  if (why === undefined) found.catchUp.push({ ...target, intent: "rollback" });
  else found.leftOut.push(leave(host, why.code, why.message));
}

/** If the version is not allowed, the host still gets its first configuration, or its configuration rollback. */
function targetFor(
  { fleet, allowDowngrade }: Context,
  host: PlanHost,
  { state, by }: HostGoal,
): PlanTarget | undefined {
  const isAllowed =
    (by !== "first_config" || (host.freezes ?? []).length === 0) &&
    isDowngradeAllowed(allowDowngrade, host, { toVersion: state.version });
  const target = targetOf(host, isAllowed ? state : { ...state, version: null });
  if (by !== "first_config") return (fleet.stage === "rolled_back" ? target : undefined) ?? targetOf(host, state);
  return target && { ...target, intent: "first_config" };
}
