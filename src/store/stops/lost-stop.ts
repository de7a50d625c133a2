import type { Pause } from "../../domain/rollout/holds.ts";
import type { Db } from "../database.ts";
import { setFreeze } from "../freeze/freeze-changes.ts";
import { lockSending } from "../freeze/freezes.ts";
import { changeRollout } from "../rollout/rollout-state.ts";
import { applyEvent } from "../rollout/write-lifecycle.ts";

/**
 * Nobody knows what a lost stop was meant for. The freeze covers later commits, and notifies. The pauses cover what a
 * freeze lets through: rollbacks, reverts, first configurations and a rollout's success.
 */
export async function holdForLostStop(tx: Db, reason: string, now: Date): Promise<void> {
  await lockSending(tx);
  // A running plan finishes first.
  await tx.query("select from fleets order by name for update");
  const { rows } = await tx.query<{ fleet: string; n: number }>(
    `select fleet, n from rollouts r where finished_at is null
        and (kind = 'change' or exists (select from attempts a where (a.fleet, a.n) = (r.fleet, r.n) and a.finished_at is null))
      order by fleet, n for update`,
  );
  const entry: Pause = { kind: "lost_stop", at: now.toISOString(), by: "system", reason };
  for (const name of rows) await changeRollout(tx, name, now, () => applyEvent(tx, name, { is: "held", entry }, now));
  await setFreeze(tx, { fleet: null, until: null, by: "system", reason }, now);
}
