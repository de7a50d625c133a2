/** The validation warnings that a revision adds. */
import type { Issue } from "../gitops/issue-codes.ts";

/**
 * Identifies a warning without its position, because an unrelated edit can move it to another line, list index or file.
 */
const keyOf = ({ code, kind, name, file, path, message }: Issue): string =>
  JSON.stringify([code, kind, name ?? file, path, message]).replaceAll(/\[\d+\]|\bline \d+/g, "");

export function newWarnings(before: readonly Issue[], after: readonly Issue[]): Issue[] {
  const known = Map.groupBy(before, keyOf);
  return after.filter((it) => it.severity === "warning" && known.get(keyOf(it))?.pop() === undefined);
}
