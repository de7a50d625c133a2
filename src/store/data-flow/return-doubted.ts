/** Reverts the hosts that `returnAfter` would have reverted later, because their rollout is about to be superseded. */
import { obstacleOnHost } from "../../domain/data-flow/gate/return-obstacles.ts";
import { returnBeforeSuccessor } from "../../domain/data-flow/gate/unanswered.ts";
import type { Db } from "../database.ts";
import type { RolloutRow } from "../rollout/rollouts.ts";
import { readDueChecks, reopenRegressed, writeChecks, type CheckResult } from "./flow-checks.ts";

/** Call it under the rollout's lock. The reverts are attempts in flight, which a superseded rollout completes. */
export async function returnDoubted(tx: Db, row: RolloutRow, now: Date): Promise<void> {
  if (row.ending !== null || row.holds.data_flow === undefined || row.policy.dataFlow?.returnAfterMs === undefined)
    return;
  const results = (await readDueChecks(tx, row, null, null)).flatMap((from): CheckResult[] => {
    const hasChange =
      from.isMember && from.direction === "forward" && ["health_wait", "succeeded"].includes(from.phase);
    const check = hasChange ? returnBeforeSuccessor(from.check, obstacleOnHost(from.returnTarget, false)) : undefined;
    return check === undefined ? [] : [{ from, check, after: null, nextMs: now.getTime() }];
  });
  await writeChecks(tx, row, results, now);
  await reopenRegressed(
    tx,
    row,
    results.map(({ from }) => from.host),
    now,
  );
}
