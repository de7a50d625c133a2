/**
 * Stops a commit in fleets where it has no rollout yet. The fleet receives a stop like one from an aborted rollout, so
 * the planner starts every rollout that carries the change paused (docs/guarantees.md).
 */
import type { Stop, StopCause } from "../../domain/rollout/plan/stops.ts";
import { transaction, type Db, type Pool } from "../database.ts";
import { readGitopsState } from "../gitops/gitops.ts";
import { jsonb } from "../jsonb.ts";
import { markUrgent } from "../plan/plan-marks.ts";
import { lockFleet } from "../rollout/rollouts.ts";
import type { Impact } from "./commit-impact.ts";

export type WaitingStop = { id: string; commit: string; cause: StopCause };
export type FleetStop = { fleet: string; stop: Stop };

/** How long the stop of a commit waits for that commit to be applied. */
export const WAITING_DAYS = 30;

export const stopOf = async (impact: Impact, fleet: string, commit: string, cause: StopCause): Promise<FleetStop> => ({
  fleet,
  stop: { ...cause, ...(await impact.changeOf(fleet)), rollout: `of commit ${commit.slice(0, 12)}` },
});

/** False, with no effect, if the fleet's next rollout is no longer `nextN`. */
export async function blockFleet(tx: Db, { fleet, stop }: FleetStop, nextN?: number): Promise<boolean> {
  const row = await lockFleet(tx, fleet);
  if (nextN !== undefined && row.nextN !== nextN) return false;
  await tx.query("update fleets set received_stops = received_stops || $2 where name = $1", [fleet, jsonb([stop])]);
  await markUrgent(tx, fleet);
  return true;
}

/** False, with no effect, if a snapshot was applied after `generation`. */
export const addWaitingStop = (pool: Pool, commit: string, cause: StopCause, generation: number): Promise<boolean> =>
  transaction(pool, async (tx) => {
    if ((await readGitopsState(tx, true)).generation !== generation) return false;
    await tx.query("delete from commit_stops where commit = $1 or expires_at < now()", [commit]);
    await tx.query(
      "insert into commit_stops (commit, cause, expires_at) values ($1, $2, now() + make_interval(days => $3))",
      [commit, jsonb(cause), WAITING_DAYS],
    );
    return true;
  });

export async function readWaitingStops(db: Db): Promise<WaitingStop[]> {
  const { rows } = await db.query<WaitingStop>(
    "select id::text, commit, cause from commit_stops where expires_at > now() order by expires_at",
  );
  return rows;
}

export async function deleteWaitingStops(tx: Db, ids: readonly string[]): Promise<void> {
  await tx.query("delete from commit_stops where id = any($1::bigint[])", [ids]);
}
