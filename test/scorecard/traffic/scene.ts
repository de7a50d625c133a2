/** Computes the counters that collectors would show for some traffic and a change. They have nothing that a real one lacks. */
import type { Reading } from "../../../src/domain/data-flow/meter.ts";
import type { HostRecording } from "../recording.ts";
import { type Scene, STARTER_BAKE_MS } from "../replay.ts";
import { type Change, configOf, type Receiver } from "./changes.ts";
import { type Random, thin, TICK_MS } from "./series.ts";

export const MINUTE = 60_000 / TICK_MS;
export const [PAST_TICKS, FUTURE_TICKS] = [125 * MINUTE, 50 * MINUTE];

/** A host's events in each tick, from `PAST_TICKS` before the change. */
export type Traffic = { affected: readonly number[]; other: readonly number[] };

export const sumOf = (ticks: readonly number[], from: number, to: number): number =>
  ticks.slice(PAST_TICKS + from * MINUTE, PAST_TICKS + to * MINUTE).reduce((sum, it) => sum + it, 0);

/** No gate can compare traffic of under three events, and a change that meets none does no harm. */
export const hasEvents = ({ affected }: Traffic, { harm }: Change): boolean =>
  sumOf(affected, -30, 0) >= 3 && (harm === "none" || sumOf(affected, 0, 15) >= 3);

export const NOTHING = { first: 0, second: 0, incoming: 0, outgoing: 0, sent: 0, failed: 0, lines: 0, unsure: 0 };
export const OLD_START_MS = -(PAST_TICKS + 10 * MINUTE) * TICK_MS;

/** A collector counts a line about 300 ms after it is written, so this share falls into the next reading. */
const LATE_LINES = 300 / TICK_MS;

export function readingOf(counted: typeof NOTHING, type: Receiver, uptimeMs: number, forMs: number): Reading {
  const { first, second, incoming, outgoing, sent, failed, lines, unsure } = counted;
  const signal = "logs";
  // A collector lists a counter only after its first use.
  const receivers = Object.entries({ [type]: first, [`${type}/other`]: second }).filter(([, count]) => count > 0);
  return {
    uptimeMs,
    memoryBytes: 2 ** 27,
    receivers: receivers.map(([id, accepted]) => ({ id, signal, accepted, refused: 0 })),
    processors: incoming === 0 ? [] : [{ id: "filter", signal, incoming, outgoing }],
    exporters: [{ id: "otlp_http", signal, sent, failed, queueSize: 0, queueCapacity: 1000 }],
    // What breaks a network receiver may leave no trace in its statuses or ports, so it gets neither.
    ...(type === "file_log" && { offered: { files: { lines, unsure, forMs, moved: [] } } }),
  };
}

type Setup = { type: Receiver; change: Change; random: Random };

function hostOf({ affected, other }: Traffic, { type, change, random }: Setup, isCanary: boolean): HostRecording {
  let [counted, unread] = [NOTHING, 0];
  const readings = affected.map((appended, at) => {
    const atMs = (at + 1 - PAST_TICKS) * TICK_MS;
    const isChanged = isCanary && atMs > 0;
    const { accepts = 1, passes = 1, sends = 1 } = isChanged ? change : {};
    const beside = change.beside === undefined ? 0 : (other[at] ?? 0);
    const late = type === "file_log" ? thin(appended, LATE_LINES, random) : 0;
    const events = appended - late + unread;
    unread = late;
    const own = accepts > 1 ? events * accepts : thin(events, accepts, random);
    const isFiltered = isChanged && change.edit === "filter";
    const last = isCanary && at === PAST_TICKS ? NOTHING : counted;
    // The filter drops its share exactly, so that it does harm even to three items.
    const passed = Math.floor((last.incoming + own + beside) * passes) - last.outgoing;
    const now = {
      first: last.first + own + (change.beside === "stream" ? beside : 0),
      second: last.second + (change.beside === "receiver" ? beside : 0),
      incoming: last.incoming + (isFiltered ? own + beside : 0),
      outgoing: last.outgoing + (isFiltered ? passed : 0),
      sent: last.sent + passed * sends,
      failed: last.failed + (sends === 0 ? passed : 0),
      // The updater cannot tell whether a starting collector reads a line.
      lines: last === NOTHING ? 0 : last.lines + appended + beside,
      unsure: last === NOTHING ? appended + beside : last.unsure,
    };
    counted = now;
    return {
      atMs,
      // Most ticks are never read.
      get reading(): Reading {
        return readingOf(now, type, isChanged ? atMs : atMs - OLD_START_MS, atMs - OLD_START_MS);
      },
    };
  });
  // Each updater reports at its own second of the minute.
  return { readings: readings.slice(Math.floor(random() * MINUTE)), logLines: [] };
}

export const sceneOf = (canary: Traffic, others: readonly Traffic[], setup: Setup): Scene => ({
  before: configOf(setup.type, setup.change, "before"),
  after: configOf(setup.type, setup.change, "after"),
  isUpgrade: setup.change.edit === "upgrade",
  startedMs: 1_000,
  endMs: FUTURE_TICKS * TICK_MS,
  bakeMs: STARTER_BAKE_MS,
  canary: hostOf(canary, setup, true),
  controls: others.map((it) => hostOf(it, setup, false)),
});
