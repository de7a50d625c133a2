/** Parses a line of a collector's log, or the supervisor's copy of it, in JSON or console encoding. */
import { parseObject } from "./wire.ts";

/** `atMs` is the line's own Unix time. */
export type CollectorRecord = { atMs: number; level: unknown; msg: string; fields: Readonly<Record<string, unknown>> };

/** Anchored, because a `debug` exporter can print the log lines of other collectors. */
const CONSOLE_RECORD = /^(\S+)\t(info|warn|error)\t(?:\S+\t)?([^\t]+)\t(\{.*)/s;
const CONSOLE_PASSTHROUGH = /^\S+\t(?:info|error)\t(?:\w+\.)?collector\t\S+\t/;

export function recordIn(line: string): CollectorRecord | undefined {
  const own = withoutSupervisor(line);
  const [, time, level, message, json] = CONSOLE_RECORD.exec(own) ?? [];
  const fields = parseObject(json ?? own) ?? {};
  const [ts, msg] = [time ?? fields["ts"], message ?? fields["msg"]];
  // oxlint-disable-next-line no-restricted-globals -- parsing reads no clock, and Luxon would cost the updater memory
  const atMs = typeof ts === "number" ? ts * 1_000 : Date.parse(typeof ts === "string" ? ts : "");
  return typeof msg === "string" && Number.isFinite(atMs)
    ? { atMs, level: level ?? fields["level"], msg, fields }
    : undefined;
}

/** The collector's own line if `line` is the supervisor's copy of one, otherwise `line`. */
export function withoutSupervisor(line: string): string {
  const { logger, msg } = (line.startsWith("{") ? parseObject(line) : undefined) ?? {};
  const isCopy = typeof logger === "string" && logger.endsWith("collector") && typeof msg === "string";
  return isCopy ? msg : line.replace(CONSOLE_PASSTHROUGH, "");
}
