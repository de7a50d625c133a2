/**
 * Schedules scrubs. A light scrub compares sizes (daily by default). A deep one reads all bytes (weekly by default),
 * so it counts as a light one too.
 */
export const SCRUB_KINDS = ["light", "deep"] as const;
export type ScrubKind = (typeof SCRUB_KINDS)[number];

/** A depot's record of its scrubs. Times are wall-clock milliseconds. */
export type ScrubHistory = {
  endedAtMs: Readonly<Record<ScrubKind, number | undefined>>;
  /** The unfinished scrub, which resumes after the digest `after`. */
  running: { kind: ScrubKind; startedAtMs: number; after: string } | undefined;
};
export type ScrubEveryMs = Readonly<Record<ScrubKind, number>>;

export const NO_SCRUBS: ScrubHistory = { endedAtMs: { light: undefined, deep: undefined }, running: undefined };

/** The scrub to run now, or undefined. An interrupted one goes first, unless a deep one replaces it. */
export function dueScrub(
  { endedAtMs, running }: ScrubHistory,
  nowMs: number,
  every: ScrubEveryMs,
): ScrubKind | undefined {
  if (running?.kind === "deep" || isDue(endedAtMs.deep, nowMs, every.deep)) return "deep";
  return running !== undefined || isDue(endedAtMs.light, nowMs, every.light) ? "light" : undefined;
}

/** A future timestamp (the clock was set back) counts by its absolute distance, so it cannot delay scrubs for years. */
const isDue = (endedAtMs: number | undefined, nowMs: number, everyMs: number): boolean =>
  endedAtMs === undefined || Math.abs(nowMs - endedAtMs) >= everyMs;

/** Starts a scrub, or resumes an interrupted one of the same kind. */
export function begun(history: ScrubHistory, kind: ScrubKind, nowMs: number): ScrubHistory {
  if (history.running?.kind === kind) return history;
  return { ...history, running: { kind, startedAtMs: nowMs, after: "" } };
}

export const advanced = (history: ScrubHistory, after: string): ScrubHistory =>
  history.running === undefined ? history : { ...history, running: { ...history.running, after } };

/** Records the end of a scrub. A deep scrub also counts as a light one. */
export function ended({ endedAtMs, running }: ScrubHistory, nowMs: number): ScrubHistory {
  if (running === undefined) return { endedAtMs, running };
  const done = running.kind === "deep" ? { light: nowMs, deep: nowMs } : { ...endedAtMs, light: nowMs };
  return { endedAtMs: done, running: undefined };
}
