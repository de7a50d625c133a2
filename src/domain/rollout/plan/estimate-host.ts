/** How long one host is expected to take, from its offer to the end of its health wait: for `finishInWindow` and plans. */
import type { FrozenPolicy } from "../policy.ts";

/** The assumed duration of an update without its health wait, until a rollout has measured it. */
export const ASSUMED_HOST_MS = 5 * 60_000;

/**
 * The number of this rollout's finished attempts, and the 90th percentile of their duration (null if there are none).
 */
export type Measured = { hosts: number; p90Ms: number | null };
export const NOTHING_MEASURED: Measured = { hosts: 0, p90Ms: null };

/** The 90th percentile of this rollout's attempt durations. Without measurements, the health wait plus five minutes. */
export const expectedHostMs = (
  { healthWaitMs }: Pick<FrozenPolicy, "healthWaitMs">,
  { p90Ms }: Measured = NOTHING_MEASURED,
): number => p90Ms ?? healthWaitMs + ASSUMED_HOST_MS;
