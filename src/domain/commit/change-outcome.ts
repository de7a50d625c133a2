/**
 * What became of a commit's change. It is decided by rendered settings and never by ancestry, because a successor may
 * revert the change, and a merge may drop it.
 */
import type { SettingChange, Settings } from "../rollout/plan/config-changes.ts";

/**
 * `partial`: some of the change is kept. `replaced`: none of it is kept, but the old values were not restored either.
 */
export type ChangeOutcome = "kept" | "partial" | "replaced" | "reverted";

export const isAnyKept = (outcome: ChangeOutcome): boolean => outcome === "kept" || outcome === "partial";

export const outcomeOfValue = (was: string | null, is: string | null, now: string | null): ChangeOutcome =>
  now === is ? "kept" : now === was ? "reverted" : "replaced";

export function combineOutcomes(outcomes: readonly ChangeOutcome[]): ChangeOutcome {
  if (outcomes.every((outcome) => outcome === "kept")) return "kept";
  if (outcomes.some(isAnyKept)) return "partial";
  return outcomes.includes("replaced") ? "replaced" : "reverted";
}

export const outcomeOfSettings = (changes: readonly SettingChange[], now: Settings): ChangeOutcome =>
  combineOutcomes(changes.map(({ path, was, is }) => outcomeOfValue(was, is, now.get(path) ?? null)));

/** Like `lineSum`, but over pairs of neighboring lines, so that a reordered pipeline has another sum. */
export function linePairSum(bytes: Uint8Array = new Uint8Array()): number {
  let [sum, line, pair] = [0, 0, 0];
  for (const byte of bytes) {
    line = Math.imul(line ^ byte, 0x01000193);
    pair = Math.imul(pair ^ byte ^ (pair >>> 15), 0x5bd1e995);
    if (byte !== 0x0a) continue;
    sum += pair;
    pair = line;
    line = 0;
  }
  return sum + pair;
}
