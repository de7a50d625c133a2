/**
 * Maintenance windows. An instant is in a window when the wall clock of the window's time zone is. A window belongs to
 * the day on which it starts and may cross midnight or the end of the week. A skipped hour is not open, and a start or
 * end inside it moves to its end. In a repeated hour, the part inside the window is open twice.
 */
import { IANAZone } from "luxon";
import type { Window } from "../policy.ts";

export const DAYS = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"] as const;
const MINUTE_MS = 60_000;
export const DAY_MS = 86_400_000;
/** Long enough to find the next opening of a weekly window, even if a clock change skips one. */
const LOOK_AHEAD_DAYS = 15;
/** A window that opened yesterday may close today, at a different UTC offset. */
const LOOK_BACK_DAYS = 2;
/** The interval at which a zone's offset is sampled. It is far shorter than the time between two clock changes. */
const STEP_MS = DAY_MS / 2;

export type WindowState = { open: true; closesMs: number | null } | { open: false; opensMs: number | null };
/** A half-open interval, which excludes `toMs`. */
export type Span = { fromMs: number; toMs: number };
/** A period with a constant UTC offset. An instant plus `offsetMs` is the local time, encoded as UTC. */
export type Stretch = Span & { offsetMs: number };
/** One day's occurrence of a window: its nominal hours, and when it is actually open. */
export type WindowDay = {
  window: Window;
  /** Local wall-clock times, encoded as UTC. */
  clock: Span;
  /** The spans, in order. A clock change can skip the whole window (no span) or repeat part of it (two). */
  spans: Span[];
  stretches: readonly Stretch[];
};

/** Whether offers may be made at `nowMs`, and when that changes. Without windows, offers are always allowed. */
export function windowsAt(windows: readonly Window[], nowMs: number): WindowState {
  if (windows.length === 0) return { open: true, closesMs: null };
  const [first] = spansFrom(windows, nowMs);
  if (first === undefined) return { open: false, opensMs: null };
  return first.fromMs <= nowMs ? { open: true, closesMs: first.toMs } : { open: false, opensMs: first.fromMs };
}

/** The merged spans in which any window is open: the current one and those that begin within two weeks, in order. */
export const spansFrom = (windows: readonly Window[], nowMs: number): Span[] =>
  merge(windows.flatMap((window) => windowDays(window, nowMs).flatMap(({ spans }) => spans))).filter(
    ({ toMs }) => toMs > nowMs,
  );

/** Every day on which the window starts, from two days before `nowMs` to two weeks after, in order. */
export function windowDays(window: Window, nowMs: number): WindowDay[] {
  const { days, start, end, timezone } = window;
  const stretches = stretchesOf(timezone, nowMs);
  const today = Math.floor((nowMs + offsetAt(IANAZone.create(timezone), nowMs)) / DAY_MS);
  const from = minuteOf(start) * MINUTE_MS;
  const to = minuteOf(end) * MINUTE_MS + (minuteOf(end) <= minuteOf(start) ? DAY_MS : 0);
  const found: WindowDay[] = [];
  for (let day = today - LOOK_BACK_DAYS; day <= today + LOOK_AHEAD_DAYS; day += 1) {
    if (!days.includes(weekdayOf(day))) continue;
    const clock = { fromMs: day * DAY_MS + from, toMs: day * DAY_MS + to };
    found.push({ window, clock, spans: instantsOf(clock, stretches), stretches });
  }
  return found;
}

export const minuteOf = (clock: string): number => {
  const [hour = 0, minute = 0] = clock.split(":").map(Number);
  return hour * 60 + minute;
};
/** 1970-01-01 was a Thursday. */
const weekdayOf = (day: number): (typeof DAYS)[number] => DAYS[(((day + 3) % 7) + 7) % 7] ?? "mon";

function instantsOf(clock: Span, stretches: readonly Stretch[]): Span[] {
  const spans = stretches.flatMap(({ fromMs, toMs, offsetMs }): Span[] => {
    const span = { fromMs: Math.max(fromMs, clock.fromMs - offsetMs), toMs: Math.min(toMs, clock.toMs - offsetMs) };
    return span.toMs > span.fromMs ? [span] : [];
  });
  return merge(spans);
}

/** The UTC offsets of a zone around `nowMs`, for a period that covers all days of `windowDays`. */
function stretchesOf(timezone: string, nowMs: number): Stretch[] {
  const zone = IANAZone.create(timezone);
  const endMs = nowMs + (LOOK_AHEAD_DAYS + 3) * DAY_MS;
  let atMs = nowMs - (LOOK_BACK_DAYS + 3) * DAY_MS;
  let current: Stretch = { fromMs: atMs, toMs: endMs, offsetMs: offsetAt(zone, atMs) };
  const stretches = [current];
  while (atMs < endMs) {
    const nextMs = Math.min(atMs + STEP_MS, endMs);
    const offsetMs = offsetAt(zone, nextMs);
    if (offsetMs !== current.offsetMs) {
      const changeMs = changeBetween(zone, atMs, nextMs);
      current.toMs = changeMs;
      current = { fromMs: changeMs, toMs: endMs, offsetMs };
      stretches.push(current);
    }
    atMs = nextMs;
  }
  return stretches;
}

/** Offsets in minutes, by zone and step. Each lookup in a zone formats a date, which is slow. */
const samples = new Map<string, number>();
const MAX_SAMPLES = 10_000;

function sampleAt(zone: IANAZone, step: number): number {
  const key = `${zone.name} ${step}`;
  const known = samples.get(key);
  if (known !== undefined) return known;
  if (samples.size >= MAX_SAMPLES) samples.clear();
  const offset = zone.offset(step * STEP_MS);
  samples.set(key, offset);
  return offset;
}

function offsetAt(zone: IANAZone, ms: number): number {
  const step = Math.floor(ms / STEP_MS);
  const before = sampleAt(zone, step);
  return (before === sampleAt(zone, step + 1) ? before : zone.offset(ms)) * MINUTE_MS;
}

/** The first instant of the offset that applies at `high`. */
function changeBetween(zone: IANAZone, low: number, high: number): number {
  const after = offsetAt(zone, high);
  let [before, since] = [low, high];
  while (since - before > 1) {
    const middle = Math.floor((before + since) / 2);
    if (offsetAt(zone, middle) === after) since = middle;
    else before = middle;
  }
  return since;
}

function merge(spans: readonly Span[]): Span[] {
  const merged: Span[] = [];
  for (const span of spans.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = merged.at(-1);
    if (last !== undefined && span.fromMs <= last.toMs) last.toMs = Math.max(last.toMs, span.toMs);
    else merged.push({ ...span });
  }
  return merged;
}
