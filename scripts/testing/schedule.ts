/** Decides which test tier starts next. */

/** In cores. Slightly more than the two of the reference machine, because every tier spends time waiting. */
export const CAPACITY = 2.5;
/** The capacity while the cores are idle, as when the running tiers wait for a gate or a download. */
const IDLE_CAPACITY = 3.75;

export type Scheduled = {
  /** Roughly how many cores the tier keeps busy. */
  load: number;
  /** The tier runs only if it can start in time, after all others have started. */
  isOptional?: boolean;
  /** Only tiers with the same value run beside this one. */
  exclusiveGroup?: string;
};

/**
 * The first waiting tier, if it fits beside the running ones or nothing runs. A later one may overtake it only while
 * the cores are idle. Otherwise the small tiers would all run first, and a long one would run alone at the end.
 */
export function nextToStart<T extends Scheduled>(
  waiting: readonly T[],
  running: readonly T[],
  isIdle: boolean,
): T | undefined {
  const free = (isIdle ? IDLE_CAPACITY : CAPACITY) - running.reduce((sum, tier) => sum + tier.load, 0);
  const required = waiting.filter(({ isOptional }) => isOptional !== true);
  const candidates = (required.length > 0 ? required : waiting).slice(0, isIdle ? undefined : 1);
  return candidates.find(
    (tier) =>
      running.length === 0 ||
      (tier.load <= free && running.every(({ exclusiveGroup }) => exclusiveGroup === tier.exclusiveGroup)),
  );
}

/**
 * The part whose turn it is, which is required, and then the others, group by group. Each group starts at another part
 * in each turn, so that the same parts are not always left over.
 */
export function rotate<T>(groups: readonly (readonly T[])[], turn: number): (T & { isOptional: boolean })[] {
  const from = (parts: readonly T[]): T[] => [
    ...parts.slice(turn % parts.length),
    ...parts.slice(0, turn % parts.length),
  ];
  const required = from(groups.flat()).slice(0, 1);
  return [...new Set([...required, ...groups.flatMap(from)])].map((part, at) => ({ ...part, isOptional: at > 0 }));
}
