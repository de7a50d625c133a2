/**
 * Reads the state of myriarchd's roles from its startup log. myriarchd restarts a failed role forever, so the
 * quickstart must detect the failure itself.
 */

type Entry = { msg?: unknown; role?: unknown; code?: unknown; signal?: unknown; backoffMs?: unknown };

function entryOf(line: string): Entry {
  try {
    return line.startsWith("{") ? (JSON.parse(line) as Entry) : {};
  } catch {
    return {}; // two processes wrote at the same time
  }
}

export const isWorkerReady = (lines: readonly string[]): boolean =>
  lines.some((line) => entryOf(line).msg === "worker ready");

/**
 * Describes the most recent exit of a role, if any, from the supervising process's log entry and the error that the
 * role printed before it.
 */
export function roleFailure(lines: readonly string[]): string | undefined {
  const at = lines.findLastIndex((line) => entryOf(line).role !== undefined && entryOf(line).backoffMs !== undefined);
  if (at === -1) return undefined;
  const { role, code, signal } = entryOf(lines[at] ?? "");
  const printed = lines.slice(0, at).filter((line) => line.trim() !== "" && !line.startsWith("{"));
  const cause =
    printed.findLast((line) => line.startsWith("myriarchd: "))?.slice("myriarchd: ".length) ??
    printed.slice(-15).join("\n");
  const how = typeof signal === "string" ? signal : `exit code ${String(code)}`;
  return `its ${String(role)} process exited (${how})${cause === "" ? "" : `: ${cause}`}`;
}
