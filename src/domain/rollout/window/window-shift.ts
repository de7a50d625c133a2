/** Describes how a daylight saving change affects a window, since users plan by the hours in the policy. */
import { DateTime } from "luxon";
import { lengthText } from "../../explain/explain-time.ts";
import type { Window } from "../policy.ts";
import { windowDays, type Span, type Stretch, type WindowDay } from "./windows.ts";

/**
 * Describes how a clock change, such as daylight saving, alters this window's length, or skips a window between `nowMs`
 * and its opening. Returns null if there is no such effect.
 */
export function shiftText(windows: readonly Window[], nowMs: number, { fromMs, toMs }: Span): string | null {
  const days = windows.flatMap((window) => windowDays(window, nowMs));
  const said = days.flatMap((day): string[] => {
    if (day.spans.length === 0) {
      const atMs = gapOf(day)?.atMs;
      return atMs !== undefined && nowMs < atMs && atMs < toMs ? [leftOutText(day)] : [];
    }
    const isPart = day.spans.some((span) => span.fromMs < toMs && fromMs < span.toMs);
    return isPart ? changedText(day) : [];
  });
  const sentences = Array.from(new Set(said));
  return sentences.length === 0 ? null : sentences.join("; ");
}

const leftOutText = ({ clock, window }: WindowDay): string =>
  `the window on ${dayText(clock.fromMs)} does not open because the clocks in ${window.timezone} skip it`;

function changedText(day: WindowDay): string[] {
  const { clock, spans } = day;
  const isMs = spans.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0);
  const saysMs = clock.toMs - clock.fromMs;
  const parts = spans.length > 1 ? ` in ${spans.length} parts` : "";
  const length = `the window is open for ${lengthText(isMs)}${parts} instead of ${lengthText(saysMs)}`;
  if (isMs === saysMs) return [];
  if (isMs > saysMs) return [`${twiceText(day)} because the clocks go back, so ${length}`];
  const gap = gapOf(day);
  const missing = [clock.fromMs, clock.toMs].find((ms) => gap !== undefined && gap.fromMs <= ms && ms < gap.toMs);
  if (missing === undefined) return [`the clocks go forward, so ${length}`];
  return [`${hourText(missing)} does not exist on ${dayText(missing)} because the clocks go forward`];
}

function twiceText({ clock, stretches }: WindowDay): string {
  const again = changesOf(stretches).find(
    ({ byMs, fromMs, toMs }) => byMs < 0 && fromMs < clock.toMs && clock.fromMs < toMs,
  );
  return again === undefined
    ? "part of the window occurs twice"
    : `${hourText(again.fromMs)} to ${hourText(again.toMs)} occurs twice on ${dayText(again.fromMs)}`;
}

/** The clock change that skips part of this window, if any. */
const gapOf = ({ clock, stretches }: WindowDay): Change | undefined =>
  changesOf(stretches).find(({ byMs, fromMs, toMs }) => byMs > 0 && fromMs < clock.toMs && clock.fromMs < toMs);

/** The local hours that a clock change at `atMs` skips (`byMs` above zero) or repeats (below zero). */
type Change = Span & { byMs: number; atMs: number };

const changesOf = (stretches: readonly Stretch[]): Change[] =>
  stretches.slice(1).map(({ fromMs: atMs, offsetMs }, i) => {
    const before = stretches[i]?.offsetMs ?? offsetMs;
    const [low, high] = [Math.min(before, offsetMs), Math.max(before, offsetMs)];
    return { fromMs: atMs + low, toMs: atMs + high, byMs: offsetMs - before, atMs };
  });

const hourText = (clockMs: number): string =>
  DateTime.fromMillis(clockMs, { zone: "utc", locale: "en-US" }).toFormat("HH:mm");
const dayText = (clockMs: number): string =>
  DateTime.fromMillis(clockMs, { zone: "utc", locale: "en-US" }).toFormat("yyyy-MM-dd");
