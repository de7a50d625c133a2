/** A wave's analysis checks as the API shows them. */
import type { z } from "zod";
import type { analysisCheck } from "../../domain/api-schemas/analysis.ts";
import { checksOfWave } from "../../domain/rollout/analysis/checks.ts";
import { startCheck } from "../../domain/rollout/analysis/progress.ts";
import { isFinalState } from "../../domain/rollout/phases.ts";
import type { RolloutDetail, WaveRow } from "../../store/rollout/rollouts.ts";

type Shown = z.output<typeof analysisCheck>;

/** Empty for a catch-up, a skipped wave, or a wave without checks. */
export function showAnalysis(wave: WaveRow, it: RolloutDetail): { analysis?: Shown[] } {
  if (it.kind === "catch_up" || wave.state === "skipped") return {};
  const checks = wave.analysis ?? checksOfWave(it.policy, it.waves, wave.k).map((check) => startCheck(check, 0));
  const isStopped =
    wave.state === "cancelled" ||
    (wave.state === "ended" && wave.analysis === null) ||
    isFinalState(it.state) ||
    it.ending !== null;
  const analysis = checks.map(({ state, dueMs, ...check }): Shown => {
    const open = wave.analysis === null ? "pending" : state;
    const isDue = dueMs !== null && !isStopped && wave.analysis !== null;
    return {
      ...check,
      state: dueMs !== null && isStopped && state !== "passed" ? "cancelled" : open,
      nextAt: isDue ? new Date(dueMs).toISOString() : null,
    };
  });
  return analysis.length === 0 ? {} : { analysis };
}
