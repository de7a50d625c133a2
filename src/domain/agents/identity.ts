/**
 * Per-agent OpAMP rules: when a sequence number requires a full status report, and who owns an instance UID. A UID
 * belongs to the credential that registered it.
 */
import { isOtherHost } from "../updater/link.ts";

/**
 * Sequence numbers this low may be from either a restarted agent or its previous process. A restarted agent needs
 * seconds to exceed them, and its row is written by then.
 */
export const EARLY_MESSAGES = 16n;

/**
 * Whether to request the full state. `last` is the agent's highest known sequence number, if any. A process sends its
 * full state as message 0, and counts up across connections. `byRow`: `last` comes from the database, and no replica
 * has newer state. A low consecutive number is then unreliable: the agent may have restarted and reported to a server
 * that crashed before storing the reports.
 */
export function needsFullState(
  last: bigint | undefined,
  got: bigint,
  { described, byRow }: { described: boolean; byRow: boolean },
): boolean {
  if (got === 0n && described) return false;
  return last === undefined || got !== last + 1n || (byRow && got <= EARLY_MESSAGES);
}

/** A sender that uses a UID on a different connection than the one it is registered with. */
export type Claim = {
  credential: string;
  /** Credentials that this one is the declared successor of, and whose agents it may take over. */
  succeeds: readonly string[];
  /** The sender's host credential, and whether its host had this UID with the shared token. */
  own?: { host: string; hadUid: boolean } | undefined;
  hostName: string | undefined;
  sequence: bigint;
  described: boolean;
};
export type Owner = {
  credential: string;
  hostCredential?: string | undefined;
  hostName: string;
  /** The highest sequence number known for this UID. */
  sequence: bigint | undefined;
  /** The managed process's start time, from the health report. 0 if unknown. */
  startTimeNanos: bigint;
  /** Whether the owner has a live connection, and if so, to this replica or another one. */
  held: "no" | "here" | "elsewhere";
};
/** A process that recently lost its UID to another connection. It is remembered in case it reconnects. */
export type DisplacedProcess = { sequence: bigint; startTimeNanos: bigint; returns: number };

/**
 * `moved`: the UID passes from an old credential to its successor. `previous`: the displaced process to remember, if
 * any. `anew`: the sender may be a different process, so the known start time does not apply to it.
 */
export type Ownership =
  | { do: "take"; moved: boolean; previous: DisplacedProcess | undefined; anew?: true }
  | { do: "park"; because: string }
  | { do: "rename" | "rename_holder"; because: string; moved: boolean };

/** How often a displaced process may reconnect while a clone cannot be distinguished from one host with two sockets. */
const TOLERATED_RETURNS = 2;

/**
 * Decides who may use a UID. Another credential never can, unless it is a declared successor. The next message of the
 * same process, or a fresh start, takes over from an older connection. Sequence numbers never decrease, so they reveal
 * two live processes with one UID: that is a clone, and the later one gets a new UID. If both manage the same
 * collector process, they are one supervisor with two sockets (an upstream bug): the older socket gets no response,
 * and no UID changes.
 */
export function evaluateOwnership(owner: Owner | undefined, claim: Claim, previous?: DisplacedProcess): Ownership {
  if (owner === undefined) return { do: "take", moved: false, previous: undefined };
  const moved = owner.credential !== claim.credential || owner.hostCredential !== claim.own?.host;
  if (moved && !mayMove(owner, claim))
    return { do: "rename", because: "the instance UID belongs to another credential", moved };
  if (owner.held === "no") return { do: "take", moved, previous };
  const last = owner.sequence;
  const returned =
    previous !== undefined && claim.sequence > previous.sequence && (last === undefined || last <= previous.sequence);
  const displaced = { sequence: last ?? 0n, startTimeNanos: owner.startTimeNanos, returns: previous?.returns ?? 0 };
  // The sequence number suggests the same process. But two alternating processes can have similar numbers, so in that
  // case the current owner is remembered as displaced.
  const same: Ownership =
    previous === undefined ? { do: "take", moved, previous } : { do: "take", moved, previous: displaced, anew: true };
  if (last !== undefined && claim.sequence === last + 1n && !returned) return same;
  if (isOtherHost(owner.hostName, claim.hostName ?? ""))
    return { do: "rename", because: "the instance UID is in use on another host", moved };
  // Some clients begin to count at one.
  if (claim.described && claim.sequence <= 1n) return { do: "take", moved, previous: displaced, anew: true };
  const backwards = last !== undefined && claim.sequence <= last;
  if (!backwards && !returned) return same;
  return checkTwoProcesses(owner, returned, moved, displaced, previous);
}

/** A UID moves to its token's successor, and from a shared token to its host's credential, but never back. */
function mayMove(owner: Owner, { credential, succeeds, own }: Claim): boolean {
  if (owner.credential !== credential && !succeeds.includes(owner.credential)) return false;
  return owner.hostCredential === own?.host || (owner.hostCredential === undefined && own?.hadUid === true);
}

function checkTwoProcesses(
  owner: Owner,
  returned: boolean,
  moved: boolean,
  displaced: DisplacedProcess,
  previous: DisplacedProcess | undefined,
): Ownership {
  const started = previous?.startTimeNanos ?? 0n;
  const known = started !== 0n && owner.startTimeNanos !== 0n;
  if (known && started === owner.startTimeNanos)
    return { do: "park", because: "one supervisor has two connections; the newer one is used" };
  if (!known && displaced.returns < TOLERATED_RETURNS)
    return { do: "take", moved, previous: { ...displaced, returns: displaced.returns + 1 }, anew: true };
  const because = "two processes are using the same instance UID";
  return { do: returned && owner.held === "here" ? "rename_holder" : "rename", because, moved };
}
