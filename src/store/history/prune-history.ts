/** History retention (docs/operate/server.md#postgresql). */
import { pruneCommits } from "../commit/git-history.ts";
import { transaction, type Db, type Pool } from "../database.ts";
import { tryLockConfigs } from "../fleet/desired-state.ts";
import { pruneCatchUpAttempts, pruneCatchUpTargets, pruneLooseOffers } from "./prune-catch-ups.ts";
import { pruneRecords } from "./prune-records.ts";
import { pruneRollouts } from "./prune-rollouts.ts";
import { pruneAudit } from "./prune-audit.ts";
import { pruneTokens } from "./prune-tokens.ts";

export type HistorySettings = {
  /** If undefined, history is kept forever. */
  keepHistoryForMs?: number | undefined;
  /** If undefined, the audit log is kept forever. */
  keepAuditForMs?: number | undefined;
  /** Limits for one call: the number of rollouts, and the number of rows of each other kind. */
  batch?: { rollouts: number; rows: number };
};
type Kind =
  | "rollouts"
  | "catchUpAttempts"
  | "catchUpTargets"
  | "offers"
  | "executorJobs"
  | "snapshots"
  | "commits"
  | "configs"
  | "audit"
  | "flowHosts";
/** `more`: a batch was full, so another call may find more. */
export type Pruned = { deleted: Partial<Record<Kind, number>>; more: boolean };

const BATCH = { rollouts: 20, rows: 2_000 };
const DAY_MS = 86_400_000;

/** Deletes one batch of history that is older than the setting and no longer needed. Several workers may run it at once. */
export async function pruneHistory(
  pool: Pool,
  settings: HistorySettings,
  now: Date,
  signal?: AbortSignal,
): Promise<Pruned> {
  const { keepHistoryForMs, keepAuditForMs, batch = BATCH } = settings;
  // Whole days, because each deletion adds an entry.
  const todayMs = now.getTime() - (now.getTime() % DAY_MS);
  const audited =
    keepAuditForMs === undefined
      ? {}
      : { audit: await pruneAudit(pool, new Date(todayMs - keepAuditForMs), batch.rows, now) };
  if (keepHistoryForMs === undefined) return { deleted: audited, more: audited.audit === batch.rows };
  const before = new Date(now.getTime() - keepHistoryForMs);
  const rollouts = await pruneRollouts(pool, before, batch.rollouts, signal);
  // The order matters: each step removes references to rows that later steps delete.
  const rows = {
    ...audited,
    catchUpAttempts: await pruneCatchUpAttempts(pool, before, batch.rows),
    catchUpTargets: await pruneCatchUpTargets(pool, before, batch.rows),
    offers: await pruneLooseOffers(pool, before, batch.rows),
    executorJobs: await pruneExecutorJobs(pool, before, batch.rows),
    snapshots: await pruneSnapshots(pool, before, batch.rows),
    commits: await pruneCommits(pool, before, batch.rows),
    configs: await pruneConfigs(pool, before, batch.rows),
    flowHosts: await pruneFlowHosts(pool, before, batch.rows),
  };
  await pruneTokens(pool, before);
  await pruneRecords(pool, before, now);
  const more = rollouts >= batch.rollouts || Object.values(rows).some((count) => count >= batch.rows);
  return { deleted: { rollouts, ...rows }, more };
}

async function pruneExecutorJobs(db: Db, before: Date, limit: number): Promise<number> {
  const { rowCount } = await db.query(
    `delete from executor_jobs where id = any(array(select j.id from executor_jobs j
       where j.ended_at < $1 and not exists (select from offers o where o.job = j.id) limit $2 for update skip locked))`,
    [before, limit],
  );
  return rowCount ?? 0;
}

/** Deletes the flow reports of hosts that have stopped reporting. Active hosts overwrite their old reports. */
async function pruneFlowHosts(db: Db, before: Date, limit: number): Promise<number> {
  const { rowCount } = await db.query(
    "delete from flow_hosts where host = any(array(select host from flow_hosts where at < $1 limit $2 for update skip locked))",
    [before, limit],
  );
  return rowCount ?? 0;
}

/** A snapshot's age counts from when the next one replaced it. */
async function pruneSnapshots(db: Db, before: Date, limit: number): Promise<number> {
  const { rowCount } = await db.query(
    `with used as (
       select applied_commit as commit from gitops_state
       union select unnest(array[commit, baseline->>'commit']) from rollouts
       union select unnest(array[proven_commit, seen_commit, baseline->>'commit']) from fleets
       union select commit from wanted)
     delete from snapshots where commit = any(array(select s.commit from snapshots s
       where s.applied_at < $1 and s.generation < (select max(generation) from snapshots where applied_at < $1)
         and not exists (select from used u where u.commit = s.commit) limit $2 for update of s skip locked))`,
    [before, limit],
  );
  return rowCount ?? 0;
}

/** Every column that contains the hash of a configuration. */
const CONFIG_USERS = {
  wanted: "config_hash",
  targets: "from_config_hash, to_config_hash, back_config_hash, step_back_config_hash, ran_config_hash",
  attempts: "fallback_config_hash",
  offers: "config_hash",
  agents: "remote_config_hash, applied_config_hash, failed_config_hash, sent_config_hash",
  agent_commands: "sent_config",
};
const UNUSED = `not exists (select from (${Object.entries(CONFIG_USERS)
  .map(([table, columns]) => `select unnest(array[${columns}]) as hash from ${table}`)
  .join(" union all ")}) u where u.hash = c.hash)`;

async function pruneConfigs(pool: Pool, before: Date, limit: number): Promise<number> {
  const { rows } = await pool.query<{ hash: Buffer }>(
    `select c.hash from configs c where c.created_at < $1 and ${UNUSED} limit $2`,
    [before, limit],
  );
  if (rows.length === 0) return 0;
  return transaction(pool, async (tx) => {
    // A running plan may reuse one of these configurations, and its reference is not visible until it commits.
    if (!(await tryLockConfigs(tx))) return 0;
    const { rowCount } = await tx.query(`delete from configs c where c.hash = any($1::bytea[]) and ${UNUSED}`, [
      rows.map(({ hash }) => hash),
    ]);
    return rowCount ?? 0;
  });
}
