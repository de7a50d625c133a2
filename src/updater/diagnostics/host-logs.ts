/** The logs that operators may read. Their locations come from the host's own configuration, never from a request. */
import { inOrder, linesOf, type LogRecord } from "../../domain/diagnostics/log-lines.ts";
import type { LogLine, LogSource } from "../../domain/diagnostics/wire.ts";
import { parseObject } from "../../domain/data-flow/wire.ts";
import { systemClock } from "../clock.ts";
import { fileTail } from "../data-flow/log-tail.ts";
import { runProgram } from "../host/run-program.ts";
import type { Log } from "../host/service.ts";

/** Returns the records oldest first. Throws if the log cannot be read. */
export type ReadLog = () => Promise<LogRecord[]>;
export type HostLogs = Readonly<Record<LogSource, ReadLog>>;

const MAX_RECORDS = 2_000;
const MAX_JOURNAL_BYTES = 4 * 1024 ** 2;
const JOURNAL_TIMEOUT_MS = 5_000;
const OWN_RECORDS = 200;
const OWN_CHARS = 256 * 1024;

export async function readLogs(logs: HostLogs): Promise<{ lines: LogLine[]; warnings: string[] }> {
  const warnings: string[] = [];
  const read = async (source: LogSource): Promise<LogLine[]> => {
    try {
      return linesOf(await logs[source](), source);
    } catch (error) {
      warnings.push(`cannot read the ${source}'s log: ${(error as Error).message}`);
      return [];
    }
  };
  return {
    lines: inOrder((await Promise.all([read("collector"), read("supervisor"), read("updater")])).flat()),
    warnings,
  };
}

export const fileLog =
  (path: string): ReadLog =>
  async () =>
    (await fileTail(path)()).text
      .split(/\r?\n/)
      .slice(-MAX_RECORDS)
      .map((text) => ({ text }));

export const journalLog =
  (unit: string): ReadLog =>
  async () => {
    // Newest first, so that a limit drops the oldest records.
    const args = [
      "--no-pager",
      "--quiet",
      "--all",
      "--reverse",
      "--output=json",
      `--lines=${MAX_RECORDS}`,
      `--unit=${unit}`,
    ];
    const keep = { stream: "stdout", maxBytes: MAX_JOURNAL_BYTES } as const;
    const { code, output } = await runProgram(
      { file: "journalctl", args, timeoutMs: JOURNAL_TIMEOUT_MS, keep },
      systemClock,
    );
    if (code !== 0) throw new Error(code === null ? "journalctl timed out" : `journalctl exited with code ${code}`);
    return output.split("\n").toReversed().flatMap(journalRecord);
  };

function journalRecord(line: string): LogRecord[] {
  const { MESSAGE: message, __REALTIME_TIMESTAMP: micros } = parseObject(line) ?? {};
  // A message with control characters is an array of bytes.
  const text = Array.isArray(message) ? Buffer.from(message as number[]).toString("utf8") : message;
  return typeof text === "string" ? [{ text, atMs: Number(micros) / 1_000 }] : [];
}

/** Keeps the updater's latest records in memory, because it cannot read its own standard error. */
export function recordLog(log: Log): { log: Log; read: ReadLog } {
  const records: LogRecord[] = [];
  let chars = 0;
  const recording = (level: keyof Log) => (fields: object, msg: string) => {
    log[level](fields, msg);
    const text = JSON.stringify({ ...fields, level, msg }, (_, value: unknown) =>
      typeof value === "bigint" || value instanceof Error ? String(value) : value,
    );
    records.push({ text, atMs: Number(systemClock.nowNanos() / 1_000_000n) });
    chars += text.length;
    while (records.length > OWN_RECORDS || chars > OWN_CHARS) chars -= records.shift()?.text.length ?? 0;
  };
  return {
    log: { info: recording("info"), warn: recording("warn"), error: recording("error") },
    read: async () => records,
  };
}
