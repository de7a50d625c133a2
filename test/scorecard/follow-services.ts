/** Notes when each service was last seen, as the server does from its stored reports. */
import {
  noteHabits,
  noteSightings,
  pastsToRead,
  updateEveryMs,
  type LastSeen,
} from "../../src/domain/data-flow/services/last-seen.ts";
import { FLOW_TIMING, type Signal } from "../../src/domain/data-flow/summary.ts";
import type { ReplayedHost } from "./replayed-host.ts";

export function createFollower(hosts: readonly ReplayedHost[], signals: readonly Signal[]) {
  let [known, updatedMs]: [LastSeen | undefined, number] = [undefined, -Infinity];
  return (nowMs: number): LastSeen | undefined => {
    if (signals.length === 0 || nowMs < updatedMs + updateEveryMs(hosts.length)) return known;
    const sinceMs = Math.max(updatedMs, nowMs - FLOW_TIMING.staleAfterMs);
    const latest = new Map(hosts.map(({ samples }, at) => [String(at), samples.filter((it) => it.atMs >= sinceMs)]));
    const sighted = noteSightings(known ?? {}, latest, signals, nowMs);
    const pasts = new Map(pastsToRead(sighted, nowMs).map((at) => [at, hosts[Number(at)]?.samples ?? []]));
    [known, updatedMs] = [noteHabits(sighted, pasts, nowMs), nowMs];
    return known;
  };
}
