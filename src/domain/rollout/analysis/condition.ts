/** Compares a query's result with a check's condition, such as `result >= 0.99`. */
import { plural } from "../../plural.ts";

export const CONDITION = /^result *(<=|>=|==|!=|<|>) *(-?\d+(?:\.\d+)?(?:[eE][+-]?\d{1,2})?)$/;

export type Series = { labels: Readonly<Record<string, string>>; value: number };
export type QueryResult = { series: readonly Series[] } | { problem: string };
export type Evaluation = {
  outcome: "passed" | "failed" | "inconclusive";
  /** The value of the series that is furthest from meeting the condition, or closest to missing it. */
  value: number | null;
  message: string;
};

const COMPARE: Record<string, (value: number, limit: number) => boolean> = {
  "<": (value, limit) => value < limit,
  "<=": (value, limit) => value <= limit,
  ">": (value, limit) => value > limit,
  ">=": (value, limit) => value >= limit,
  "==": (value, limit) => value === limit,
  "!=": (value, limit) => value !== limit,
};
const MAX_MESSAGE = 300;
const MAX_LABELS = 120;

/** Every series must meet the condition. One that does not is a failure, even if another has no number. */
export function evaluateResult(condition: string, result: QueryResult): Evaluation {
  if ("problem" in result) return inconclusive(result.problem);
  const [, operator = "", limit = ""] = CONDITION.exec(condition) ?? [];
  const compare = COMPARE[operator];
  if (compare === undefined) return inconclusive(`${condition} is not a condition`);
  const { series } = result;
  const numbers = series
    .filter(({ value }) => Number.isFinite(value))
    .toSorted((a, b) => (operator.startsWith("<") ? b.value - a.value : a.value - b.value));
  const failing = numbers.filter(({ value }) => !compare(value, Number(limit)));
  const [worst] = failing;
  if (worst !== undefined) {
    const share = series.length > 1 ? ` (${failing.length} of ${series.length} series fail)` : "";
    return { outcome: "failed", value: worst.value, message: `${seriesText(worst)}, expected ${condition}${share}` };
  }
  // NaN and infinity usually come from a division by zero, so they say that nothing was measured.
  const unusable = series.find(({ value }) => !Number.isFinite(value));
  if (unusable !== undefined) return inconclusive(`the query returned ${seriesText(unusable)}`);
  const [closest] = numbers;
  if (closest === undefined) return inconclusive("the query returned no series");
  const among = series.length > 1 ? ` (worst of ${plural(series.length, "series", "series")})` : "";
  return { outcome: "passed", value: closest.value, message: `${seriesText(closest)}${among}` };
}

const inconclusive = (problem: string): Evaluation => ({
  outcome: "inconclusive",
  value: null,
  message: oneLine(problem, MAX_MESSAGE),
});

function seriesText({ labels, value }: Series): string {
  const pairs = Object.entries(labels).flatMap(([name, text]) => (name === "__name__" ? [] : [`${name}=${text}`]));
  return pairs.length === 0 ? String(value) : `${value} for {${oneLine(pairs.join(", "), MAX_LABELS)}}`;
}

/** Truncates and sanitizes text from the provider, because it is stored, shown and sent in notifications. */
export function oneLine(text: string, max: number): string {
  const line = text
    .slice(0, max)
    .toWellFormed()
    .replaceAll(/[\p{Cc}\p{Cf}\s]+/gu, " ");
  return text.length > max ? `${line}…` : line;
}
