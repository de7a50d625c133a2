/** How many tests this machine can run at once. */
import { availableParallelism, totalmem } from "node:os";

export type MachineSize = {
  /** Tiers run one after another, and keep their temporary files on disk. */
  isSmall: boolean;
  workers: { unit: number; integration: number };
};

const WORKER_GIB = 1.75;

export function sizeOf(bytes: number, cores: number): MachineSize {
  const gib = bytes / 2 ** 30;
  const fitting = (most: number): number => Math.max(1, Math.min(most, Math.floor(gib / WORKER_GIB)));
  return {
    isSmall: gib < 12,
    // An integration worker has its own PostgreSQL and Temporal, and waits for them about half the time.
    workers: { unit: fitting(Math.min(cores, 4)), integration: fitting(4) },
  };
}

/** A container's limit counts, if it has one. */
export const MACHINE_SIZE = sizeOf(
  Math.min(totalmem(), process.constrainedMemory() || Infinity),
  availableParallelism(),
);
