/** How many failures `failureThreshold` allows. Shares are rounded down, and each limit is checked. */
import { allowDown, type Share } from "../gitops/share.ts";
import { plural } from "../plural.ts";

/** Targets in play at the start, and how many of them failed, rolled back or regressed since the counts began. */
export type Tally = { size: number; failures: number };
export type Threshold = { wave: Share | null; rollout: Share | null };
export type ThresholdVerdict =
  | { broken: false }
  | { broken: true; of: "wave" | "rollout"; failures: number; allowed: number };

export function evaluateThreshold(threshold: Threshold, tallies: { wave: Tally; rollout: Tally }): ThresholdVerdict {
  // Not named `of`: Node's type stripping reads `const of of` as an empty declaration.
  for (const scope of ["wave", "rollout"] as const) {
    const share = threshold[scope];
    if (share === null) continue;
    const allowed = allowDown(share, tallies[scope].size);
    if (tallies[scope].failures > allowed)
      return { broken: true, of: scope, failures: tallies[scope].failures, allowed };
  }
  return { broken: false };
}

export const describeThreshold = (verdict: Extract<ThresholdVerdict, { broken: true }>): string =>
  `${plural(verdict.failures, "host")} failed in this ${verdict.of} (${verdict.allowed} allowed)`;

/** How many hosts of a wave may be in doubt: as many as may fail, but never all. */
export const toleratedIn = ({ wave, rollout }: Threshold, waveSize: number): number =>
  Math.min(
    Math.max(0, waveSize - 1),
    ...[wave, rollout].map((share) => (share === null ? Infinity : allowDown(share, waveSize))),
  );
