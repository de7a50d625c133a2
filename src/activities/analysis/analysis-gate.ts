/** Starts a wave's analysis checks, and tells the wave's watcher which measurements are due. */
import { checksOfWave } from "../../domain/rollout/analysis/checks.ts";
import { nextDueMs, startCheck, takenOf } from "../../domain/rollout/analysis/progress.ts";
import { hasWork } from "../../domain/rollout/decide-wave.ts";
import { isFinalState } from "../../domain/rollout/phases.ts";
import { transaction, type Pool } from "../../store/database.ts";
import { writeChecks } from "../../store/rollout/analysis.ts";
import { changeRollout, setWave } from "../../store/rollout/rollout-state.ts";
import { readWaves, type RolloutRow } from "../../store/rollout/rollouts.ts";
import { countWave } from "../../store/rollout/targets.ts";
import type { Decided } from "../rollout/wave-decisions.ts";

/** One measurement of one check. */
export type DueCheck = { check: string; provider: string; dueMs: number; number: number; count: number };

/** Measurements per round, which bounds the growth of the wave's history. */
const MAX_AT_ONCE = 10;

/** Checks continue during a pause. Without a healthy host or a working backend, they would blame the change wrongly. */
export const mayMeasure = ({ state, ending, holds }: RolloutRow): boolean =>
  !isFinalState(state) && ending === null && holds.no_evidence === undefined && holds.data_flow === undefined;

/** Starts the wave's checks once its hosts are done. Returns the measurements that are due, and when the next one is. */
export async function advanceAnalysis(
  pool: Pool,
  row: RolloutRow,
  { wave, decision, facts }: Decided,
  now: Date,
): Promise<{ due: DueCheck[]; nextMs: number | null }> {
  const isIdle = decision.do === "wait" || decision.do === "offer";
  if (wave === undefined || !isIdle || !mayMeasure(row) || wave.graceSince !== null) return { due: [], nextMs: null };
  if (wave.analysis === null) {
    const isReady = decision.do === "wait" && !hasWork(facts) && (facts.updatedHosts?.is ?? "pass") === "pass";
    if (!isReady || facts.gates.analysis?.is !== "wait") return { due: [], nextMs: null };
    await startChecks(pool, row, wave.k, now);
    return { due: [], nextMs: now.getTime() };
  }
  const due = wave.analysis.flatMap(({ name, provider, dueMs, count, ...counts }) =>
    dueMs !== null && dueMs <= now.getTime()
      ? [{ check: name, provider, dueMs, number: takenOf(counts) + 1, count }]
      : [],
  );
  return { due: due.toSorted((a, b) => a.dueMs - b.dueMs).slice(0, MAX_AT_ONCE), nextMs: nextDueMs(wave.analysis) };
}

/** Starts the checks and sets the wave to `baking`, even if it has no bake time. */
const startChecks = (pool: Pool, name: RolloutRow, k: number, now: Date): Promise<void> =>
  transaction(pool, (tx) =>
    changeRollout(tx, name, now, async (row) => {
      const { fleet, n } = row;
      const waves = await readWaves(tx, fleet, n);
      const wave = waves.find((one) => one.k === k);
      const isOpen = wave?.analysis === null && (wave.state === "running" || wave.state === "baking");
      if (!isOpen || !mayMeasure(row)) return false;
      // A retry or a new host may have come since the caller read the rows.
      if (hasWork(await countWave(tx, { fleet, n, k, direction: "forward" }))) return false;
      const checks = checksOfWave(row.policy, waves, k).map((check) => startCheck(check, now.getTime()));
      await writeChecks(tx, row, k, checks);
      await setWave(tx, fleet, n, k, "baking", now);
      return true;
    }),
  );
