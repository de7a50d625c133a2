/**
 * The test for traffic of which only a rate is known. It compares some minutes with twice as many before them, and
 * takes its margin from how much that same comparison varied in the host's own past.
 */
import { sumOf } from "../ledger.ts";

/** Items in each minute, oldest first. */
export type History = readonly number[];

/** On public traffic, 2.5 deviations hold about 4 in 100 harmless edits. See docs/reference/scorecard.md. */
export const DEVIATIONS = 2.5;
const FEWEST_MINUTES = 4;
/** A history needs room for this many separate comparisons to show how they vary. */
const FEWEST_COMPARISONS = 3;

/** The change from `expected` to `count` on a scale where halving and doubling are equally large. */
const shiftOf = (count: number, expected: number): number => Math.log((count + 1) / (expected + 1));

const meanOf = (counts: History): number => sumOf(counts, (it) => it) / counts.length;
const rootMeanSquare = (values: readonly number[]): number => Math.sqrt(meanOf(values.map((it) => it ** 2)));
const referenceOf = (history: History, minutes: number): History =>
  history.slice(-Math.max(FEWEST_MINUTES, Math.round(2 * minutes)));

/** The items that the next `minutes` should have. Undefined if the history is too short. */
export const expectedIn = (history: History, minutes: number): number | undefined =>
  history.length < FEWEST_MINUTES ? undefined : minutes * meanOf(referenceOf(history, minutes));

/** The usual size of a shift over `minutes`. */
export function usualShift(history: History, minutes: number): number {
  if (history.length < (FEWEST_COMPARISONS + 1) * Math.ceil(minutes)) return independentShift(history, minutes);
  // A part of a minute may add a whole burst.
  return Math.max(...[Math.floor(minutes), Math.ceil(minutes)].map((it) => pastShift(history, Math.max(1, it))));
}

function pastShift(history: History, minutes: number): number {
  const shifts = Array.from({ length: history.length - 2 * minutes + 1 }, (_, at) => {
    const [before, after] = [history.slice(0, at + minutes), history.slice(at + minutes, at + 2 * minutes)];
    return shiftOf(minutes * meanOf(after), minutes * meanOf(referenceOf(before, minutes)));
  });
  return rootMeanSquare(shifts);
}

/** The standard error if minutes do not depend on each other. */
function independentShift(history: History, minutes: number): number {
  const mean = meanOf(history);
  const variation =
    rootMeanSquare(history.map((it) => it / mean - 1)) * Math.sqrt(history.length / (history.length - 1));
  return variation * Math.sqrt(1 / minutes + 1 / referenceOf(history, minutes).length);
}
