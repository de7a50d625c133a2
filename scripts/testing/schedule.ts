/** Decides which test tier starts next. */

/** The most load that runs at once. The cores may be idle only for a moment, as when a tier waits for a download. */
export const CAPACITY = 3.75;

export type Scheduled = {
  /** Roughly how many cores the tier keeps busy. */
  load: number;
  /** The tier runs only if it can start in time, after all others have started. */
  isOptional?: boolean;
  /** Only tiers with the same value run beside this one. */
  exclusiveGroup?: string;
};

/**
 * The first waiting tier that fits beside the running ones. None joins them on busy cores: servers and hosts poll for as
 * long as their tests take, so tests that share the cores need more CPU time, and miss their timeouts.
 */
export function nextToStart<T extends Scheduled>(
  waiting: readonly T[],
  running: readonly T[],
  isIdle: boolean,
): T | undefined {
  const required = waiting.filter(({ isOptional }) => isOptional !== true);
  const candidates = required.length > 0 ? required : waiting;
  if (running.length === 0) return candidates[0];
  if (!isIdle) return undefined;
  const free = CAPACITY - running.reduce((sum, tier) => sum + tier.load, 0);
  return candidates.find(
    (tier) => tier.load <= free && running.every(({ exclusiveGroup }) => exclusiveGroup === tier.exclusiveGroup),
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
