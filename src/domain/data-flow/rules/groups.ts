/** When the findings of several hosts add up to trouble. Amounts are items per second. */
import { lostShare, type Amounts } from "../finding.ts";

type Counted = Pick<Amounts, "offered" | "measured">;

/** A large fleet nearly always has a host that fails a few items. */
export const isNotableLoss = (it: Counted): boolean => lostShare(it) >= 0.01;

/** With fewer items, chance can explain a minute's share. */
export const isEnough = ({ offered }: Counted): boolean => offered >= 1;

/**
 * Whether a step without counters of its own drops or queues items, although a later count always lags a little.
 * `part`: the share of the hosts that may cause it, because one slow host among many hardly changes the sums.
 */
export const fallsShort = (it: Counted, part = 1): boolean => lostShare(it) > 0.2 * part;

/** `sampled`: the share that a sampler is set to keep. `declared`: the least that a declaration lets a processor keep. */
export function intentOf(it: Counted, sampled = 0, declared = Infinity): "declared" | "undeclared" | "unknown" {
  const kept = 1 - lostShare(it);
  // What a sampler keeps varies by chance.
  if ((sampled > 0 && kept >= 0.75 * sampled) || kept >= declared) return "declared";
  // The mix of the traffic changes, so only a drop far beyond its declaration contradicts it.
  return declared < Infinity && kept < declared / 2 && isEnough(it) ? "undeclared" : "unknown";
}

/** A fleet has an incident if this share of its hosts, or of an exporter's items, is affected. */
export const INCIDENT_SHARE = 0.2;

/** Undefined if that is too little. Two hosts' reports never cover quite the same part of a minute, so 90% is enough. */
export function failingShare(
  it: Record<"items" | "failed" | "stalledMs" | "deliveringMs", number>,
): number | undefined {
  const share = Math.max(
    it.stalledMs / (it.stalledMs + it.deliveringMs),
    it.failed / Math.max(1, it.failed + it.items),
  );
  return share >= 0.9 ? 1 : share >= 0.9 * INCIDENT_SHARE ? Math.round(10 * share) / 10 : undefined;
}
