import type { Round } from "../rounds.ts";

export type Sweep = {
  /** Cheap, and true whenever `run` could change anything. */
  hasWork(round: Round): Promise<boolean>;
  /** One pass. Two workers may run it at the same time. */
  run(round: Round): Promise<unknown>;
};

/** Runs `work` for every item, even if some fail. Throws the first error at the end. */
export async function forEachAlone<T>(
  items: readonly T[],
  beat: () => void,
  work: (item: T) => Promise<unknown>,
): Promise<void> {
  const errors: unknown[] = [];
  for (const item of items) {
    await work(item).catch((error: unknown) => errors.push(error));
    beat();
  }
  if (errors.length > 0) throw errors[0];
}
