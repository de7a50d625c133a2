/** Plans one host: what must change to reach a state, or why the host is skipped. */
import type { FailureClass } from "../../brand.ts";
import { failure } from "../../errors.ts";
import { compareVersions, isSemver } from "../../updater/version.ts";
import type { Intent } from "../blockers.ts";
import type { Freeze } from "../freeze.ts";
import type { Downgrades } from "../rollback-target.ts";

export type WantedState = {
  version: string | null;
  /** The configuration's hash in hexadecimal. Null if the fleet has no configuration, or if it does not render. */
  config: string | null;
};
/** The details of an earlier attempt that determine whether a retry could end differently. */
export type TriedChange = {
  toVersion: string | null;
  toConfig: string | null;
  fromVersion?: string | null;
  fromConfig?: string | null;
};
/** The state that a rollback still has to restore on a host. The rollback does not change a null part. */
export type OwedReturn = WantedState & {
  fleet: string;
  n: number;
  /** The rollback is still running. */
  isOpen: boolean;
  /** How often catch-up has failed to restore this state. */
  failures: number;
  wasRefused: boolean;
  /** The earlier configuration sends to a destination that the team's list lacks. */
  needsAdmin?: boolean;
  /** Why the rollback's own attempt failed. */
  failure?: FailureClass | null;
  /** Why catch-up last failed to restore this state. */
  lateFailure?: FailureClass | null;
  /** The fleet has no newer rollout, so the rollback can be repeated. */
  isNewest?: boolean;
  /** A part has no earlier state, so the host never counts as rolled back. */
  isPartial: boolean;
};
/** What a host ran before its unfinished changes, in the parts that they change. */
export type Origin = WantedState & {
  wasChanged: boolean;
  /** The versions and configuration hashes that those changes were to give the host. */
  brought: readonly string[];
  /** Since the host's last offer, a rollout that included the host has succeeded without reaching it. */
  hasMissedGood?: boolean;
  isNewcomer?: boolean;
  owed?: OwedReturn | null;
};
export type RefusedChange = TriedChange & { error?: string };
export type PlanHost = Downgrades & {
  uid: string;
  hostName: string;
  /** The current desired state. */
  want: WantedState;
  /** Set when the configuration does not render for this agent. Only this agent is skipped. */
  renderError: string | null;
  /** The collector lacks components that the desired configuration uses. A newer version may add them. */
  isIncompatible?: boolean;
  /** The desired state at the last planned commit. Null if the agent was never planned. */
  before: WantedState | null;
  /**
   * Reported by the collector. `config` is the hash of the applied configuration from Myriarch. `hasConfig`: Myriarch
   * has sent the host a configuration.
   */
  is: { version: string; config: string | null; hasConfig: boolean };
  /** The waves whose selector matches the host. */
  matches: number[];
  unhealthy: string[];
  /** The last plan had the host in another fleet, or left it out for a downgrade that is allowed now. */
  isAdmitted?: boolean;
  /** The host's move into this fleet is unfinished, so the fleet's last known good state does not apply to it. */
  isNewcomer?: boolean;
  /** The host is ephemeral and has left, and is not forgotten yet. */
  hasLeft?: boolean;
  /** The host has no configuration from Myriarch yet, but receives data with its own. */
  isAdopted?: boolean;
  /** The freezes of fleets that the host has left. */
  freezes?: readonly Freeze[];
  /** `yes` when the server can roll the host back from the desired version, else the code of the obstacle. */
  wayBack: string;
  /** The host's last attempt to reach exactly this state failed. Only `retry` or a new change tries again. */
  hasFailed: boolean;
  /** Why the host's last attempt failed. */
  failure?: FailureClass | null;
  /** The host's last catch-up was not sent, because the host lacks a component, a reference or disk space. */
  isUnfit?: boolean;
  /** A catch-up change that was recently refused, and would be again. */
  refused?: RefusedChange | null;
  /**
   * The goal of the host's last catch-up, if that failed. While a change is blocked, this goal differs from the desired
   * state.
   */
  failed?: TriedChange | null;
  /** The catch-up change that a user aborted during the fleet's current change. */
  aborted?: TriedChange | null;
  /** The UID of the agent that replaced this one when the host registered again. */
  supersededBy?: string | null;
  /** The goal of the host's pending catch-up, if it has one. */
  waiting?: TriedChange | null;
  /** Where another attempt of this host is open. */
  openIn: "none" | "catch_up" | "rollout";
  /** The host is a target of the active rollout. */
  isTarget: boolean;
  isConnected?: boolean;
  failureDomain?: string | null;
  origin?: Origin | null;
  /** Whether the server has a signed archive of this version for the host. */
  hasArchive?: (version: string) => boolean;
};
export type PlanTarget = {
  host: string;
  hostName: string;
  fromVersion: string | null;
  toVersion: string | null;
  fromConfig: string | null;
  toConfig: string | null;
  wayBack: string;
  unhealthyBefore: string[];
  matches: number[];
  /** The host's rollback target, if it differs from `fromVersion` and `fromConfig`. */
  backVersion?: string;
  backConfig?: string;
  /** Where the host steps back to, if it runs a stopped version and has missed the last known good one. */
  stepBackTo?: WantedState;
  /** An unfinished earlier rollout has changed the host. */
  wasChanged?: true;
  isNewcomer?: true;
  /** The intent of a catch-up target. Defaults to `catch_up`. */
  intent?: Intent;
  /** The target gets no offer before this time (RFC 3339). */
  bakeUntil?: string;
};
/** Why a host that differs from the desired state is skipped. */
export type LeaveCode =
  | "downgrade_not_allowed"
  | "version_not_semver"
  | "render_failed"
  | "incompatible"
  | "superseded"
  | "tried_before"
  | "refused_before"
  | "catch_up_aborted"
  | "awaiting_first_host"
  | "frozen"
  | "no_way_back"
  | "held";
export type LeftOut = { host: string; hostName: string; code: LeaveCode; message: string };

/** The change that takes a host to `want`. Undefined if none is needed. */
export function targetOf(host: PlanHost, want: WantedState): PlanTarget | undefined {
  const toVersion = want.version !== null && want.version !== host.is.version ? want.version : null;
  const toConfig = want.config !== null && want.config !== host.is.config ? want.config : null;
  if (toVersion === null && toConfig === null) return undefined;
  const hasNoConfigBack = toConfig !== null && host.is.config === null;
  return {
    host: host.uid,
    hostName: host.hostName,
    fromVersion: host.is.version === "" ? null : host.is.version,
    toVersion,
    fromConfig: host.is.config,
    toConfig,
    wayBack: toVersion !== null && host.wayBack !== "yes" ? host.wayBack : hasNoConfigBack ? "no_way_back" : "yes",
    unhealthyBefore: host.unhealthy,
    matches: host.matches,
  };
}

/**
 * Without `allowDowngrade`, a host may downgrade only to the version that it ran before its last successful update or
 * before an unfinished change.
 */
export function isDowngradeAllowed(
  allowDowngrade: boolean,
  host: PlanHost,
  { toVersion }: Pick<PlanTarget, "toVersion">,
): boolean {
  if (allowDowngrade || toVersion === null || host.is.version === "") return true;
  const good = host.origin?.wasChanged === true ? host.origin.version : null;
  // After its step back, a version above the good one is an upgrade.
  if (toVersion === good || (good !== null && good === host.stepDown && compareVersions(toVersion, good) > 0))
    return true;
  return (isSemver(host.is.version) && compareVersions(toVersion, host.is.version) >= 0) || toVersion === host.stepDown;
}

const isSameGoal = (tried: TriedChange, target: PlanTarget): boolean =>
  tried.toVersion === target.toVersion && tried.toConfig === target.toConfig;
const includesGoal = (target: PlanTarget, { toVersion, toConfig }: TriedChange): boolean =>
  (toVersion ?? target.toVersion) === target.toVersion && (toConfig ?? target.toConfig) === target.toConfig;

/**
 * Why a host is not retried automatically: it would fail the same way and trigger another plan, in an endless loop. A
 * new change, `retry` or a change on the host clears this.
 */
export function whyNotAgain(host: PlanHost, target: PlanTarget): Omit<LeftOut, "host" | "hostName"> | undefined {
  const { refused = null, aborted = null, failed = null } = host;
  if (failed !== null && includesGoal(target, failed))
    return { code: "tried_before", message: "the host's catch-up to the last known good state failed" };
  // It waits for another configuration or build; each try would only be cancelled again.
  if (host.isIncompatible === true && target.toVersion === null)
    return { code: "incompatible", message: "the collector lacks components that the desired configuration uses" };
  if (refused !== null && isSameGoal(refused, target))
    return {
      code: "refused_before",
      message: `catch-up could not make an offer to this host: ${refused.error ?? "see its last attempt"}`,
    };
  if (aborted === null || !isSameGoal(aborted, target)) return undefined;
  if (aborted.fromVersion !== target.fromVersion || aborted.fromConfig !== target.fromConfig) return undefined;
  return {
    code: "catch_up_aborted",
    message: "the host's catch-up was aborted; it restarts after a retry, a new change, or a change on the host",
  };
}

export const leave = ({ uid, hostName }: PlanHost, code: LeaveCode, message: string): LeftOut => ({
  host: uid,
  hostName,
  code,
  message,
});
export function leaveAsDowngrade(host: PlanHost, target: PlanTarget): LeftOut {
  const code = isSemver(host.is.version) ? "downgrade_not_allowed" : "version_not_semver";
  return leave(host, code, failure(code, { from: host.is.version, to: target.toVersion ?? "" }).message);
}
/** The host is skipped until its fleet sets `allowDowngrade`. */
export const needsAllowDowngrade = (code: string | undefined): boolean =>
  code === "downgrade_not_allowed" || code === "version_not_semver";

/** Sorts by the stable `order` key, which is computed once per host. */
export function inOrder<T extends { host: string }>(targets: readonly T[], order: (uid: string) => string): T[] {
  const keyed = targets.map((target) => ({ target, key: order(target.host) }));
  keyed.sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0));
  return keyed.map(({ target }) => target);
}

export function withoutDeparted<T extends { host: string }>(items: readonly T[], hosts: readonly PlanHost[]): T[] {
  const departed = new Set(hosts.flatMap(({ uid, hasLeft }) => (hasLeft === true ? uid : [])));
  return items.filter(({ host }) => !departed.has(host));
}
