/** Timestamps for simulated processes, in nanoseconds. */

export const nowNanos = (): bigint => BigInt(Date.now()) * 1_000_000n;

let starts = 0;
/**
 * A start time that is unique within the simulator. The server uses it to distinguish clones from one process with two
 * connections.
 */
export const startedNanos = (): bigint => nowNanos() + BigInt((starts += 1) % 1_000_000);
