/**
 * Wakes the rollouts whose freeze began or ended. A change stays in its row until every workflow has been signaled, so one
 * made while Temporal was down is delivered later.
 */
import { transaction } from "../../store/database.ts";
import { expireFreezes } from "../../store/freeze/freeze-changes.ts";
import {
  openRolloutsOf,
  readFreezeChanges,
  refreshRollout,
  settleFreezeChanges,
} from "../../store/freeze/frozen-rollouts.ts";
import type { RolloutDeps } from "../rollout/rollout-deps.ts";
import { tellChanged } from "../start-workflows.ts";

/** `beat` is called after each rollout. */
export async function followFreezes(
  { pool, client, now }: Pick<RolloutDeps, "pool" | "client" | "now">,
  beat: () => void,
): Promise<void> {
  let changes = await readFreezeChanges(pool, now());
  if (changes.some(({ expired }) => expired)) {
    await transaction(pool, (tx) => expireFreezes(tx, now()));
    changes = await readFreezeChanges(pool, now());
  }
  if (changes.length === 0) return;
  const fleets = changes.map(({ fleet }) => fleet);
  for (const rollout of await openRolloutsOf(pool, fleets)) {
    await refreshRollout(pool, rollout, now());
    await tellChanged(client, rollout, "window");
    beat();
  }
  await transaction(pool, (tx) => settleFreezeChanges(tx, changes));
}
