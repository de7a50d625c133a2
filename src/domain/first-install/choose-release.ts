/**
 * Chooses the release that a fleet's new hosts install. Whatever stops a rollout of that release also stops first
 * installs of it.
 */
import type { CarrierKind } from "../executor/executors.ts";
import { blocker, blockersOf, blocking, describeBlockers, type Blocker, type Intent } from "../rollout/blockers.ts";
import { withoutHold, type Holds } from "../rollout/holds.ts";
import { HELD_STATES, isFinalState, type Ending, type RolloutState } from "../rollout/phases.ts";
import type { Status } from "./state.ts";

export type Release = { distribution: string; version: string };
export type ChangeFacts = {
  n: number;
  wantedKey: string;
  version: string | null;
  state: RolloutState;
  holds: Holds;
  ending: Ending | null;
  /** False if the rollout changes only configurations. */
  movesVersion: boolean;
  /** One of its waves has not been approved yet. */
  needsApproval: boolean;
  /** The most common previous version of the rollout's hosts, among versions that have an archive. */
  ranBefore?: string | null;
};
export type FleetFacts = {
  name: string;
  desired: Release | undefined;
  executor: { name: string; carrier: CarrierKind };
  /** True if the fleet waits for promotion from a leader. */
  isFollower?: boolean;
  /** True once the planner has processed the applied commit and the current version choice. */
  isCompared: boolean;
  changeKey: string | null;
  plannedKey: string | null;
  /** Why the fleet is blocked. `n` is null if the cause is a version choice that Git no longer allows. */
  held: { n: number | null; because: string } | null;
  /** The fleet's last known good release. */
  lastGood: Release | null;
  /** True if the fleet changed in Git while it had no hosts, so that no rollout has tested the change. */
  hasUnprovenChange?: boolean;
  /** The newest rollout of a change. */
  newest: ChangeFacts | null;
  /** Null if the catch-up has never run, or has ended. */
  catchUp: { holds: Holds; ending: Ending | null } | null;
  isRestoring: boolean;
};
/** Without `stop` the release may be offered. */
export type Chosen = { release: Release; stop?: Status } | { release: null; stop: Status };

export function chooseRelease(fleet: FleetFacts): Chosen {
  const { name, desired, executor } = fleet;
  if (desired === undefined)
    return nothing("no_version", `Fleet ${name} manages configuration only and sets no collector version.`);
  if (executor.carrier !== "updater")
    return nothing(
      "unsupported",
      `Fleet ${name} is updated by executor ${executor.name}, which does not support first installs.`,
    );
  // Wait for the planner: an unplanned commit looks like a finished change, so its version would skip the waves.
  // A renamed fleet may have a stopped rollout under its old name, which is not known here yet.
  // A follower's version must not be installed before its rollout exists, which makes it wait for promotion.
  const good = lastKnownGood(fleet, desired);
  const isUnchecked = fleet.newest === null || (fleet.isFollower === true && good === null);
  if (!fleet.isCompared || (isUnchecked && fleet.held === null && fleet.changeKey !== fleet.plannedKey))
    return nothing("pending", `The newest change of fleet ${name} has not been planned yet.`);
  const stopped = installBlockers(fleet, (good ?? desired).version);
  // Before a fleet's first success, the good version is the one that its hosts ran.
  const before = good === null && stopped.length > 0 ? (fleet.newest?.ranBefore ?? null) : null;
  const release = before === null ? (good ?? desired) : { ...desired, version: before };
  const blockers = installBlockers(fleet, release.version);
  if (blockers.length === 0) return { release };
  const message = blockers.map((one) => `${one.of}: ${describeBlockers([one])}.`).join(" ");
  return { release, stop: { state: "blocked", message } };
}

const nothing = (state: Status["state"], message: string): Chosen => ({ release: null, stop: { state, message } });

/** A change that needed no rollout counts as good, unless the fleet had no hosts to test it on. */
function lastKnownGood(
  { newest, changeKey, plannedKey, lastGood, hasUnprovenChange }: FleetFacts,
  desired: Release,
): Release | null {
  if (hasUnprovenChange === true && lastGood?.distribution === desired.distribution) return lastGood;
  const isSettled =
    newest === null ||
    (newest.wantedKey === changeKey
      ? newest.state === "succeeded"
      : isFinalState(newest.state) && plannedKey === changeKey);
  const hasEndedBadly = newest?.version === desired.version && hasFailed(newest);
  if (isSettled && !hasEndedBadly) return desired;
  return lastGood?.distribution === desired.distribution ? lastGood : null;
}

const hasFailed = ({ state }: ChangeFacts): boolean => (HELD_STATES as readonly string[]).includes(state);

type InstallFacts = Pick<FleetFacts, "name" | "isRestoring" | "held" | "catchUp" | "newest" | "lastGood">;

/**
 * A first install is subject to the blockers of its fleet's catch-up. If its version is being rolled out, that
 * rollout's blockers apply too.
 */
export function installBlockers(fleet: InstallFacts | undefined, version: string | null): (Blocker & { of: string })[] {
  if (fleet === undefined) return [];
  const { name, isRestoring, held, catchUp, newest, lastGood } = fleet;
  const named = (of: string, blockers: Blocker[], intent: Intent) =>
    blocking(blockers, intent).map((one) => ({ ...one, of }));
  const isGood = lastGood?.version === version;
  // A stopped configuration change says nothing against a version that is known to be good.
  const isChange = newest !== null && newest.version === version && (!isGood || newest.movesVersion);
  return [
    ...named(
      "The installation",
      isRestoring ? [blocker("restore", "installation", { reason: "the database restore is not finished" })] : [],
      "first_install",
    ),
    ...named(
      `Catch-up ${name}/0`,
      // The `revoked` hold may refer to an older release. This release's archive is checked separately.
      catchUp === null
        ? []
        : blockersOf({ ...catchUp, kind: "catch_up", holds: withoutHold(catchUp.holds, "revoked") }),
      "first_install",
    ),
    ...named(
      `Fleet ${name}`,
      held?.n === null ? [blocker("blocked", "fleet", { reason: held.because })] : [],
      "forward",
    ),
    ...(isChange
      ? named(`Rollout ${name}/${newest.n} of ${version ?? ""}`, changeBlockers(newest, isGood), "forward")
      : []),
  ];
}

function changeBlockers(change: ChangeFacts, isGood: boolean): Blocker[] {
  if (hasFailed(change)) return [blocker("blocked", "fleet", { reason: `it ended as ${change.state}` })];
  if (isFinalState(change.state)) return change.state === "superseded" && !isGood ? blockersOf(change) : [];
  const unapproved =
    change.needsApproval && !isGood ? [blocker("wave", "rollout", { reason: "a wave is not approved yet" })] : [];
  return [...blockersOf(change), ...unapproved];
}
