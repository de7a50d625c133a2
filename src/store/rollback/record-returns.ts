/** Updates the result of a finished rollback when its hosts roll back late. */
import { describeOutcome } from "../../domain/explain/describe-outcome.ts";
import { shownState } from "../../domain/explain/rollout-status.ts";
import { addAttempts, type AttemptKey } from "../attempts/write-attempts.ts";
import type { Db } from "../database.ts";
import { announce } from "../rollout/announce.ts";
import { whyBlocked } from "../rollout/rollout-end.ts";
import { getRollout, readRollout } from "../rollout/rollouts.ts";
import type { RolloutName } from "../rollout/rollout-name.ts";
import { applyEvent } from "../rollout/write-lifecycle.ts";

/** Counts hosts that reported their previous state after their rollback had ended, and corrects its reason. */
export async function recordReturns(
  tx: Db,
  returned: readonly (RolloutName & { host: string })[],
  now: Date,
): Promise<void> {
  for (const [first, ...others] of Map.groupBy(returned, ({ fleet, n }) => `${fleet}/${n}`).values()) {
    if (first === undefined || (await readRollout(tx, first.fleet, first.n, "update"))?.state !== "rolled_back")
      continue;
    const { fleet, n } = first;
    const { rows } = await tx.query<AttemptKey & { wave: number | null; ranVersion: string }>(
      `update targets t set attempt = attempt + 1
        where fleet = $1 and n = $2 and host in (select uid from agents where uid = any($3::uuid[]) and healthy)
        returning fleet, n, host, attempt, wave, (select version from agents where uid = t.host) as "ranVersion"`,
      [fleet, n, [first, ...others].map(({ host }) => host)],
    );
    await addAttempts(
      tx,
      rows.map((row) => ({ ...row, direction: "back", phase: "succeeded" })),
      now,
    );
    const ended = rows.length === 0 ? undefined : await getRollout(tx, fleet, n);
    if (ended === undefined) continue;
    const reason = describeOutcome(ended, "rolled_back");
    const shown = shownState({ ...ended, state: "rolled_back" });
    await applyEvent(tx, first, { is: "recounted", reason }, now);
    await tx.query(
      "update fleets set held = held || jsonb_build_object('because', $3::text) where name = $1 and (held->>'n')::int = $2",
      [fleet, n, whyBlocked(n, shown, reason)],
    );
    await announce(tx, fleet, n, shown);
  }
}
