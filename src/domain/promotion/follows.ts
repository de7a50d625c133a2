/** Which fleet follows which (docs/guides/policies.md#promotion). */
import { durationMs } from "../gitops/duration.ts";
import type { Fleet } from "../gitops/kinds.ts";
import { shareOf, type Share } from "../gitops/share.ts";

export type Follows = { fleet: string; soakMs: number; maxUnhealthy: Share };

export function followsOf({ spec: { follows } }: Fleet): Follows | null {
  if (follows === undefined) return null;
  return { fleet: follows.fleet, soakMs: durationMs(follows.soak), maxUnhealthy: shareOf(follows.maxUnhealthy) };
}

/** The leader of each fleet that has one. */
export const leadersOf = (fleets: readonly Fleet[]): Map<string, string> =>
  new Map(fleets.flatMap(({ name, spec }) => (spec.follows === undefined ? [] : [[name, spec.follows.fleet]])));

/** The fleet's leader, that one's leader, and so on. In a cycle, the list ends before a name repeats. */
export function upstreamOf(leaders: ReadonlyMap<string, string>, name: string): string[] {
  const found = new Set<string>();
  for (let next = leaders.get(name); next !== undefined && !found.has(next); next = leaders.get(next)) found.add(next);
  return [...found];
}

export type PlaceInChain = { follows: Omit<Follows, "maxUnhealthy"> | null; upstream: string[]; followers: string[] };

export function placeInChain(fleets: readonly Fleet[], name: string): PlaceInChain {
  const fleet = fleets.find((one) => one.name === name);
  const follows = fleet === undefined ? null : followsOf(fleet);
  const followers = fleets.filter(({ spec }) => spec.follows?.fleet === name).map((one) => one.name);
  return {
    follows: follows && { fleet: follows.fleet, soakMs: follows.soakMs },
    upstream: follows === null ? [] : upstreamOf(leadersOf(fleets), name).toReversed(),
    followers: followers.toSorted(),
  };
}
