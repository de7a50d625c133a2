/** Writes a rollout's promotion together with its hold. Call these with the rollout's row locked. */
import { findObject } from "../../domain/gitops/snapshot.ts";
import { firstHold, holdOf, type Promotion, holdWithoutLeader } from "../../domain/promotion/promotion.ts";
import type { Db } from "../database.ts";
import { readSnapshot } from "../gitops/gitops.ts";
import { jsonb } from "../jsonb.ts";
import type { RolloutRow } from "../rollout/rollouts.ts";
import { recordStopTime } from "../rollout/stop-times.ts";
import type { RolloutName } from "../rollout/rollout-name.ts";
import { applyEvent } from "../rollout/write-lifecycle.ts";

/** `promotion` is null if the fleet no longer has a leader. `isDue`: the rollout's workflow must be notified. */
export async function setPromotion(
  tx: Db,
  { fleet, n, holds, promotion: before }: RolloutRow,
  promotion: Promotion | null,
  { now, isDue }: { now: Date; isDue: boolean },
): Promise<void> {
  if (promotion?.stops.some((id) => before?.stops.includes(id) !== true) === true)
    await recordStopTime(tx, { fleet, n }, "leader", now);
  const kept = promotion === null ? holdWithoutLeader(before, now.toISOString()) : undefined;
  if (kept !== undefined) await applyEvent(tx, { fleet, n }, { is: "held", entry: kept }, now);
  const hold = promotion === null ? undefined : holdOf(promotion, now.toISOString(), holds.promotion);
  await tx.query(
    "update rollouts set promotion = $3, promotion_due = promotion_due or $4 where fleet = $1 and n = $2",
    [fleet, n, promotion === null ? null : jsonb(promotion), isDue],
  );
  await applyEvent(
    tx,
    { fleet, n },
    hold ? { is: "held", entry: { ...hold, kind: "promotion" } } : { is: "lifted", hold: "promotion" },
    now,
  );
}

/** The leader may have stopped since this rollout ended, so a retry offers nothing before the next check. */
export async function checkPromotionAgain(tx: Db, row: RolloutRow, now: Date): Promise<void> {
  if (row.kind === "catch_up" || row.isRevert) return;
  // Git decides, because `follows` may have been added since the rollout ended.
  const snapshot = await readSnapshot(tx);
  const leader = snapshot && findObject(snapshot, "Fleet", row.fleet)?.spec.follows?.fleet;
  if (leader === undefined) return;
  await applyEvent(tx, row, { is: "held", entry: firstHold(leader, now.toISOString()) }, now);
}

export async function markTold(db: Db, { fleet, n }: RolloutName): Promise<void> {
  await db.query("update rollouts set promotion_due = false where fleet = $1 and n = $2", [fleet, n]);
}
