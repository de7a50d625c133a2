/**
 * Records the hosts that a plan takes from their fleets. One commit can move them in several transactions, so the
 * notifications are written after the plan.
 */
import { dueLosses } from "../../domain/fleet/host-losses.ts";
import type { ExplainLoss, LostHost } from "../../domain/fleet/loss-causes.ts";
import { transaction, type Db } from "../../store/database.ts";
import * as store from "../../store/fleet/host-losses.ts";
import { noteNotification } from "../../store/notify/notifications.ts";
import type { RolloutDeps } from "../rollout/rollout-deps.ts";
import type { ProvenSnapshots } from "./plan-input.ts";

export type LossContext = { explainLoss: ExplainLoss; proven: ProvenSnapshots; now: Date };

/** Call this in the transaction that assigns these hosts to fleets, before the assignments are written. */
export async function recordLosses(
  tx: Db,
  placed: readonly store.Placement[],
  { explainLoss, proven, now }: LossContext,
): Promise<void> {
  if (placed.length === 0) return;
  const lost: LostHost[] = [];
  for (const [commit, leavers] of Map.groupBy(await store.lockLeavers(tx, placed), (it) => it.commit)) {
    const before = await proven(tx, commit);
    for (const leaver of leavers) lost.push(explainLoss(leaver, before));
  }
  const joining = placed.filter(({ fleet }) => fleet !== null);
  if (joining.length + lost.length > 0) await store.writeLosses(tx, joining, lost, now);
}

/** Writes the notifications that are due, and deletes the losses that no fleet shows anymore. */
export async function notifyLosses({ pool, now }: Pick<RolloutDeps, "pool" | "now">): Promise<void> {
  const at = now();
  if (!(await store.hasLossWork(pool, at))) return;
  await transaction(pool, async (tx) => {
    if (!(await store.tryLockLosses(tx))) return;
    for (const { key, uids, data } of dueLosses(await store.readLosses(tx, "pending", at), at.getTime()))
      if (await noteNotification(tx, { key, kind: "hosts_lost", at, data }))
        await store.markNotified(tx, data.fleet, uids);
    await store.pruneLosses(tx, at);
  });
}
