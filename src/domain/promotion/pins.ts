/**
 * A later commit may fix or revert a change in the leader alone. The leader then succeeds without the change that the
 * follower still waits for. So each setting that the follower changes is pinned to the leader's value of the same commit.
 */
import type { SettingChange, Settings } from "../rollout/plan/config-changes.ts";

/** `follower` and `leader` are digests of the setting's value, or null if the setting is absent. */
export type Pin = { path: string; follower: string | null; leader: string | null };

const MAX_PINS = 500;

/** `leader` contains samples of the leader's desired configurations. A change that was pinned before keeps its pin. */
export function pinSettings(
  before: readonly Pin[],
  changes: readonly SettingChange[],
  leader: readonly Settings[],
): Pin[] {
  const earlier = new Map(before.map((pin) => [pin.path, pin]));
  const pins = [...Map.groupBy(changes, ({ path }) => path)].flatMap(([path, same]): Pin[] => {
    const kept = earlier.get(path);
    if (kept !== undefined && same.some(({ is }) => is === kept.follower)) return [kept];
    const follower = same[0]?.is ?? null;
    const [value, ...others] = new Set(leader.map((settings) => settings.get(path) ?? null));
    // The leader cannot vouch for a setting that it lacks, or that differs from host to host.
    const isComparable = value !== undefined && others.length === 0 && (value !== null || follower === null);
    return isComparable ? [{ path, follower, leader: value }] : [];
  });
  return pins.slice(0, MAX_PINS);
}

/** The first pinned setting that the leader has changed since, such as `processors.batch.timeout`. */
export function differingSetting(pins: readonly Pin[], leader: readonly Settings[]): string | null {
  if (leader.length === 0) return null;
  const pin = pins.find(({ path, leader: value }) => leader.every((one) => (one.get(path) ?? null) !== value));
  if (pin === undefined) return null;
  return Array.from(pin.path.matchAll(/\/"((?:[^"\\]|\\.)*)"/g), ([, key]) => key).join(".");
}
