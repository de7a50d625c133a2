/** Which configuration a resync sends. Hashes are hexadecimal. */
import { allows, type Blocker } from "../rollout/blockers.ts";

export type ResyncFacts = {
  /** Null if the desired configuration does not render, or is for a version that the host does not run. */
  desired: string | null;
  /** A rollout or catch-up has sent the desired configuration to this host before. */
  wasSent: boolean;
  lastSent: string | null;
  lastApplied: string | null;
};

/** A resync never delivers a change ahead of its rollout. While blocked, it only repeats what the host has applied. */
export function resyncConfig(
  { desired, wasSent, lastSent, lastApplied }: ResyncFacts,
  blockers: readonly Blocker[],
): string | null {
  if (!allows(blockers, "resync")) return lastApplied;
  return desired !== null && wasSent ? desired : lastSent;
}
