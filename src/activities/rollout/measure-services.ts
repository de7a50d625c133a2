/** Measures the services of a rollout's changed hosts together. Only users read the result; the gate does not. */
import { BASELINE_MS } from "../../domain/data-flow/gate/baseline.ts";
import { COMMON_RATES, compareReadings, readTogether } from "../../domain/data-flow/services/common-rates.ts";
import type { CheckResult } from "../../store/data-flow/flow-checks.ts";
import { readFlowSamples } from "../../store/data-flow/flow-reports.ts";
import {
  readFirstHosts,
  readRatesBefore,
  readRatesProgress,
  writeCommonRates,
  writeRatesBefore,
} from "../../store/data-flow/service-rates.ts";
import type { Db } from "../../store/database.ts";
import type { RolloutRow } from "../../store/rollout/rollouts.ts";

/** Returns the hosts that must report often, so that their reports fit into the time since the latest restart. */
export async function measureServices(
  db: Db,
  row: RolloutRow,
  results: readonly CheckResult[],
  now: Date,
): Promise<string[]> {
  const counting = results.filter(({ from, nextMs }) => from.baseline.services !== undefined && nextMs !== null);
  if (row.kind !== "change" || counting.length === 0) return [];
  const progress = await readRatesProgress(db, row);
  if (progress === undefined) {
    await measureBefore(db, row, counting, now);
    return [];
  }
  const [{ changed, measuredAt, isSettled, offeredAt }, nowMs] = [progress, now.getTime()];
  const own = counting.filter(({ from }) => changed.includes(from.host));
  if (changed.length < 2 || own.length === 0) return [];
  // A check that has just passed may be the rollout's last.
  const hasNews = own.some(({ from, check }) => from.check.state !== check.state);
  if (isSettled && (hasNews || nowMs - measuredAt.getTime() >= COMMON_RATES.everyMs)) {
    const before = await readRatesBefore(db, row);
    const reports = await readFlowSamples(db, changed, Math.max(nowMs - COMMON_RATES.longestMs, Number(offeredAt)));
    const outputs = own.flatMap(({ from }) => from.change?.outputs ?? []);
    const after = readTogether(reports, nowMs, Math.max(0, ...outputs.map((it) => it.after?.delayMs ?? 0)));
    const isWhole = before !== undefined && changed.every((host) => host in after.hosts);
    await writeCommonRates(db, row, isWhole ? compareReadings(before, after) : [], now);
  }
  return nowMs - Number(offeredAt) < COMMON_RATES.longestMs ? changed : [];
}

async function measureBefore(db: Db, row: RolloutRow, checks: readonly CheckResult[], now: Date): Promise<void> {
  const { hosts, offeredMs } = await readFirstHosts(db, row);
  // After a change that did not succeed, the gate compares with the time before that one, and so must the rates.
  const isInherited = checks.some(({ from }) => (from.baseline.takenMs ?? 0) < offeredMs - COMMON_RATES.everyMs);
  const reports = await readFlowSamples(db, isInherited ? [] : hosts, offeredMs - BASELINE_MS);
  await writeRatesBefore(db, row, readTogether(reports, offeredMs), now);
}
