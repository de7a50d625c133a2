/**
 * The steps of `decideReturn`: which values of a host a rollback undoes, and what it returns to. Also groups hosts by
 * outcome.
 */
import { plural } from "../plural.ts";
import type { WantedState } from "./plan/plan-target.ts";
import {
  describeObstacle,
  losesRollbackTarget,
  rollbackTargetFor,
  type Downgrades,
  type Obstacle,
} from "./rollback-target.ts";

export type RollbackHost = Downgrades & {
  uid: string;
  hostName: string;
  isConnected: boolean;
  /** `runs`: what the host reports. `incoming`: what another rollout or catch-up is installing on it now. */
  runs: WantedState;
  incoming: WantedState | null;
  /** The host's last known good state before the rollout. A null part is unknown. */
  before: WantedState;
  /** Whether this value of a part comes from the rollout, an unfinished one before it, or a later one. */
  isUndone: (part: keyof WantedState, value: string) => boolean;
  hasArchive: (version: string) => boolean;
};
export type HostReturn = Pick<RollbackHost, "uid" | "hostName" | "isConnected" | "runs"> & {
  /** `leaves`: the values that the rollback removes. `to`: the values that it restores. A null part is not changed. */
  leaves: WantedState;
  to: WantedState;
  /** Why the host cannot be fully rolled back. Catch-up still rolls back the other part. */
  obstacle: Obstacle | null;
  isUncertain: boolean;
};

/** `isOwn`: the target belongs to the rollout that is rolled back, and not to a later one. */
type PastTarget = {
  isOwn: boolean;
  isNewcomer: boolean;
  wasChanged: boolean;
  wasOffered: boolean;
  hasReturned: boolean;
  stepBackTo?: WantedState;
} & Record<"from" | "to" | "back", WantedState>;
export type HostPast = Pick<RollbackHost, "runs" | "incoming" | "hasArchive" | keyof Downgrades> & {
  /** The host is in the rollout's fleet, even if that fleet has been renamed. */
  isMember: boolean;
  /** The host's targets in the rollout and the later ones, oldest first. */
  targets: readonly PastTarget[];
  /** The versions and configuration hashes that catch-up has sent the host since the rollout was planned. */
  caughtUp: readonly string[];
  hasSpread: boolean;
  /** For a host that joined after the rollout was planned: the versions of the undone rollouts. Otherwise empty. */
  joinedWith: readonly string[];
  /** The fleet's good state from before the rollout, rendered for this host and the version that it returns to. */
  baseline: (returnsTo?: string | null) => WantedState | null;
  /** Whether the host's configuration has all settings that the rollout changed. */
  keepsChange: () => boolean;
};

export function undoneOn(host: HostPast): Pick<RollbackHost, "before" | "isUndone"> {
  const { targets, runs, incoming, isMember, caughtUp } = host;
  // In a later rollout, only a host from another fleet started from a state without this change.
  const first = targets[0]?.isOwn === true || targets[0]?.isNewcomer === true ? targets[0] : undefined;
  const beforeIn = (part: keyof WantedState, returnsTo?: string | null): string | null => {
    const own = first?.back[part] ?? first?.from[part] ?? null;
    const value = runs[part] ?? "";
    if (own !== null && (first?.isNewcomer === true || !caughtUp.includes(value))) return own;
    return (
      host.baseline(returnsTo)?.[part] ?? own ?? (part === "version" && caughtUp.includes(value) ? host.stepDown : null)
    );
  };
  // A first configuration cannot be rolled back, but later configurations can be rolled back to it.
  const initial = isMember && first?.to.config !== (incoming?.config ?? runs.config) ? first?.to.config : null;
  const version = beforeIn("version");
  const returnsTo = version && rollbackTargetFor(version, runs.version ?? "", host).version;
  const config = beforeIn("config", returnsTo) ?? initial ?? null;
  const before = stepBackBefore({ version, config }, first?.stepBackTo, host);
  const isBrought = (part: keyof WantedState, value: string): boolean =>
    caughtUp.includes(value) ||
    (isMember && host.joinedWith.includes(value)) ||
    targets.some(({ from, to, back, wasChanged, wasOffered, hasReturned }) => {
      // A member may also have got the change while it was in another fleet.
      if (to[part] === value)
        return wasOffered || wasChanged || (isMember && from[part] !== null && value !== host.baseline()?.[part]);
      // The rollback of a later rollout has given it this rollout's configuration.
      if (hasReturned && first === undefined && part === "config") return host.hasSpread && value === back.config;
      if (!wasChanged || hasReturned || (to[part] ?? back[part]) === null) return false;
      return isMember ? value !== host.baseline()?.[part] : value === from[part];
    });
  if (isMember) return { before, isUndone: isBrought };
  // A host in another fleet rolls back both parts, because a mix of both fleets' states has never run.
  // A former target is rolled back no matter which fleet gave it the change.
  const open = targets.filter(({ hasReturned }) => !hasReturned);
  const isChange = (part: keyof WantedState, value: string): boolean =>
    value !== before[part] && (isBrought(part, value) || open.some(({ to }) => to[part] === value));
  const hasPart = (part: keyof WantedState): boolean =>
    [runs[part], incoming?.[part]].some((value) => value != null && isChange(part, value));
  const isConcerned = caughtUp.length + open.length > 0;
  const hasChange =
    hasPart("version") || (before.config !== null && (hasPart("config") || (isConcerned && host.keepsChange())));
  return { before, isUndone: () => hasChange };
}

/** A host that still runs a stopped version only steps back, and catch-up updates it from there. */
function stepBackBefore(good: WantedState, own: WantedState | undefined, host: HostPast): WantedState {
  if (own?.version == null || good.version === null || host.incoming?.version != null) return good;
  const isNeeded = losesRollbackTarget(own.version, host.runs.version ?? "", good.version, host);
  return isNeeded && host.hasArchive(own.version) ? { ...own, config: own.config ?? good.config } : good;
}

/** Returns undefined if the host does not have the change. */
export function planReturn(host: RollbackHost): HostReturn | undefined {
  const { uid, hostName, isConnected, runs, incoming, before, isUndone } = host;
  const leavesIn = (part: keyof WantedState): string | null =>
    [incoming?.[part], runs[part]].find((value) => value != null && value !== before[part] && isUndone(part, value)) ??
    null;
  const leaves = { version: leavesIn("version"), config: leavesIn("config") };
  if (leaves.version === null && leaves.config === null) return undefined;
  const way =
    leaves.version === null || before.version === null
      ? null
      : rollbackTargetFor(before.version, runs.version ?? "", host);
  const to = { version: way?.version ?? null, config: leaves.config === null ? null : before.config };
  const isUnknown = (leaves.version !== null && way === null) || (leaves.config !== null && to.config === null);
  const obstacle = way?.obstacle ?? (isUnknown ? "no_earlier_state" : null);
  return { uid, hostName, isConnected, runs, leaves, to, obstacle, isUncertain: way?.isUncertain ?? false };
}

export type ReturnGroup = {
  count: number;
  offline: number;
  hostNames: string[];
  fromVersion: string | null;
  toVersion: string | null;
  restoresConfig: boolean;
  obstacle: Obstacle | null;
  isUncertain: boolean;
  message: string;
};
const NAMED_HOSTS = 10;

/** Groups hosts by outcome. Groups that cannot be rolled back come first. */
export function groupReturns(returns: readonly HostReturn[]): ReturnGroup[] {
  const keyOf = ({ runs, to, obstacle, isUncertain }: HostReturn): string =>
    JSON.stringify([runs.version, to.version, to.config !== null, obstacle, isUncertain]);
  return [...Map.groupBy(returns, keyOf).values()]
    .flatMap(([first, ...others]) => (first === undefined ? [] : toGroup(first, [first, ...others])))
    .toSorted((a, b) => Number(b.obstacle !== null) - Number(a.obstacle !== null) || b.count - a.count);
}

function toGroup({ runs, to, obstacle, isUncertain }: HostReturn, hosts: readonly HostReturn[]): ReturnGroup {
  const toVersion = (obstacle === null || obstacle === "no_earlier_state" ? to.version : null) ?? runs.version;
  const offline = hosts.filter(({ isConnected }) => !isConnected).length;
  const version =
    toVersion === runs.version
      ? `keep ${toVersion ?? "the present version"}`
      : `return from ${runs.version ?? "an unknown version"} to ${toVersion ?? ""}`;
  const sentences = [
    `${plural(hosts.length, "host")} will ${version}, with the ${to.config === null ? "present" : "previous"} configuration.`,
    ...(obstacle === null ? [] : [`The rollback is incomplete there: ${describeObstacle(obstacle, to.version)}.`]),
    ...(obstacle === null && isUncertain
      ? [`This may fail: ${describeObstacle("downgrade_refused", to.version)}.`]
      : []),
    ...(offline === 0
      ? []
      : [`${plural(offline, "offline host follows", "offline hosts follow")} after reconnecting.`]),
  ];
  return {
    count: hosts.length,
    offline,
    hostNames: hosts
      .map(({ hostName }) => hostName)
      .toSorted()
      .slice(0, NAMED_HOSTS),
    fromVersion: runs.version,
    toVersion,
    restoresConfig: to.config !== null,
    obstacle,
    isUncertain: obstacle === null && isUncertain,
    message: sentences.join(" "),
  };
}
