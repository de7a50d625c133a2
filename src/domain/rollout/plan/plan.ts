/**
 * The planner: from the desired state, the reported state and earlier plans to the next action, or the reason for none.
 * A change is a difference in some agent's desired state that a commit or a version choice caused. Each change is
 * planned once: syncs, sweeps, new hosts and restarts never plan it again, however its rollout ends. Catch-up handles
 * all other differences.
 */
import { isHeld } from "../holds.ts";
import { runsConfig, type FleetGoal, type KnownGood, type Stage } from "./host-goal.ts";
import { HELD_STATES } from "../phases.ts";
import { desiredOf, leftOutOf, planChange, type Change } from "./plan-change.ts";
import { planOtherHosts } from "./plan-other-hosts.ts";
import { targetOf, withoutDeparted, type LeftOut, type PlanHost, type PlanTarget } from "./plan-target.ts";
import { markStop, type Compared, type Stop } from "./stops.ts";
import { canProveNow, lacksWitness, wantsUnproven } from "./unproven.ts";
import type { PlanInput } from "./plan-input.ts";

export type { LeftOut, PlanHost, PlanTarget, WantedState } from "./plan-target.ts";
export type FleetPlan = {
  changeKey: string;
  /** The change counts as planned from now on, though no rollout was needed for it. */
  settles: boolean;
  action:
    | ({ do: "create" } & Omit<Change, "config">)
    | { do: "supersede"; n: number; isRevert: boolean }
    | { do: "nothing"; because: string };
  stage: Stage;
  /** The parts of the desired state that become the last known good state. Null if that state does not change. */
  good: { hasVersion: boolean; hasRun: boolean } | null;
  /** This plan is the first to see a host run the last known good configuration. */
  hasBaselineRun: boolean;
  /**
   * The desired state needs no rollout now, but it differs from the last known good state and no host has tested it.
   */
  isUnproven: boolean;
  /** Why the change is blocked before any rollout: a dropped version choice would downgrade hosts. */
  hold: string | null;
  /** Targets that join the last wave of the active rollout. */
  joiners: PlanTarget[];
  catchUp: PlanTarget[];
  /** The number of hosts that wait for another host to try the first configuration before they catch up. */
  followers: number;
  /** Hosts whose pending catch-up targets an outdated state. */
  obsolete: string[];
  /** Hosts that run the fleet's good state again, after unfinished changes. */
  settled: string[];
  /** Hosts that reached their rollback target after the rollback had ended. */
  returned: { host: string; fleet: string; n: number }[];
  /** Hosts that differ from the desired state and are not updated automatically, with the reason. */
  leftOut: LeftOut[];
};

export function planFleet(read: PlanInput): FleetPlan {
  const input = withStoppedAsNewcomers(read);
  const baseline = baselineOf(input);
  const stops = unliftedStops(input, baseline);
  const changeKey = nameChange(input, stops);
  const isNew = changeKey !== input.state.plannedKey;
  const change = isNew ? planChange(input, baseline, stops) : undefined;
  const isFree = input.active === null && (input.awaits ?? null) === null;
  const hold = change !== undefined && isFree ? whyDropBlocks(input, changeKey, change.leftOut) : null;
  const action: FleetPlan["action"] =
    hold === null ? decideAction(input, changeKey, change) : { do: "nothing", because: hold };
  const settles = isNew && action.do === "nothing" && isFree && hold === null;
  const reached =
    hold !== null ? "choice_dropped" : isNew ? stageOfNew(action, settles) : stageOfPlanned(input, changeKey);
  const keepsGood = reached === "good" && isFree && action.do !== "create" && lacksWitness(input);
  const mayDiffer = isNew || hasNewDefinition(input) || input.hasNewInventory === true;
  const isUnproven = keepsGood && (input.hasUnprovenChange === true || mayDiffer);
  const isWaiting = isUnproven && input.hosts.some((host) => wantsUnproven(input, host));
  const stage = isWaiting ? "queued" : reached;
  const config = isWaiting ? "changed" : configOf(input, stage, change);
  const planned = action.do === "create" ? new Set(action.targets.map(({ host }) => host)) : undefined;
  const rest = planOtherHosts(input, {
    fleet: { ...baseline, stage, config },
    allowDowngrade: input.allowDowngrade,
    planned,
    isAborted: (input.state.catchUpAbortedKey ?? null) === changeKey,
  });
  const left = change?.leftOut ?? leftOutOf(input);
  const named = new Set(left.map(({ host }) => host));
  return {
    ...rest,
    ...historyOf(input.hosts, stage === "good" && isFree && planned === undefined),
    changeKey,
    settles,
    stage,
    good: keepsGood ? null : goodOf(input, stage, action, config),
    hasBaselineRun:
      input.hasProvenRun === false &&
      input.hosts.some((host) => runsConfig(host, baseline.baseline(host.uid)?.config ?? null)),
    isUnproven,
    action: action.do === "create" ? { ...action, leftOut: withoutPlace(input, left, planned) } : action,
    hold,
    // A rollout that is created now takes its joiners in the next plan.
    joiners: planned === undefined ? rest.joiners : [],
    leftOut: [...left, ...rest.leftOut.filter(({ host }) => !named.has(host))],
  };
}

const hasNewDefinition = ({ isRedefined, choice = null, state }: PlanInput): boolean =>
  isRedefined === true || (state.seenChoice ?? null) !== choice;

function historyOf(hosts: readonly PlanHost[], isGood: boolean): Pick<FleetPlan, "settled" | "returned"> {
  const idle = hosts.filter(({ origin = null, openIn }) => origin !== null && openIn !== "catch_up");
  return {
    settled: idle.flatMap((host) =>
      isGood && host.openIn === "none" && targetOf(host, host.want) === undefined ? host.uid : [],
    ),
    returned: idle.flatMap((host) => {
      const owed = host.origin?.owed ?? null;
      const isBack = owed !== null && !owed.isOpen && !owed.isPartial && targetOf(host, owed) === undefined;
      return isBack ? { host: host.uid, fleet: owed.fleet, n: owed.n } : [];
    }),
  };
}

/**
 * Treats a host as a newcomer if it brought a stop from another fleet that covers this fleet's last known good state.
 */
function withStoppedAsNewcomers(input: PlanInput): PlanInput {
  const { stops = [], hosts, proven } = input;
  const ofHosts = stops.filter((stop) => stop.hosts !== undefined);
  if (ofHosts.length === 0 || proven === null || hosts[0] === undefined) return input;
  const good: Compared = {
    ...desiredOf(input, baselineOf(input)),
    version: proven(hosts[0].uid)?.version ?? null,
    configOf: ({ uid }) => proven(uid)?.config ?? null,
  };
  const stopped = new Set(
    ofHosts.flatMap((stop) => markStop(stop, good)).flatMap((stop) => (stop.isCarried === true ? stop.hosts : [])),
  );
  return { ...input, hosts: hosts.map((host) => (stopped.has(host.uid) ? { ...host, isNewcomer: true } : host)) };
}

/** Marks the stops that the desired state carries. A user who chooses the blocked version again has lifted its stop. */
function unliftedStops(input: PlanInput, baseline: KnownGood): Stop[] {
  const desired = desiredOf(input, baseline);
  const stops = (input.stops ?? []).flatMap((stop) => markStop(stop, desired));
  return isChosenAgain(input) ? stops.filter((stop) => stop.isCarried !== true || stop.configs.length > 0) : stops;
}

function baselineOf({ proven, hasProvenRun = true, hosts }: PlanInput): KnownGood {
  const newcomers = new Set(
    hosts.flatMap(({ uid, is, isNewcomer }) => (isNewcomer === true && is.hasConfig ? uid : [])),
  );
  const baseline: KnownGood["baseline"] = (uid, returnsTo) =>
    proven === null || newcomers.has(uid) ? null : proven(uid, returnsTo);
  let hasRun: boolean | undefined;
  const isRun = (host: PlanHost): boolean =>
    host.is.hasConfig && !host.hasFailed && host.is.config === baseline(host.uid)?.config;
  return { baseline, hasBaselineRun: () => (hasRun ??= proven !== null && (hasProvenRun || hosts.some(isRun))) };
}

function stageOfNew(action: FleetPlan["action"], settles: boolean): Stage {
  if (action.do === "create") return action.isRevert ? "good" : "rolling_out";
  return settles ? "good" : "queued";
}

function stageOfPlanned({ active, newest }: PlanInput, changeKey: string): Stage {
  if (active?.ending === "rollback") return "rolled_back";
  if (active !== null && active.ending !== null) return active.ending === "abort" ? "stopped" : "queued";
  if (active !== null) return active.isRevert === true ? "good" : "rolling_out";
  if (!isBlockedChange(newest, changeKey)) return "good";
  return newest?.state === "rolled_back" ? "rolled_back" : "stopped";
}

function configOf({ newest }: PlanInput, stage: Stage, change: Change | undefined): FleetGoal["config"] {
  if (change === undefined) return newest?.config ?? (stage === "rolling_out" ? "changed" : "stopped");
  if (stage === "choice_dropped" || (change.config === "changed" && change.holds.operator !== undefined))
    return "stopped";
  return stage === "queued" && change.config === "unchanged" ? "changed" : change.config;
}

/** A fleet's first rollout may change only the version: the configuration that catch-up brings beside it is the baseline. */
function goodOf(
  { hosts, proven, active, newest, version }: PlanInput,
  stage: Stage,
  action: FleetPlan["action"],
  config: FleetGoal["config"],
): FleetPlan["good"] {
  const isGood = stage === "good" && active === null && action.do !== "create";
  // A follower's hosts get their first configuration only once its first rollout is promoted.
  const isPromoted = (): boolean =>
    stage === "rolling_out" &&
    config !== "stopped" &&
    newest?.replacesConfig === false &&
    hosts.some((host) => runsConfig(host, host.want.config));
  if (!isGood && !(proven === null && (action.do === "create" ? config === "unchanged" : isPromoted()))) return null;
  return {
    hasVersion: isGood && hosts.some(({ is, want }) => (want.version ?? version ?? is.version) === is.version),
    hasRun: hosts.some((host) => runsConfig(host, host.want.config)),
  };
}

/** A change is blocked when its rollout ended without success and has not been retried or replaced. */
export const isBlockedChange = (newest: PlanInput["newest"], changeKey: string | null): boolean =>
  newest !== null && newest.wantedKey === changeKey && (HELD_STATES as readonly string[]).includes(newest.state);

function isChosenAgain({ choice = null, newest, state }: PlanInput): boolean {
  const isBlocked = isBlockedChange(newest, state.changeKey) || (state.held ?? null)?.wantedKey === state.changeKey;
  return choice !== null && choice !== (state.seenChoice ?? null) && isBlocked;
}

/** The skipped hosts that the rollout lists as cancelled. A host that gets part of the change is a target instead. */
const withoutPlace = ({ hosts }: PlanInput, leftOut: readonly LeftOut[], planned?: ReadonlySet<string>): LeftOut[] =>
  withoutDeparted(leftOut, hosts).filter(({ host }) => planned?.has(host) !== true);

/**
 * Returns the last plan's change, or a new one if this commit or choice alters a known agent's desired state. A choice
 * made while the change is blocked also counts as a new change.
 */
function nameChange(input: PlanInput, stops: readonly Stop[]): string {
  const { fleet, commit, choice = null, newest, active, hosts, state, keyOf } = input;
  const seenChoice = state.seenChoice ?? null;
  const isSame = state.seenCommit === null || (state.seenCommit === commit && seenChoice === choice);
  const isBehind = (host: PlanHost): boolean => host.is.hasConfig && targetOf(host, host.want) !== undefined;
  const differs = (host: PlanHost): boolean =>
    (host.before !== null && (host.before.version !== host.want.version || host.before.config !== host.want.config)) ||
    (host.isAdmitted === true && isBehind(host));
  // No known host differs, but new hosts would get a stopped change.
  const isBlocked = active !== null || isBlockedChange(newest, state.changeKey);
  const revivesStop = !isBlocked && stops.some(({ isCarried }) => isCarried === true);
  // The hosts that an unfinished rollout was moving in have all left again.
  const isMoveUndone =
    isBlocked && newest?.hasNewcomers === true && !hosts.some((host) => host.isNewcomer === true || isBehind(host));
  // A stop from outside needs a rollout that a user can resume.
  const meetsStop =
    state.changeKey === state.plannedKey &&
    stops.some(({ isCarried, isReceived }) => isCarried === true && isReceived === true);
  // The change's rollout was cancelled while the fleet was missing from Git.
  const isOrphaned = newest?.state === "superseded" && newest.wantedKey === state.changeKey;
  // The first host to join would get the change without its promotion, or as part of an older rollout.
  const isUnseen =
    !isSame &&
    (input.follows != null || isBlocked) &&
    hosts.every(({ before }) => before === null) &&
    hasNewDefinition(input);
  // A retry would have no canary, so the hosts that replaced the targets get a rollout of their own.
  const isDeserted = newest?.isDeserted === true && newest.wantedKey === state.changeKey && hosts.some(isBehind);
  const isProvable = !isBlocked && state.changeKey === state.plannedKey && canProveNow(input);
  // In these cases the commit and the hosts equal those of the last change, so the key must differ in another way.
  const isRepeated = isOrphaned || isDeserted || meetsStop || isProvable || input.isRenamed === true;
  const isRenewed = isRepeated || isChosenAgain(input) || isUnseen;
  if (state.changeKey !== null && !isRenewed && (isSame || !(revivesStop || isMoveUndone || hosts.some(differs))))
    return state.changeKey;
  const wanted = hosts
    .map(({ uid, want }) => `${uid} ${want.version ?? "-"} ${want.config ?? "-"}`)
    .toSorted()
    .join("\n");
  const chosen = choice !== null ? `choice ${choice}\n` : seenChoice === null ? "" : `after choice ${seenChoice}\n`;
  const after = isRepeated ? `after ${state.changeKey ?? ""}\n` : "";
  return keyOf(`${fleet}\n${commit}\n${chosen}${after}${wanted}`);
}

/**
 * If a dropped version choice would need a downgrade that the fleet does not allow, the change is blocked. The next
 * change, by a commit or a choice, is planned like any other.
 */
function whyDropBlocks({ dropped = null, hosts, state }: PlanInput, changeKey: string, left: LeftOut[]): string | null {
  const forbidden = left.filter(({ code }) => code === "downgrade_not_allowed").length;
  if (dropped === null || forbidden === 0) return null;
  const { held = null } = state;
  if (held !== null && held.n === null && held.wantedKey !== changeKey) return null;
  return `${dropped}; ${forbidden} of ${hosts.length} hosts would be downgraded, which the fleet does not allow`;
}

function decideAction(
  { active, newest, awaits = null }: PlanInput,
  changeKey: string,
  change: Change | undefined,
): FleetPlan["action"] {
  if (change === undefined)
    return {
      do: "nothing",
      because: newest?.wantedKey === changeKey ? `already planned (${newest.state})` : "nothing to change",
    };
  const { targets, leftOut, hasLostTargets, isRevert, holds, stops } = change;
  if (active !== null) {
    if (active.ending !== null || (active.onNewChange === "queue" && !isRevert))
      return { do: "nothing", because: `rollout ${active.n} must end first` };
    return { do: "supersede", n: active.n, isRevert };
  }
  if (awaits !== null) return { do: "nothing", because: `rollout ${awaits} must end first` };
  // A stopped or unpromoted change needs a rollout even without targets: its end is what releases the change.
  if (targets.length === 0 && !isHeld(holds)) return { do: "nothing", because: "no agent would change" };
  return { do: "create", targets, leftOut, hasLostTargets, isRevert, holds, stops };
}
