/**
 * Estimates when the waves of a plan would start and end under the current maintenance windows, for the preview and
 * `myrctl plan`. It assumes that each host takes its health wait plus five minutes, that approvals are immediate, and
 * that no host fails or is offline.
 */
import { expectedHostMs, NOTHING_MEASURED } from "./estimate-host.ts";
import type { FrozenPolicy } from "../policy.ts";
import { evaluateWindow, type WindowRules, type WindowVerdict } from "../window/window-gate.ts";

export type WaveTimes = { startsMs: number | null; endsMs: number | null };
type Timing = WindowRules & Pick<FrozenPolicy, "spacingMs">;
export type EstimatedWave = { size: number; bakeMs: number };

/** `cap`: hosts in flight at once. An empty wave has no times. Times are null once no further window opens. */
export function estimateWaves(
  policy: Timing,
  waves: readonly EstimatedWave[],
  cap: number,
  nowMs: number,
): WaveTimes[] {
  const windows = createWindows(policy);
  const hostMs = expectedHostMs(policy);
  let atMs: number | null = nowMs;
  return waves.map(({ size, bakeMs }) => {
    if (size === 0 || atMs === null) return { startsMs: null, endsMs: null };
    const startsMs = windows.open(atMs);
    let lastMs: number | null = startsMs;
    for (let left = size, at = startsMs; left > 0;) {
      lastMs = at === null ? null : windows.open(at);
      if (lastMs === null) break;
      const batch = Math.min(left, cap);
      left -= batch;
      // Hosts of a batch start `spacingMs` apart. The next batch starts when the last of them has finished.
      lastMs += (batch - 1) * policy.spacingMs + hostMs;
      at = lastMs;
    }
    atMs = lastMs === null ? null : lastMs + bakeMs;
    return { startsMs, endsMs: atMs };
  });
}

/** Finds the next time inside a window. The last result is cached, because it is needed for every batch. */
function createWindows(policy: WindowRules): { open: (ms: number) => number | null } {
  let known: { fromMs: number; gate: WindowVerdict } | undefined;
  const gateAt = (ms: number): WindowVerdict => {
    const untilMs = known?.gate.open === true ? (known.gate.untilMs ?? Number.POSITIVE_INFINITY) : undefined;
    if (known !== undefined && untilMs !== undefined && known.fromMs <= ms && ms < untilMs) return known.gate;
    known = { fromMs: ms, gate: evaluateWindow(policy, NOTHING_MEASURED, ms) };
    return known.gate;
  };
  return {
    open: (ms) => {
      const gate = gateAt(ms);
      return gate.open ? ms : gate.opensMs;
    },
  };
}
