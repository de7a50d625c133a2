/**
 * What became of a commit's change. It is decided by rendered settings and never by ancestry, because a successor may
 * revert the change, and a merge may drop it.
 */
import type { SettingChange, Settings } from "../rollout/plan/config-changes.ts";

/** `partial`: some of the change is kept. `replaced`: none is, and the old state is not back either. */
export type Fate = "kept" | "partial" | "replaced" | "reverted";

export const hasAny = (fate: Fate): boolean => fate === "kept" || fate === "partial";

export const fateOfValue = (was: string | null, is: string | null, now: string | null): Fate =>
  now === is ? "kept" : now === was ? "reverted" : "replaced";

export function combineFates(fates: readonly Fate[]): Fate {
  if (fates.every((fate) => fate === "kept")) return "kept";
  if (fates.some(hasAny)) return "partial";
  return fates.includes("replaced") ? "replaced" : "reverted";
}

export const fateOfSettings = (changes: readonly SettingChange[], now: Settings): Fate =>
  combineFates(changes.map(({ path, was, is }) => fateOfValue(was, is, now.get(path) ?? null)));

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
