/** Sums up the hosts that fleets have lost, and decides how long a loss is shown and when it is notified. */
import { compareText } from "../gitops/parse/plain-json.ts";
import type { LossCause } from "./loss-causes.ts";

const HOUR_MS = 3_600_000;
export const SHOWN_MS = 24 * HOUR_MS;
/** How long a loss is shown while the fleet has no hosts left. Rows are also kept for this long. */
export const SHOWN_IF_EMPTY_MS = 7 * SHOWN_MS;
export const NAMED_HOSTS = 5;
/** Long enough for a host that restarts to return, and for the sync to read a commit's parents. */
export const SETTLE_MS = 60_000;

/** The hosts with the same old fleet, new fleet and cause. Times are in ISO 8601. */
export type LossGroup = {
  fleet: string;
  /** The hosts that the fleet has now. */
  remaining: number;
  to: string | null;
  cause: LossCause;
  fromCommit: string | null;
  toCommit: string | null;
  /** The parents and author of `toCommit`. Null until the Git sync has read them. */
  history: { parents: string[]; author: string } | null;
  /** True if a team's changes were withheld at `fromCommit`. They may have been applied together with `toCommit`. */
  followsWithheld: boolean;
  hosts: number;
  names: string[];
  firstAt: string;
  lastAt: string;
};

export type HostLoss = {
  cause: LossCause;
  hosts: number;
  /** The first `NAMED_HOSTS` names, sorted. */
  hostNames: string[];
  /** Where the hosts went, largest group first. `fleet` is null for hosts that are now unassigned. */
  to: { fleet: string | null; hosts: number }[];
  firstAt: string;
  lastAt: string;
  /** Set only if this one commit is the cause. */
  commit: string | null;
  author: string | null;
  /**
   * The applied commits before and after the loss. Set instead of `commit` if the cause cannot be narrowed to one
   * commit.
   */
  range: { from: string; to: string } | null;
};

type Groups<G> = [G, ...G[]];

function groupsBy<G extends LossGroup>(groups: readonly G[], keyOf: (group: G) => string): Groups<G>[] {
  return [...Map.groupBy(groups, keyOf).values()] as Groups<G>[];
}

const causeKey = (it: LossGroup): string => [it.fleet, it.cause, it.fromCommit, it.toCommit].join(":");
const sum = (parts: readonly { hosts: number }[]): number => parts.reduce((total, { hosts }) => total + hosts, 0);
const earliest = (parts: Groups<LossGroup>): string =>
  parts.reduce((first, { firstAt }) => (firstAt < first ? firstAt : first), parts[0].firstAt);
const latest = (parts: readonly { lastAt: string }[]): string =>
  parts.reduce((last, { lastAt }) => (lastAt > last ? lastAt : last), "");

function lossOf(groups: Groups<LossGroup>): HostLoss {
  const [{ cause, fromCommit: from, toCommit: to, history, followsWithheld }] = groups;
  const isSingle = history !== null && history.parents[0] === from && !followsWithheld;
  return {
    cause,
    hosts: sum(groups),
    hostNames: groups
      .flatMap(({ names }) => names)
      .toSorted(compareText)
      .slice(0, NAMED_HOSTS),
    to: groups
      .map(({ to: fleet, hosts }) => ({ fleet, hosts }))
      .toSorted((a, b) => b.hosts - a.hosts || compareText(a.fleet ?? "", b.fleet ?? "")),
    firstAt: earliest(groups),
    lastAt: latest(groups),
    commit: isSingle ? to : null,
    author: isSingle ? history.author : null,
    range: isSingle || from === null || to === null ? null : { from, to },
  };
}

export type FleetLosses = {
  fleet: string;
  hosts: number;
  remaining: number;
  firstAt: string;
  lastAt: string;
  /** How long after `lastAt` the losses are shown. */
  shownMs: number;
  losses: HostLoss[];
};

/** What each fleet shows, with its largest loss first. A fleet that was renamed has lost nothing. */
export function lossesByFleet(groups: readonly LossGroup[]): FleetLosses[] {
  const shown = groups.filter(({ cause }) => cause !== "renamed");
  return groupsBy(shown, ({ fleet }) => fleet).map((own) => {
    const [{ fleet, remaining }] = own;
    const losses = groupsBy(own, causeKey)
      .map(lossOf)
      .toSorted((a, b) => b.hosts - a.hosts || compareText(b.lastAt, a.lastAt));
    const shownMs = remaining === 0 ? SHOWN_IF_EMPTY_MS : SHOWN_MS;
    return { fleet, hosts: sum(own), remaining, firstAt: earliest(own), lastAt: latest(own), shownMs, losses };
  });
}

export type PendingGroup = LossGroup & { firstMs: number; uids: string[] };
export type DueLoss = { key: string; uids: string[]; data: HostLoss & { fleet: string; remaining: number } };

/**
 * The notifications to write now, one for each fleet and cause. Losses without a commit share a key for an hour, so the
 * later ones wait for the next hour unless they empty the fleet. This bounds what a flapping host can send.
 */
export function dueLosses(pending: readonly PendingGroup[], nowMs: number): DueLoss[] {
  return groupsBy(pending, causeKey).flatMap((groups) => {
    const [first] = groups;
    const { fleet, remaining, toCommit, history } = first;
    if (history === null && groups.every(({ firstMs }) => nowMs - firstMs < SETTLE_MS)) return [];
    const loss = lossOf(groups);
    const occasion = toCommit === null ? `${Math.floor(nowMs / HOUR_MS)}:${remaining === 0}` : loss.lastAt;
    const uids = groups.flatMap((it) => it.uids);
    return [{ key: `hosts_lost:${causeKey(first)}:${occasion}`, uids, data: { fleet, remaining, ...loss } }];
  });
}
