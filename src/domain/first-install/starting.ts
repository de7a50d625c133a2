/** Distinguishes a new collector that is still getting its first configuration from one that is stuck without it. */
import type { Gap } from "../explain/explain-gap.ts";

/** A new collector that still has no configuration after this time is a problem. */
export const STARTING_MS = 10 * 60_000;

/** True unless the planner skipped the host for a reason that may need an operator. */
const isOrdinary = (leftCode: string | null): boolean => leftCode === null || leftCode === "awaiting_first_host";

export type NewCollector = {
  connected: boolean;
  isHealthy: boolean;
  ageMs: number;
  /** `awaited` means that the server has a configuration for the collector, which has not reported one yet. */
  config: "awaited" | "applying" | "other";
  leftCode: string | null;
};

/** A collector restarts while it applies a configuration, so only then may it be unhealthy. */
export const isStarting = ({ connected, isHealthy, ageMs, config, leftCode }: NewCollector): boolean =>
  connected &&
  ageMs < STARTING_MS &&
  isOrdinary(leftCode) &&
  (config === "applying" || (config === "awaited" && isHealthy));

/**
 * `newHosts` counts the gap's hosts that have no applied configuration and are younger than `STARTING_MS`.
 * `newUnhealthy` counts the unhealthy ones among them.
 */
export type NewHostGap = Gap & { newHosts: number; newUnhealthy: number };

export const startingIn = ({ newHosts, cause, code }: NewHostGap): number =>
  ["waiting", "updating", "unplanned"].includes(cause) || (cause === "skipped" && isOrdinary(code)) ? newHosts : 0;

/** Undefined if no host is starting. */
export function countStarting(gaps: readonly NewHostGap[]): { hosts: number; restarting: number } | undefined {
  const hosts = gaps.reduce((sum, gap) => sum + startingIn(gap), 0);
  const restarting = gaps.reduce((sum, { cause, newUnhealthy }) => sum + (cause === "updating" ? newUnhealthy : 0), 0);
  return hosts === 0 ? undefined : { hosts, restarting };
}
