/** What myrctl writes: tables for people, JSON and YAML for programs. */
import { widthOf } from "./terminal.ts";

export type Output = {
  out: (text: string) => void;
  err: (text: string) => void;
  /** Standard output is a terminal: colours are welcome. */
  isTerminal?: boolean;
  /** Of that terminal. */
  columns?: number;
  rows?: number;
  /** Everything on standard input. */
  input?: () => Promise<string>;
};

export type Column<T> = [title: string, of: (row: T) => string | number | null | undefined];

/** Columns that a line may take; without it nothing is cut, as in a pipe. */
export type Fit = number | undefined;

const GAP = 2;

/** A table with aligned columns; says so in words when there is nothing. With `fit` it is never wider than that. */
export function table<T>(rows: readonly T[], columns: readonly Column<T>[], none: string, fit?: Fit): string {
  if (rows.length === 0) return none;
  const cells = [columns.map(([title]) => title), ...rows.map((row) => columns.map(([, of]) => plain(of(row))))];
  const natural = columns.map((_, column) => Math.max(...cells.map((line) => widthOf(line[column] ?? ""))));
  const least = columns.map(([title], column) => Math.min(natural[column] ?? 0, Math.max(title.length, MIN_CELL)));
  const widths = fit === undefined ? natural : shrink(natural, least, fit - GAP * (columns.length - 1));
  if (widths === undefined) return blocks(cells, fit ?? 0);
  return cells.map((line) => lineOf(line, widths)).join("\n");
}

const lineOf = (line: readonly string[], widths: readonly number[]): string =>
  line
    .map((cell, column) => {
      const shown = cut(cell, widths[column] ?? 0);
      return shown + " ".repeat(Math.max(0, (widths[column] ?? 0) - widthOf(shown)));
    })
    .join(" ".repeat(GAP))
    .trimEnd();

/** Of a cell that is cut this much stays readable. */
const MIN_CELL = 8;

/** The widest columns give first, none more than it may; undefined when even that is too wide. */
function shrink(natural: readonly number[], least: readonly number[], room: number): number[] | undefined {
  const widths = [...natural];
  let over = widths.reduce((sum, width) => sum + width, 0) - room;
  while (over > 0) {
    const givers = widths.flatMap((width, column) => (width > (least[column] ?? 0) ? [column] : []));
    if (givers.length === 0) return undefined;
    const widest = Math.max(...givers.map((column) => widths[column] ?? 0));
    for (const column of givers)
      if (over > 0 && widths[column] === widest) {
        widths[column] = widest - 1;
        over -= 1;
      }
  }
  return widths;
}

/** One row below the other, a line for each cell: for terminals too narrow for the table. */
function blocks([titles = [], ...rows]: readonly string[][], fit: number): string {
  const indent = Math.max(...titles.map((title) => title.length));
  const room = Math.max(MIN_CELL, fit - indent - GAP);
  return rows
    .map((row) =>
      row.map((cell, column) => `${(titles[column] ?? "").padEnd(indent + GAP)}${cut(cell, room)}`).join("\n"),
    )
    .join("\n\n");
}

/** Sentences are cut at the end; names in the middle, for they differ at both ends. */
export function cut(text: string, width: number): string {
  if (widthOf(text) <= width) return text;
  if (width <= 1) return "…".slice(0, width);
  const isName = !text.includes(" ");
  const tail = isName ? Math.floor((width - 1) / 2) : 0;
  return `${take(text, width - 1 - tail)}…${tail === 0 ? "" : take(text, tail, true)}`;
}

/** So much of the beginning, or of the end, as fits into `width` columns. */
function take(text: string, width: number, fromEnd = false): string {
  const parts = Array.from(text);
  let taken = "";
  for (
    let next = fromEnd ? parts.pop() : parts.shift();
    next !== undefined;
    next = fromEnd ? parts.pop() : parts.shift()
  ) {
    const longer = fromEnd ? next + taken : taken + next;
    if (widthOf(longer) > width) break;
    taken = longer;
  }
  return taken;
}

/** Texts of hosts may hold anything: control characters never reach a terminal. */
export const plain = (value: string | number | null | undefined): string =>
  // oxlint-disable-next-line no-control-regex -- exactly those are replaced
  String(value ?? "-").replaceAll(/[\u0000-\u001f\u007f-\u009f]/g, "\uFFFD");

/** `1 node`, `3 nodes`. */
export const plural = (count: number, one: string, many = `${one}s`): string => `${count} ${count === 1 ? one : many}`;

/** Bytes for people: `812 B`, `14.2 MiB`, `3.1 GiB`. */
export function sizeText(bytes: number): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const power = Math.min(units.length - 1, Math.max(0, Math.floor(Math.log2(Math.max(1, Math.abs(bytes))) / 10)));
  const value = bytes / 1024 ** power;
  return `${power === 0 ? value : value.toFixed(1)} ${units[power]}`;
}

/** `2026-11-29T02:14:07.123Z` → `2026-11-29 02:14:07Z`. */
export const shortTime = (time: string | null): string =>
  time === null ? "-" : time.replace("T", " ").replace(/\.\d+Z$/, "Z");
