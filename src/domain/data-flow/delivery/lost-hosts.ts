/** Finds a part of a fleet that has gone silent. The sums of the other hosts hide that. */
import { INCIDENT_SHARE } from "../rules/groups.ts";
import { usualSignals, type Loss, type Stream } from "./watch-streams.ts";

/**
 * Hosts that used to have traffic. `collectors_down`: the machine is connected, but its collector is not, or is
 * unhealthy. A machine that is offline does not count, because it may have been retired. `not_receiving`: the traffic has
 * ended, and has not moved to other hosts.
 */
export type LostHosts = { kind: "collectors_down" | "not_receiving"; count: number; of: number; sinceMs: number };

/** `known`: the losses of the whole fleet. */
export function partialLosses(all: readonly LostHosts[], streams: readonly Stream[], known: readonly Loss[]): Loss[] {
  const signals = usualSignals(streams).filter(
    (signal) => !known.some((it) => it.signal === signal && it.exporter === null),
  );
  return all.flatMap(({ kind, count, of, sinceMs }) => {
    // One host's senders often pause.
    if (count < INCIDENT_SHARE * of || (kind === "not_receiving" && count < 2)) return [];
    const share = Math.min(0.9, Math.round((10 * count) / of) / 10);
    return signals.map((signal) => ({ kind, signal, exporter: null, sinceMs, share }));
  });
}
