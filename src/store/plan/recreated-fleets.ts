/** Fleets whose name has returned to Git after a deletion. */
import type { AuditEntry } from "../auth/audit.ts";
import { endFlowRound } from "../data-flow/catch-up-flow.ts";
import type { Db } from "../database.ts";
import { changeRollout } from "../rollout/rollout-state.ts";
import type { FleetRow } from "../rollout/rollouts.ts";
import { applyEvent } from "../rollout/write-lifecycle.ts";
import { isHeld } from "../../domain/rollout/holds.ts";
import { setNeedsSignal } from "../rollout/open-rollouts.ts";

/**
 * The fleets that some snapshot lacked between their last plan and `generation`, or since then if that is undefined.
 * Snapshots are asked, because the planner can miss a commit.
 */
export async function readReturned(db: Db, names: readonly string[], generation?: number): Promise<Set<string>> {
  if (names.length === 0) return new Set();
  const { rows } = await db.query<{ name: string }>(
    `with applied as not materialized (select commit as id, generation, objects from snapshots
         union all select id, generation, objects from replaced_snapshots)
     select f.name from fleets f join applied seen on seen.id = f.seen_commit
      where f.name = any($1) and exists (select from (
          select objects from applied s where s.generation > seen.generation and s.generation < $2 offset 0) x
        where not objects @> jsonb_build_array(jsonb_build_object('kind', 'Fleet', 'name', f.name)))`,
    [names, generation ?? Number.MAX_SAFE_INTEGER],
  );
  return new Set(rows.map(({ name }) => name));
}

/** Drops what a deleted fleet has left under this name, apart from the columns that every plan writes. */
export async function forgetDeletedFleet(
  tx: Db,
  { name: fleet, firstN }: FleetRow,
  commit: string,
  now: Date,
): Promise<AuditEntry> {
  await tx.query(
    `update fleets set first_n = $2, proven_version = null, proven_commit = null,
        first_generation = (select generation from snapshots where commit = $3) where name = $1`,
    [fleet, firstN, commit],
  );
  await changeRollout(tx, { fleet, n: 0 }, now, async (catchUp) => {
    await applyEvent(tx, catchUp, { is: "fleet_recreated" }, now);
    await endFlowRound(tx, catchUp);
    // The workflow of a held catch-up sleeps until it is signaled.
    if (isHeld(catchUp.holds)) await setNeedsSignal(tx, catchUp, true);
  });
  await tx.query(
    "update rollouts set next_fleet_n = $2, name_reused_at = $3 where fleet = $1 and n > 0 and next_fleet_n is null",
    [fleet, firstN, now],
  );
  // The new fleet would be expected to deliver what the deleted one did.
  await tx.query("delete from flow_history where fleet = $1", [fleet]);
  await tx.query("delete from fleet_delivery where fleet = $1", [fleet]);
  await tx.query("delete from version_history where fleet = $1", [fleet]);
  await tx.query("delete from host_losses where fleet = $1 and is_notified", [fleet]);
  const detail = { firstRollout: firstN };
  return { principal: "system", action: "fleet.recreate", object: `fleet/${fleet}`, outcome: "accepted", detail };
}

/** The hosts whose last fleet has this name, even if they have no fleet now. */
export async function readFormerHosts(db: Db, fleet: string): Promise<string[]> {
  const { rows } = await db.query<{ host: string }>(
    "select host from wanted where coalesce(fleet, former_fleet) = $1",
    [fleet],
  );
  return rows.map(({ host }) => host);
}

/** The fleets that were last planned for another commit. */
export async function readUnseen(
  db: Db,
  names: readonly string[],
  commit: string,
): Promise<{ name: string; seenCommit: string }[]> {
  const { rows } = await db.query<{ name: string; seenCommit: string }>(
    `select name, seen_commit as "seenCommit" from fleets where name = any($1) and seen_commit <> $2`,
    [names, commit],
  );
  return rows;
}
