/** How many tests this machine can run at once. */
import { availableParallelism, totalmem } from "node:os";

export type MachineSize = {
  /** Tiers run one after another, and keep their temporary files on disk. */
  isSmall: boolean;
  workers: { unit: number; integration: number };
};

export function sizeOf(bytes: number, cores: number): MachineSize {
  const gib = bytes / 2 ** 30;
  const fitting = (each: number, most: number): number => Math.max(1, Math.min(most, Math.floor(gib / each)));
  return {
    isSmall: gib < 12,
    // An integration worker has its own PostgreSQL and Temporal, and waits for them about half the time.
    workers: { unit: fitting(1.75, Math.min(cores, 4)), integration: fitting(1.75, 4) },
  };
}

/** A container's limit counts, if it has one. */
export const MACHINE_SIZE = sizeOf(
  Math.min(totalmem(), process.constrainedMemory() || Infinity),
  availableParallelism(),
);
