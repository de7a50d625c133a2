/** How long one host is expected to take, from its offer to the end of its health wait: for `finishInWindow` and plans. */
import type { FrozenPolicy } from "../policy.ts";

/** What an update takes beside its health wait, until a rollout has measured it. */
export const ASSUMED_HOST_MS = 5 * 60_000;

/** Attempts of this rollout that ran to an end, and their 90th percentile; null: none has ended yet. */
export type Measured = { hosts: number; p90Ms: number | null };
export const NOTHING_MEASURED: Measured = { hosts: 0, p90Ms: null };

/** The 90th percentile of this rollout's attempts, at first the health wait and five minutes. */
export const expectedHostMs = (
  { healthWaitMs }: Pick<FrozenPolicy, "healthWaitMs">,
  { p90Ms }: Measured = NOTHING_MEASURED,
): number => p90Ms ?? healthWaitMs + ASSUMED_HOST_MS;
