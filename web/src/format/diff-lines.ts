/** A unified diff as rows with the line numbers of both sides. Pure. */

export type DiffRow =
  | { kind: "gap"; text: string }
  | { kind: "same" | "added" | "removed"; from: number | null; to: number | null; text: string };

const HUNK = /^@@ -(\d+)(?:,\d+)? \+(\d+)(?:,\d+)? @@/;

/** Rows of every hunk in order; the file header is skipped. A diff that was cut short still parses. */
export function diffRows(diff: string): DiffRow[] {
  const rows: DiffRow[] = [];
  let from = 0;
  let to = 0;
  let inHunk = false;
  for (const line of diff.split("\n")) {
    const hunk = HUNK.exec(line);
    if (hunk !== null) {
      from = Number(hunk[1]);
      to = Number(hunk[2]);
      inHunk = true;
      rows.push({ kind: "gap", text: hunk[0] });
      continue;
    }
    // Skip the file header, the empty last line and "\ No newline at end of file".
    if (!inHunk || line === "" || line.startsWith("\\")) continue;
    const text = line.slice(1);
    if (line.startsWith("+")) rows.push({ kind: "added", from: null, to: to++, text });
    else if (line.startsWith("-")) rows.push({ kind: "removed", from: from++, to: null, text });
    else rows.push({ kind: "same", from: from++, to: to++, text });
  }
  return rows;
}

/** Counts the added and removed rows, such as `+3 −1`. */
export const changed = (rows: readonly DiffRow[]): string =>
  `+${rows.filter(({ kind }) => kind === "added").length} −${rows.filter(({ kind }) => kind === "removed").length}`;
