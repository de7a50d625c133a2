/** The configurations that a fleet's collectors report as applied, and the commits that they come from. */
import { findChangingCommit } from "../commit/changing-commit.ts";
import type { Db, Pool } from "../database.ts";

export type CommitGroup = {
  state: "desired" | "outdated" | "not_applied";
  commit: string | null;
  subject: string | null;
  author: string | null;
  hosts: number;
  configurations: number;
  example: { uid: string; hostName: string; hash: string | null };
};

/** The hash of the configuration that agent `a` reports as applied. */
const APPLIED_HASH = "case when a.remote_config_status = 1 then a.remote_config_hash end";
/** Limits the lookups for each outdated host. */
const RECENT_ROLLOUTS = 20;

/**
 * SQL for the commit of an outdated configuration. It comes from the newest rollout that has this configuration for the
 * host, either as the change or as the last known good state to roll back to.
 */
const OUTDATED_COMMIT = `select t.commit from (select (
    select case when to_config_hash = h.hash then r.commit
        when to_config_hash is not null and coalesce(back_config_hash, from_config_hash) = h.hash then r.good_commit end as commit
      from targets where fleet = $1 and n = r.n and host = h.uid) as commit from recent r) t
   where t.commit is not null limit 1`;

/**
 * Groups a fleet's hosts by the commit of their configuration. The desired commit comes first, then the largest groups.
 */
export async function countByCommit(pool: Pool, fleet: string): Promise<CommitGroup[]> {
  const groups: CommitGroup[] = [];
  for (const group of await countByHead(pool, fleet)) {
    const changing = group.commit === null ? undefined : await findChangingCommit(pool, fleet, group.commit);
    const { commit, subject, author } = changing ?? group;
    const same = groups.find((one) => one.state === group.state && one.commit === commit);
    if (same === undefined) groups.push({ ...group, commit, subject, author });
    else {
      same.hosts += group.hosts;
      // Both groups come from the same change and may share configurations, so a sum could be too high.
      same.configurations = Math.max(same.configurations, group.configurations);
    }
  }
  return groups;
}

/** Counts hosts by the commit that was the head of the branch when the configuration was planned. */
async function countByHead(db: Db, fleet: string): Promise<CommitGroup[]> {
  const { rows } = await db.query<CommitGroup>(
    `with recent as materialized (
       select n, commit, case when baseline->>'hasRun' = 'true' then baseline->>'commit' end as good_commit
         from rollouts where fleet = $1 and kind = 'change' order by n desc limit ${RECENT_ROLLOUTS}
     ), hosts as (
       select a.uid, a.host_name, a.connected, ${APPLIED_HASH} as hash, w.config_hash as desired, w.commit
         from wanted w join agents a on a.uid = w.host where w.fleet = $1 and a.kind = 'collector'
     ), traced as (
       select h.uid, h.host_name, h.connected, h.hash, h.desired,
           case when hash is null then 'not_applied' when hash = desired then 'desired' else 'outdated' end as state,
           case when hash = desired then h.commit when hash is not null then (${OUTDATED_COMMIT}) end as commit
         from hosts h
     ), grouped as (
       select state, commit, count(*)::int as hosts, count(distinct hash)::int as configurations,
           (array_agg(uid order by connected desc, host_name, uid))[1] as example
         from traced group by 1, 2
     )
     select g.state, g.commit, s.subject, s.author, g.hosts, g.configurations,
         jsonb_build_object('uid', a.uid, 'hostName', a.host_name,
           'hash', encode(coalesce(${APPLIED_HASH}, w.config_hash), 'hex')) as example
       from grouped g join agents a on a.uid = g.example join wanted w on w.host = a.uid
         left join snapshots s on s.commit = g.commit
      order by g.state <> 'desired', g.state = 'not_applied', g.hosts desc, g.commit`,
    [fleet],
  );
  return rows;
}

export type HostConfig = { hostName: string; isApplied: boolean; hash: string | null; body: Buffer | null };

/** The configuration that the collector reports as applied, else its desired one. Undefined if it is not in the fleet. */
export async function readHostConfig(db: Db, fleet: string, uid: string): Promise<HostConfig | undefined> {
  const { rows } = await db.query<HostConfig>(
    `select a.host_name as "hostName", applied.hash is not null as "isApplied", encode(c.hash, 'hex') as hash, c.body
       from wanted w join agents a on a.uid = w.host left join configs applied on applied.hash = ${APPLIED_HASH}
         left join configs c on c.hash = coalesce(applied.hash, w.config_hash)
      where w.fleet = $1 and w.host = $2`,
    [fleet, uid],
  );
  return rows[0];
}

export async function hasHosts(db: Db, fleet: string): Promise<boolean> {
  const { rowCount } = await db.query("select from wanted where fleet = $1 limit 1", [fleet]);
  return rowCount === 1;
}
