/**
 * An agent's error as the server stores and shows it. A supervisor can append the tail of the collector's log, which
 * may contain telemetry and expanded `${env:X}` values. Only the cause is taken from it, redacted; the tail is never
 * stored.
 */
import { boundedText } from "../updater/step-error.ts";
import { isMap } from "./config-compare.ts";
import { harmlessAddress } from "../secrets/harmless.ts";
import { redactLogText } from "../secrets/logs.ts";
import { maskInText } from "../secrets/mask.ts";

/** This hint is stored with the error, so it must suit systemd, Windows and containers alike. */
export const SEE_HOST_LOG = "for the cause, run `myrctl logs HOST`, or read the supervisor's log on the host";

/** The supervisor sometimes closes the collector's output before it has read the error. Then no log has the cause. */
export const RETRY_FOR_CAUSE = "if the cause is missing there, the supervisor lost it: retry the rollout";

/**
 * Marks where the collector's output begins in a supervisor's error, after an exit or a failed `agent.validate_config`
 * run.
 */
const TAIL_MARK = /\nCollector log tail:\n|(?<=validation failed: exit status \d{1,3}), output: /;
/** The errors that a supervisor reports when it knows only that the collector did not start. */
const WITHOUT_CAUSE = /^(?:Agent (?:process (?:PID=\d+ )?)?exited unexpectedly|Config apply timeout exceeded)/;
const MAX_TEXT_CHARS = 2_000;
const MAX_HEADLINE_CHARS = 200;
const MAX_CAUSE_CHARS = 600;
/** A supervisor sends up to 1 MiB. The cause is at the end. */
const MAX_READ_CHARS = 64 * 1024;

export function agentErrorText(error: string): string {
  const mark = TAIL_MARK.exec(error);
  if (mark === null) {
    const text = maskInText(error.slice(0, MAX_READ_CHARS)).slice(0, MAX_TEXT_CHARS);
    return WITHOUT_CAUSE.test(text) ? withoutCause(headlineOf(text)) : text;
  }
  const headline = headlineOf(maskInText(error.slice(0, Math.min(mark.index, MAX_HEADLINE_CHARS))));
  const cause = causeIn(
    error
      .slice(mark.index + mark[0].length)
      .slice(-MAX_READ_CHARS)
      .split(/\r?\n/),
  );
  if (cause === undefined) return withoutCause(headline);
  return `${headline}: ${redactedCause(cause)}`;
}

/** As `agentErrorText`, for a health error. Unless a supervisor wrote it, it comes from a component of the collector. */
export const collectorErrorText = (error: string): string =>
  TAIL_MARK.test(error) || WITHOUT_CAUSE.test(error) ? agentErrorText(error) : redactedCause(error);

/** Earlier releases stored a component's error with only its recognized secrets masked. */
export const remaskedError = (stored: string): string => (WITHOUT_CAUSE.test(stored) ? stored : redactedCause(stored));

const URL = /\b[a-z]{1,12}:\/\/[^\s"'`]*[^\s"'`.,:;)]/g;

const redactedCause = (cause: string): string =>
  shortened(redactLogText(wholeWords(cause).replaceAll(URL, harmlessAddress)).replace(/\s+/g, " ").trim());

const withoutCause = (headline: string): string =>
  `${headline}; ${SEE_HOST_LOG}${headline.endsWith("while applying configuration") ? `; ${RETRY_FOR_CAUSE}` : ""}`;

/** Truncates at a word boundary before redaction, because a partial secret might not be recognized. */
const wholeWords = (text: string): string =>
  text.length <= MAX_TEXT_CHARS ? text : `${text.slice(0, text.lastIndexOf(" ", MAX_TEXT_CHARS) + 1)}…`;

const headlineOf = (text: string): string => text.replace(/\. Will restart in a bit\.\.\.$/, "");

/** Go wraps errors from the outside in, so shortening must keep the end, which has the root cause. */
const shortened = (text: string): string =>
  text.length <= MAX_CAUSE_CHARS
    ? text
    : `${boundedText(text, MAX_CAUSE_CHARS / 2)} ${text.slice(1 - MAX_CAUSE_CHARS / 2).toWellFormed()}`;

const DATED = /^\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d /;
const LOG_RECORD = /^(?:\{|\d{4}-\d\d-\d\dT)/;
const NOISE = /(?:'' )?decoding failed due to the following error\(s\):| \(valid values: \[[\w ]*\]\)/g;

/** A collector prints its fatal error twice, after `Error: ` and again, usually after a date. It can span lines. */
function causeIn(lines: readonly string[]): string | undefined {
  const crash = lines.findLast((line) => /^(?:panic|fatal error): /.test(line));
  if (crash !== undefined) return crash;
  const marked = lines.findLastIndex((line) => line.startsWith("Error: "));
  const start = marked >= 0 ? marked : lines.findLastIndex((line) => DATED.test(line));
  if (start < 0) return lines.map(errorOfRecord).findLast((text) => text !== undefined);
  const first = (lines[start] ?? "").replace(/^Error: /, "");
  // The supervisor reads two pipes, so records from stdout can land between the lines of the error.
  const rest = lines.slice(start).filter((line) => !line.startsWith('{"level":'));
  const end = rest.findIndex((line, i) => i > 0 && (line === first || DATED.test(line) || LOG_RECORD.test(line)));
  const text = rest.slice(0, end < 0 ? undefined : end).join("\n");
  return text
    .replace(/^Error: /, "")
    .replace(DATED, "")
    .replace(NOISE, "");
}

/** The message and error of a JSON log record at level error or above. Its other fields can contain telemetry. */
function errorOfRecord(line: string): string | undefined {
  if (!/^\{"level":"(?:error|dpanic|panic|fatal)"/.test(line)) return undefined;
  try {
    const record: unknown = JSON.parse(line);
    const parts = isMap(record) ? [record["msg"], record["error"]].filter((part) => typeof part === "string") : [];
    return parts.length === 0 ? undefined : parts.join(": ");
  } catch {
    return undefined; // the collector died in the middle of the line
  }
}
