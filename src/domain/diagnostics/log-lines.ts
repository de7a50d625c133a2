/** Parses a host's logs into lines, and selects those that are sent to the server. */
import { withoutSupervisor } from "../data-flow/log-record.ts";
import { parseObject } from "../data-flow/wire.ts";
import { LIMITS, MAX_TIME_MS, type LogLine, type LogSource } from "./wire.ts";

export type LogRecord = { text: string; atMs?: number };

/** The supervisor's log may have the collector's lines in it. A line without a time gets that of the line before. */
export function linesOf(records: readonly LogRecord[], log: LogSource): LogLine[] {
  let atMs: number | null = null;
  return records.flatMap((record) => {
    const text = log === "supervisor" ? withoutSupervisor(record.text) : record.text;
    atMs = record.atMs ?? timeOf(record.text) ?? atMs;
    return text.trim() === "" ? [] : { source: text === record.text ? log : "collector", atMs, text: readable(text) };
  });
}

const LEADING_TIME = /^\d{4}-\d\d-\d\dT\S+\t/;

function timeOf(line: string): number | undefined {
  const record = line.startsWith("{") ? parseObject(line) : undefined;
  const time = record?.["ts"] ?? record?.["time"] ?? LEADING_TIME.exec(line)?.[0].trim();
  // oxlint-disable-next-line no-restricted-globals -- parsing reads no clock, and Luxon would cost the updater memory
  const ms = typeof time === "number" ? time * 1_000 : Date.parse(typeof time === "string" ? time : "");
  return ms >= 0 && ms <= MAX_TIME_MS ? ms : undefined;
}

const PINO_LEVELS: Readonly<Record<number, string>> = { 30: "info", 40: "warn", 50: "error", 60: "fatal" };
/** These fields would push the error out of a bounded line. */
const OMITTED = new Set(["ts", "time", "caller", "stacktrace", "resource"]);

/** `LEVEL MESSAGE {FIELDS}` */
function readable(line: string): string {
  const { level, msg, ...fields } = (line.startsWith("{") ? parseObject(line) : undefined) ?? {};
  const name = typeof level === "number" ? PINO_LEVELS[level] : level;
  if (typeof msg !== "string" || typeof name !== "string") return line.replace(LEADING_TIME, "");
  const shown = Object.entries(fields).filter(([key]) => !OMITTED.has(key));
  return `${name} ${msg}${shown.length === 0 ? "" : ` ${JSON.stringify(Object.fromEntries(shown))}`}`;
}

export const inOrder = (lines: readonly LogLine[]): LogLine[] =>
  lines.toSorted((a, b) => (a.atMs ?? 0) - (b.atMs ?? 0));

/** The newest lines that fit into one response. */
export function withinLimit(lines: readonly LogLine[]): LogLine[] {
  let chars = 0;
  return lines.slice(lines.findLastIndex(({ text }) => (chars += text.length) > LIMITS.logChars) + 1);
}

/** The collector logs a failed export that it will retry at level info. */
const PROBLEM = /\b(?:warn|error|fatal|panic|failed|cannot)\b/i;

/** The lines since `fromMs` that best explain a failure: problems first, and of repeated lines only the newest. */
export function explaining(lines: readonly LogLine[], fromMs: number): LogLine[] {
  const recent = lines.filter(({ atMs }) => atMs === null || atMs >= fromMs);
  // Counts and durations vary between repeats. Status codes and ports in a message tell errors apart.
  const keyOf = ({ source, text }: LogLine): string => source + text.replaceAll(/": ?"?[\d.]+/g, "");
  const newest = new Set(new Map(recent.map((line) => [keyOf(line), line])).values());
  const distinct = recent.filter((line) => newest.has(line));
  const ranked = distinct.toSorted((a, b) => Number(PROBLEM.test(a.text)) - Number(PROBLEM.test(b.text)));
  const kept = new Set(ranked.slice(-LIMITS.keptLines));
  return distinct.filter((line) => kept.has(line));
}

type ReadLines = { lines: LogLine[]; warnings: string[] };

/**
 * Drops the lines before `sinceMs`, whose secrets may no longer be known. Lines without a time are dropped too, because
 * they may be older.
 */
export function redactableSince(read: ReadLines, sinceMs: number): ReadLines {
  const lines = read.lines.filter(({ atMs }) => (atMs ?? 0) >= sinceMs);
  if (lines.length === read.lines.length) return read;
  const warning = "earlier lines can be read only on the host, because they may have a value that was replaced since";
  return { lines, warnings: [...read.warnings, warning] };
}
