/** The marks that triggers leave for the planner (migration 0073), and the rows that they point to. */
import type { FullPass, Mark, MarkKind } from "../../domain/rollout/plan/plan-scope.ts";
import type { Db } from "../database.ts";

export type StoredMark = Mark & { id: string };
export type Due = { deferMs: number; now: Date };

const IS_DUE = `case kind when 'timer' then at <= $2
  else is_urgent or $1::float8 = 0 or at <= clock_timestamp() - $1::float8 * interval '1 ms' end`;

/** `revision` identifies the applied snapshot by its generation and commit. */
export async function readRevision(db: Db): Promise<{ revision: string; commit: string | null }> {
  const { rows } = await db.query<{ revision: string; commit: string | null }>(
    "select concat_ws(':', generation, applied_commit) as revision, applied_commit as commit from gitops_state",
  );
  return rows[0] ?? { revision: "", commit: null };
}

export async function readFullPass(db: Db): Promise<FullPass | undefined> {
  const { rows } = await db.query<FullPass>(
    `select revision, agents, (extract(epoch from at) * 1000)::float8 as "atMs" from plan_state`,
  );
  return rows[0];
}

export async function writeFullPass(db: Db, { revision, agents, atMs }: FullPass): Promise<void> {
  await db.query(
    `insert into plan_state (revision, agents, at) values ($1, $2, $3)
     on conflict (one) do update set revision = excluded.revision, agents = excluded.agents, at = excluded.at`,
    [revision, agents, new Date(atMs)],
  );
}

export async function readMarks(db: Db, { deferMs, now }: Due): Promise<StoredMark[]> {
  const { rows } = await db.query<StoredMark>(
    `select id::text, kind, key, ${IS_DUE} as "isDue", (extract(epoch from at) * 1000)::float8 as "atMs" from plan_marks`,
    [deferMs, now],
  );
  return rows;
}

export async function hasDueMarks(db: Db, { deferMs, now }: Due): Promise<boolean> {
  return (await db.query(`select from plan_marks where ${IS_DUE} limit 1`, [deferMs, now])).rowCount === 1;
}

export async function readUrgentMarks(db: Db, limit: number): Promise<Pick<StoredMark, "id" | "kind" | "key">[]> {
  const { rows } = await db.query<Pick<StoredMark, "id" | "kind" | "key">>(
    "select m.id::text, kind, key from plan_marks m where is_urgent order by m.id limit $1",
    [limit],
  );
  return rows;
}

/** Makes these marks non-urgent, so that they no longer wake the planner. */
export async function deferMarks(db: Db, ids: readonly string[]): Promise<void> {
  await db.query("update plan_marks set is_urgent = false where id = any($1::bigint[])", [ids]);
}

/**
 * Deletes the marks that were read before the plan began, and adds one for each deferred fleet. It deletes by ID, not
 * up to a high-water mark, because a transaction that commits late can add a lower ID than those that were read.
 */
export async function settleMarks(
  db: Db,
  read: readonly StoredMark[],
  deferred: readonly { fleet: string; atMs: number }[] = [],
): Promise<void> {
  if (read.length === 0) return;
  await db.query(
    `with settled as (delete from plan_marks where id = any($1::bigint[]))
     insert into plan_marks (kind, key, is_urgent, at)
     select 'fleet', fleet, false, to_timestamp(ms / 1000) from unnest($2::text[], $3::float8[]) as d(fleet, ms)`,
    [read.map(({ id }) => id), deferred.map(({ fleet }) => fleet), deferred.map(({ atMs }) => atMs)],
  );
}

export type NewMark = { kind: MarkKind; key: string; isUrgent?: boolean; at?: Date };

export async function addMarks(tx: Db, marks: readonly NewMark[]): Promise<void> {
  if (marks.length === 0) return;
  await tx.query(
    `insert into plan_marks (kind, key, is_urgent, at) select kind, key, coalesce("isUrgent", false), coalesce(at, clock_timestamp())
       from jsonb_to_recordset($1) as m(kind text, key text, "isUrgent" boolean, at timestamptz)`,
    [JSON.stringify(marks)],
  );
}

/** Wakes the planner for this fleet when the transaction commits. */
export async function markUrgent(tx: Db, fleet: string): Promise<void> {
  await tx.query("select mark_for_plan('fleet', $1, true)", [fleet]);
}

/** Deletes the marks that this transaction has left for these fleets. */
export async function dropOwnMarks(tx: Db, fleets: readonly string[]): Promise<void> {
  if (fleets.length === 0) return;
  await tx.query("delete from plan_marks where kind = 'fleet' and key = any($1) and xmin = pg_current_xact_id()::xid", [
    fleets,
  ]);
}

/** Collectors that report one of these configurations or builds. */
export async function readHostsWithHashes(db: Db, hashes: readonly string[]): Promise<{ uid: string; hash: string }[]> {
  if (hashes.length === 0) return [];
  const { rows } = await db.query<{ uid: string; hash: string }>(
    `select a.uid, encode(h.hash, 'hex') as hash from agents a, lateral (values (remote_config_hash), (components_hash)) as h(hash)
      where a.kind = 'collector' and h.hash in (select decode(unnest($1::text[]), 'hex'))`,
    [hashes],
  );
  return rows;
}

/**
 * Finds the other fleets to which targets of these rollouts (`fleet/n`) have moved. Also covers the targets of all
 * rollouts since the previous success, and of catch-up version updates.
 */
export async function readFleetsOfTargets(db: Db, rollouts: readonly string[]): Promise<string[]> {
  if (rollouts.length === 0) return [];
  const { rows } = await db.query<{ fleet: string }>(
    `with since as materialized (
       select x.fleet, coalesce((select max(n) from rollouts s where s.fleet = x.fleet and s.n < x.n and s.state = 'succeeded'), 0) as n
         from (select split_part(name, '/', 1) as fleet, min(split_part(name, '/', 2)::int) as n from unnest($1::text[]) as name group by 1) x)
     select distinct w.fleet from since s
         cross join lateral (select host from targets t where t.fleet = s.fleet and t.n > s.n
           union select host from targets t where t.fleet = s.fleet and t.n = 0 and t.to_version is not null) t
         join wanted w using (host)
      where w.fleet <> s.fleet`,
    [rollouts],
  );
  return rows.map(({ fleet }) => fleet);
}

/** Fleets that still take over from the rollouts of other fleets. */
export async function readHeirs(db: Db): Promise<string[]> {
  const { rows } = await db.query<{ name: string }>("select name from fleets where predecessors <> '[]'");
  return rows.map(({ name }) => name);
}

/** Each host's planned fleet. Hosts that were never planned are omitted. */
export async function readPlannedFleets(db: Db, hosts: readonly string[]): Promise<Map<string, string | null>> {
  if (hosts.length === 0) return new Map();
  const { rows } = await db.query<{ host: string; fleet: string | null }>(
    "select host, fleet from wanted where host = any($1::uuid[])",
    [hosts],
  );
  return new Map(rows.map(({ host, fleet }) => [host, fleet]));
}

/** Maps each host to its fleet, if it is a target of that fleet's running rollout and has no open catch-up attempt. */
export async function readRollingHosts(db: Db, hosts: readonly string[]): Promise<Map<string, string>> {
  const { rows } = await db.query<{ host: string; fleet: string }>(
    `with running as materialized (select fleet, n from rollouts where kind = 'change' and ending is null
         and state not in ('succeeded', 'failed', 'aborted', 'rolled_back', 'superseded'))
     select w.host, w.fleet from wanted w join running r using (fleet)
      where w.host = any($1::uuid[]) and w.left_code is null
        and (select true from targets t where (t.fleet, t.n, t.host) = (r.fleet, r.n, w.host))
        and (select bool_or(a.finished_at is null) from attempts a where (a.fleet, a.n, a.host) = (r.fleet, 0, w.host)) is not true`,
    [hosts],
  );
  return new Map(rows.map(({ host, fleet }) => [host, fleet]));
}
