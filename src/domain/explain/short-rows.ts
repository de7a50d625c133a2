/**
 * Filters a rollout's targets, and computes facets: the number of rows for each value, with all other filters applied.
 */
import type { Direction, Phase } from "../rollout/phases.ts";

/** `ord` is the target's position in the plan. `sinceMs` is a Unix time. */
export type ShortRow = {
  ord: number;
  id: string;
  host: string;
  wave: number | null;
  phase: Phase;
  sinceMs: number;
  failureClass: string | null;
  step: string | null;
  offline: boolean;
  failure: boolean;
  direction: Direction;
};
export type RowFilter = {
  phases?: readonly Phase[] | undefined;
  waves?: readonly (number | null)[] | undefined;
  classes?: readonly string[] | undefined;
  steps?: readonly string[] | undefined;
  /** A case-insensitive substring of the host name. */
  host?: string | undefined;
  offline?: boolean | undefined;
  failure?: boolean | undefined;
  direction?: Direction | undefined;
  /** Only these hosts. */
  ids?: readonly string[] | undefined;
};
type Facet<T> = { value: T; count: number }[];
export type Facets = {
  phase: Facet<Phase>;
  wave: Facet<number | null>;
  failureClass: Facet<string>;
  step: Facet<string>;
  offline: number;
  failure: number;
};
export type Sifted = { rows: ShortRow[]; matching: number; facets: Facets };

/** One bit for each filter with a facet. A row's bit is set if that filter excludes it. */
const BITS = { phase: 1, wave: 2, failureClass: 4, step: 8, offline: 16, failure: 32, other: 64 } as const;

/**
 * Returns up to `limit` matching rows after `afterOrd`. The facets and `matching` cover all pages. `all` must be in
 * plan order.
 */
export function siftRows(
  all: readonly ShortRow[],
  filter: RowFilter,
  { afterOrd, limit }: { afterOrd: number; limit: number },
): Sifted {
  const against = checkBy(filter);
  const [phase, wave, failureClass, step] = [tally<Phase>(), tally<number | null>(), tally<string>(), tally<string>()];
  const sifted = { rows: [] as ShortRow[], matching: 0, offline: 0, failure: 0 };
  for (const row of all) {
    const bits = against(row);
    if ((bits & ~BITS.phase) === 0) phase.add(row.phase);
    if ((bits & ~BITS.wave) === 0) wave.add(row.wave);
    if ((bits & ~BITS.failureClass) === 0 && row.failureClass !== null) failureClass.add(row.failureClass);
    if ((bits & ~BITS.step) === 0 && row.step !== null) step.add(row.step);
    if ((bits & ~BITS.offline) === 0 && row.offline) sifted.offline += 1;
    if ((bits & ~BITS.failure) === 0 && row.failure) sifted.failure += 1;
    if (bits !== 0) continue;
    sifted.matching += 1;
    if (row.ord > afterOrd && sifted.rows.length < limit) sifted.rows.push(row);
  }
  const { rows, matching, offline, failure } = sifted;
  const facets = { phase: phase.list(), wave: wave.list(), failureClass: failureClass.list(), step: step.list() };
  return { rows, matching, facets: { ...facets, offline, failure } };
}

/** The returned function gives the `BITS` of the filters that exclude a row, or 0 if the row matches. */
function checkBy(filter: RowFilter): (row: ShortRow) => number {
  const { phases, waves, classes, steps, host, offline, failure, direction, ids } = filter;
  const part = host?.toLowerCase();
  const only = ids === undefined ? undefined : new Set(ids);
  return (row) =>
    (phases === undefined || phases.includes(row.phase) ? 0 : BITS.phase) |
    (waves === undefined || waves.includes(row.wave) ? 0 : BITS.wave) |
    (classes === undefined || (row.failureClass !== null && classes.includes(row.failureClass))
      ? 0
      : BITS.failureClass) |
    (steps === undefined || (row.step !== null && steps.includes(row.step)) ? 0 : BITS.step) |
    (offline === undefined || row.offline === offline ? 0 : BITS.offline) |
    (failure === undefined || row.failure === failure ? 0 : BITS.failure) |
    (direction === undefined || row.direction === direction ? 0 : BITS.other) |
    ((part === undefined || row.host.toLowerCase().includes(part)) && (only === undefined || only.has(row.id))
      ? 0
      : BITS.other);
}

function tally<T>() {
  const counts = new Map<T, number>();
  return {
    add: (value: T): void => void counts.set(value, (counts.get(value) ?? 0) + 1),
    list: (): Facet<T> => Array.from(counts, ([value, count]) => ({ value, count })),
  };
}
