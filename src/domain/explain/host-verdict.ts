/** The result of explaining a host. */
import type { Explained } from "./explain-situation.ts";

export const VERDICTS = [
  "in_sync",
  "in_progress",
  "waiting",
  "paused",
  "offline",
  "failed",
  "refused",
  "held",
  "left",
  "not_rendered",
  "drifted",
  "unhealthy",
  "unassigned",
  "unmanageable",
  "unplanned",
  "watched",
] as const;
export type HostVerdict = (typeof VERDICTS)[number];
export type HostExplained = { verdict: HostVerdict; says: string } & Omit<Explained, "what">;
