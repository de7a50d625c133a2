/**
 * Decides which connection events to store. A disconnect and reconnect within one batch is not a change, and a
 * flapping agent gets a single entry until it has been stable for a while.
 */
export type ConnectionChange = { at: Date; event: "connected" | "disconnected"; detail: string };
export type HistoryRow = { at: Date; event: "connected" | "disconnected" | "flapping"; detail: string };
export type Flapping = { recentMs: readonly number[]; flapping: boolean };

/** The detail of a disconnect that the agent announced. */
export const GOODBYE = "the agent disconnected";

const WINDOW_MS = 60_000;
const MAX_CHANGES = 6;

export const QUIET: Flapping = { recentMs: [], flapping: false };

/** `changes` are one agent's events since the last batch, oldest first. */
export function worthARow(
  changes: readonly ConnectionChange[],
  before: Flapping,
): { rows: HistoryRow[]; after: Flapping } {
  const last = changes.at(-1);
  if (last === undefined) return { rows: [], after: before };
  const nowMs = last.at.getTime();
  const recentMs = [...before.recentMs, ...changes.map(({ at }) => at.getTime())]
    .filter((ms) => nowMs - ms < WINDOW_MS)
    .slice(-MAX_CHANGES - 1);
  const flapping = recentMs.length > MAX_CHANGES;
  const after = { recentMs, flapping };
  if (flapping && before.flapping) return { rows: [], after };
  if (flapping)
    return {
      rows: [{ at: last.at, event: "flapping", detail: "the connection is flapping; individual events are omitted" }],
      after,
    };
  return { rows: netChanges(changes), after };
}

/** A disconnect and a reconnect within the batch cancel each other. */
function netChanges(changes: readonly ConnectionChange[]): ConnectionChange[] {
  const first = changes[0];
  const last = changes.at(-1);
  if (first === undefined || last === undefined) return [];
  // The connection state is the same as before the batch.
  if (first.event !== last.event && changes.length > 1) return [];
  return [last];
}
