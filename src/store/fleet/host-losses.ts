/** The hosts that have left a fleet and not returned. */
import { NAMED_HOSTS, SHOWN_IF_EMPTY_MS, SHOWN_MS, type PendingGroup } from "../../domain/fleet/host-losses.ts";
import type { Leaver, LostHost } from "../../domain/fleet/loss-causes.ts";
import { hasDeparted } from "../agent/departures.ts";
import type { Db } from "../database.ts";
import { appendEvents } from "../events.ts";
import { jsonb } from "../jsonb.ts";

/** A host and the fleet that it is about to get. */
export type Placement = { host: string; fleet: string | null };

const columnsOf = (placed: readonly Placement[]): [string[], (string | null)[]] => [
  placed.map(({ host }) => host),
  placed.map(({ fleet }) => fleet),
];

/**
 * Returns the hosts that are about to leave their current fleet. It locks their rows, so that a second planner finds
 * them already moved. Ephemeral hosts that have gone are ignored.
 */
export async function lockLeavers(tx: Db, placed: readonly Placement[]): Promise<Leaver[]> {
  const { rows } = await tx.query<Leaver>(
    `select w.host, w.fleet, w.commit from unnest($1::uuid[], $2::text[]) as p(host, fleet) join wanted w on w.host = p.host
      where w.fleet is not null and w.fleet is distinct from p.fleet and not ${hasDeparted("w.host")}
      order by w.host for no key update of w`,
    columnsOf(placed),
  );
  return rows;
}

/** Stores the losses, and deletes those of the hosts that return. */
export async function writeLosses(
  tx: Db,
  placed: readonly Placement[],
  lost: readonly LostHost[],
  now: Date,
): Promise<void> {
  const { rows } = await tx.query<{ fleet: string }>(
    `with returned as (delete from host_losses l using unnest($1::uuid[], $2::text[]) as p(host, fleet)
         where l.fleet = p.fleet and l.host = p.host returning l.fleet),
       lost as (insert into host_losses (fleet, host, host_name, to_fleet, cause, from_commit, to_commit, at)
         select x.*, $4 from jsonb_to_recordset($3)
           as x(fleet text, host uuid, name text, "to" text, cause text, "fromCommit" text, "toCommit" text)
         on conflict (fleet, host) do update set host_name = excluded.host_name, to_fleet = excluded.to_fleet,
           cause = excluded.cause, from_commit = excluded.from_commit, to_commit = excluded.to_commit, at = excluded.at,
           is_notified = false
         returning fleet)
     select fleet from returned union select fleet from lost`,
    [...columnsOf(placed), jsonb(lost), now],
  );
  if (rows.length === 0) return;
  await appendEvents(
    tx,
    rows.map(({ fleet }) => ({ topic: `fleet:${fleet}`, data: { fleet } })),
  );
}

const before = (now: Date, ms: number): Date => new Date(now.getTime() - ms);

type GroupRow = Omit<PendingGroup, "firstAt" | "lastAt" | "firstMs"> & { firstAt: Date; lastAt: Date };

/** The losses to show, or those that wait for a notification. Only the latter have `uids`. */
export async function readLosses(db: Db, which: "shown" | "pending", now: Date): Promise<PendingGroup[]> {
  // It checks `wanted` because the planner of an older release deletes no row when a host returns.
  const { rows } = await db.query<GroupRow>(
    `with sizes as materialized (
       select fleet, (select count(*)::int from wanted w where w.fleet = f.fleet and not ${hasDeparted("w.host")}) as remaining
         from (select distinct fleet from host_losses) f)
     select l.fleet, s.remaining, l.to_fleet as "to", l.cause, l.from_commit as "fromCommit", l.to_commit as "toCommit",
         (select jsonb_build_object('parents', c.parents, 'author', c.author) from git_commits c where c.commit = l.to_commit) as history,
         exists (select from snapshots p where p.commit = l.from_commit and p.withheld <> '[]') as "followsWithheld",
         count(*)::int as hosts, (array_agg(l.host_name order by l.host_name collate "C"))[1:$4] as names,
         min(l.at) as "firstAt", max(l.at) as "lastAt", coalesce(array_agg(l.host::text) filter (where $1), '{}') as uids
       from host_losses l join sizes s on s.fleet = l.fleet
      where case when $1 then not l.is_notified when s.remaining = 0 then l.at > $3 else l.at > $2 end
        and not exists (select from wanted w where w.host = l.host and w.fleet = l.fleet)
      group by l.fleet, s.remaining, l.to_fleet, l.cause, l.from_commit, l.to_commit order by l.fleet`,
    [which === "pending", before(now, SHOWN_MS), before(now, SHOWN_IF_EMPTY_MS), NAMED_HOSTS],
  );
  return rows.map(({ firstAt, lastAt, ...row }) => ({
    ...row,
    firstMs: firstAt.getTime(),
    firstAt: firstAt.toISOString(),
    lastAt: lastAt.toISOString(),
  }));
}

/** Whether a loss waits for its notification, or can be deleted. */
export async function hasLossWork(db: Db, now: Date): Promise<boolean> {
  const { rowCount } = await db.query(
    `select where exists (select from host_losses where not is_notified) or exists (select from host_losses where at <= $1)`,
    [before(now, SHOWN_IF_EMPTY_MS)],
  );
  return rowCount === 1;
}

const LOCK = 7_319_083;

/** False while another transaction notifies of losses. */
export async function tryLockLosses(tx: Db): Promise<boolean> {
  const { rows } = await tx.query<{ ours: boolean }>("select pg_try_advisory_xact_lock($1) as ours", [LOCK]);
  return rows[0]?.ours === true;
}

export async function markNotified(tx: Db, fleet: string, hosts: readonly string[]): Promise<void> {
  await tx.query("update host_losses set is_notified = true where fleet = $1 and host = any($2::uuid[])", [
    fleet,
    hosts,
  ]);
}

export async function pruneLosses(tx: Db, now: Date): Promise<void> {
  await tx.query("delete from host_losses where at <= $1", [before(now, SHOWN_IF_EMPTY_MS)]);
}
