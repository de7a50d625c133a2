/** Geometry of the host grid. A wave is drawn with one path per cell kind, however many hosts it has. Pure. */
import type { Phase } from "../../api/api-types.ts";
import { PHASES } from "../../format/counts.ts";
import { statusOf, type Tone } from "../../format/status.ts";
import type { Direction, Row } from "./targets.ts";

/** `shape` is an SVG path in a box of 10 by 10. Every kind has its own, so color is not the only signal. */
export type CellKind = {
  id: string;
  label: string;
  tone: Tone;
  shape: string;
  phases: readonly Phase[];
  direction?: Direction;
};

const ACTIVE = PHASES.filter((phase) => statusOf(phase).tone === "run");

export const CELL_KINDS: readonly CellKind[] = [
  {
    id: "succeeded",
    label: "Updated",
    tone: "ok",
    shape: "M1 1h8v8H1z",
    phases: ["succeeded"],
    direction: "forward",
  },
  {
    id: "health_wait",
    label: "Health wait",
    tone: "wait",
    shape: "M1 5a4 4 0 108 0 4 4 0 10-8 0M3 5a2 2 0 114 0 2 2 0 11-4 0",
    phases: ["health_wait"],
  },
  {
    id: "updating",
    label: "Updating",
    tone: "run",
    shape: "M1.5 1L9 5 1.5 9z",
    phases: ACTIVE,
    direction: "forward",
  },
  {
    id: "restoring",
    label: "Rollback in progress",
    tone: "run",
    shape: "M1 1.5h8L5 9z",
    phases: ACTIVE,
    direction: "back",
  },
  {
    id: "failed",
    label: "Failed",
    tone: "fail",
    shape: "M2.4.6L5 3.2 7.6.6l1.8 1.8L6.8 5l2.6 2.6-1.8 1.8L5 6.8 2.4 9.4.6 7.6 3.2 5 .6 2.4z",
    phases: ["failed"],
  },
  { id: "rolling_back", label: "Rolling back", tone: "undo", shape: "M8.5 1L1 5l7.5 4z", phases: ["rolling_back"] },
  { id: "rolled_back", label: "Rolled back", tone: "undo", shape: "M5 .5L9.5 5 5 9.5.5 5z", phases: ["rolled_back"] },
  {
    id: "restored",
    label: "Rollback succeeded",
    tone: "undo",
    shape: "M1 1h8v8H1zM3 3v4h4V3z",
    phases: ["succeeded"],
    direction: "back",
  },
  { id: "cancelled", label: "Cancelled", tone: "idle", shape: "M1 4h8v2H1z", phases: ["cancelled"] },
  {
    id: "pending",
    label: "Pending",
    tone: "idle",
    shape: "M2.5 5a2.5 2.5 0 105 0 2.5 2.5 0 10-5 0",
    phases: ["pending"],
  },
];

const kindsFor = (direction: Direction): ReadonlyMap<Phase, CellKind> =>
  new Map(
    CELL_KINDS.filter((kind) => (kind.direction ?? direction) === direction).flatMap((kind) =>
      kind.phases.map((phase) => [phase, kind] as const),
    ),
  );
const KINDS = { forward: kindsFor("forward"), back: kindsFor("back") };

export const kindOf = ({ phase, direction }: Pick<Row, "phase" | "direction">): CellKind | undefined =>
  KINDS[direction].get(phase);

/** The kinds that occur, in legend order. */
export function countKinds(rows: readonly Row[]): { kind: CellKind; count: number }[] {
  const counts = new Map<CellKind | undefined, number>();
  for (const row of rows) counts.set(kindOf(row), (counts.get(kindOf(row)) ?? 0) + 1);
  return CELL_KINDS.map((kind) => ({ kind, count: counts.get(kind) ?? 0 })).filter(({ count }) => count > 0);
}

export type WaveRows = { wave: number | null; rows: Row[] };

/** Hosts without a wave come last. Hosts stay in plan order, so a cell does not move when its phase changes. */
export const groupByWave = (rows: readonly Row[]): WaveRows[] =>
  Array.from(
    Map.groupBy(rows, ({ wave }) => wave),
    ([wave, members]) => ({ wave, rows: members }),
  ).toSorted((a, b) => (a.wave ?? Infinity) - (b.wave ?? Infinity));

export type Layout = { cell: number; columns: number; height: number };
const PREFERRED_HEIGHT = 120;
const MAX_CELL = 20;
/** Shapes are hard to tell apart below 6 px. Hosts without a wave have not started, so their cells can be smaller. */
const MIN_CELL = { started: 6, waiting: 3 };

export function layoutOf({ wave, rows }: WaveRows, width: number): Layout {
  const fitting = Math.floor(Math.sqrt((width * PREFERRED_HEIGHT) / rows.length));
  const cell = Math.max(wave === null ? MIN_CELL.waiting : MIN_CELL.started, Math.min(MAX_CELL, fitting));
  const columns = Math.max(1, Math.floor(width / cell));
  return { cell, columns, height: Math.ceil(rows.length / columns) * cell };
}

export const positionOf = (index: number, { cell, columns }: Layout): { x: number; y: number } => ({
  x: (index % columns) * cell,
  y: Math.floor(index / columns) * cell,
});

/** The index of the cell at a point, or -1 outside the columns. */
export function indexAt(x: number, y: number, { cell, columns }: Layout): number {
  const column = Math.floor(x / cell);
  return column < 0 || column >= columns || y < 0 ? -1 : Math.floor(y / cell) * columns + column;
}

export type Area = { kind: CellKind; isDimmed: boolean; path: string };

/** Joins equal neighbors in a line into one rectangle. Hosts that are not in `matching` are dimmed; null dims none. */
export function areasOf(rows: readonly Row[], layout: Layout, matching: ReadonlySet<string> | null): Area[] {
  const areas = new Map<string, Area>();
  const kinds = rows.map(kindOf);
  const dimmed = rows.map(({ id }) => matching !== null && !matching.has(id));
  let start = 0;
  for (let end = 1; end <= rows.length; end += 1) {
    const [kind, isDimmed = false] = [kinds[start], dimmed[start]];
    if (end < rows.length && end % layout.columns !== 0 && kinds[end] === kind && dimmed[end] === isDimmed) continue;
    if (kind !== undefined) {
      const key = `${kind.id} ${isDimmed}`;
      const area = areas.get(key) ?? { kind, isDimmed, path: "" };
      const { x, y } = positionOf(start, layout);
      area.path += `M${x} ${y}h${(end - start) * layout.cell}v${layout.cell}H${x}z`;
      areas.set(key, area);
    }
    start = end;
  }
  return [...areas.values()];
}
