/** The data of a time chart. `null` is a missing measurement: it is drawn as a gap, never as zero. */
import type { Tone } from "../../format/status.ts";

export type Values = readonly (number | null)[];
export type Series = { label: string; values: Values; tone?: Tone | undefined; color?: number | undefined };
export type Marker = { at: number; label: string };
export type ChartData = {
  /** Milliseconds, ascending. */
  times: readonly number[];
  series: readonly Series[];
  stacked: boolean;
  stepped: boolean;
  markers: readonly Marker[];
  /** For each of `times`: its values are only a minimum. */
  incomplete: readonly boolean[];
  height: number;
};

/** Converts series to cumulative values, so that each is drawn on top of the previous ones. */
export function stack(series: readonly Values[]): Values[] {
  const totals: number[] = [];
  return series.map((values) =>
    values.map((value, index) => (value === null ? null : (totals[index] = (totals[index] ?? 0) + value))),
  );
}

/** The indexes of values between two gaps, which no line would show. */
export const isolatedPoints = (values: Values): number[] =>
  values.flatMap((value, index) =>
    value !== null && (values[index - 1] ?? null) === null && (values[index + 1] ?? null) === null ? [index] : [],
  );

/** The times over which a line touches an incomplete point. */
export function incompleteSpans({ times, incomplete }: Pick<ChartData, "times" | "incomplete">): [number, number][] {
  const spans: [number, number][] = [];
  for (const [index, at] of times.entries()) {
    if (incomplete[index] !== true) continue;
    const [from, to, last] = [times[index - 1] ?? at, times[index + 1] ?? at, spans.at(-1)];
    if (last !== undefined && last[1] >= from) last[1] = to;
    else spans.push([from, to]);
  }
  return spans;
}

export const valueText = (value: number | null | undefined, format: (value: number) => string): string =>
  value === null || value === undefined ? "no data" : format(value);

/** Describes one series for a screen reader. */
export function describeSeries({ label, values }: Series, format: (value: number) => string): string {
  const known = values.filter((value) => value !== null);
  if (known.length === 0) return `${label}: no data`;
  const range = `minimum ${format(Math.min(...known))}, maximum ${format(Math.max(...known))}`;
  return `${label}: first ${valueText(values[0], format)}, latest ${valueText(values.at(-1), format)}, ${range}`;
}
