/**
 * Uses samples of the process table to distinguish a collector that exits from one that its supervisor replaces. The
 * supervisor replaces its collector when it starts and when the configuration changes; both rewrite the effective
 * configuration.
 */

export type CollectorSample = {
  atMs: number;
  /** Changes whenever the effective configuration is rewritten. Read before the processes. */
  configStamp: string;
  collector: { id: string; supervisorPid: number } | undefined;
  /** Whether the supervisor of the previous run still exists. */
  supervisorAlive: boolean;
};

type Run = {
  id: string;
  supervisorPid: number;
  configStamp: string;
  sinceMs: number;
  goneAtMs?: number;
  counted?: true;
};

export type CollectorRuns = {
  /** The current run, or the last one while none is running. */
  run: Run | undefined;
  /** The number of runs that ended under the current supervisor and configuration. */
  exits: number;
  /** The duration of the last run that counts in `exits`. */
  lastRunMs: number;
  /** When the collector exited unexpectedly, within the last hour, oldest first. */
  crashesAtMs: readonly number[];
};

export const NO_RUNS: CollectorRuns = { run: undefined, exits: 0, lastRunMs: 0, crashesAtMs: [] };

/** The supervisor waits 5 s after a crash, and not at all for a restart that an operator asked for. */
const CRASH_GAP_MS = 2_000;
const CRASH_MEMORY_MS = 3_600_000;

export function observeCollector(before: CollectorRuns, sample: CollectorSample): CollectorRuns {
  const { atMs, configStamp, collector } = sample;
  const { run } = before;
  const kept = { ...before, crashesAtMs: before.crashesAtMs.filter((at) => atMs - at < CRASH_MEMORY_MS) };
  if (run !== undefined && collector?.id === run.id) return { ...kept, run: { ...run, configStamp } };
  const next = collector && { ...collector, configStamp, sinceMs: atMs };
  if (run === undefined || !sample.supervisorAlive || configStamp !== run.configStamp)
    return { ...kept, run: next, exits: 0, lastRunMs: 0 };
  if (run.counted === true) return { ...kept, run: next ?? run };
  const goneAtMs = run.goneAtMs ?? atMs;
  const exited = { ...kept, exits: kept.exits + 1, lastRunMs: goneAtMs - run.sinceMs };
  if (next !== undefined) return { ...exited, run: next };
  if (atMs - goneAtMs < CRASH_GAP_MS) return { ...kept, run: { ...run, goneAtMs } };
  return { ...exited, run: { ...run, goneAtMs, counted: true }, crashesAtMs: [...kept.crashesAtMs, goneAtMs] };
}

/** The id of the collector process that is running now. */
export const runningId = ({ run }: CollectorRuns): string | undefined =>
  run?.goneAtMs === undefined ? run?.id : undefined;

const PROOF_MARGIN_MS = 5_000;
const LONGEST_PROOF_MS = 30_000;

/**
 * After an exit, a collector counts as stable only once it has run a little longer than the previous run, or for 30 s.
 */
export function hasOutlivedLastRun({ run, exits, lastRunMs }: CollectorRuns, nowMs: number): boolean {
  if (exits === 0 || run === undefined) return true;
  return nowMs - run.sinceMs >= Math.min(lastRunMs + PROOF_MARGIN_MS, LONGEST_PROOF_MS);
}

/** A collector that exits at once may never be seen by a sample. */
const LONGEST_ABSENCE_MS = 20_000;

/** Why waiting any longer for a healthy collector is pointless. `absentMs`: for how long no collector process was seen. */
export function crashLoopOf({ exits, lastRunMs }: CollectorRuns, absentMs: number): string | undefined {
  if (exits >= 2)
    return `the collector exited ${exits} times during the health check, last after ${Math.round(lastRunMs / 1_000)} s`;
  if (absentMs >= LONGEST_ABSENCE_MS) return `no collector process was seen for ${LONGEST_ABSENCE_MS / 1_000} s`;
  return undefined;
}
