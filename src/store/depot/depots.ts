/**
 * Depot rows: the registered depots, their last responses, and the work and results of replication runs. Lists stay in
 * the database; workflow payloads carry only IDs and counts.
 */
import { CHANNELS } from "../../domain/channels.ts";
import type { FindingsMark } from "../../domain/depot/node-status.ts";
import type { Answering, Wanted, Work } from "../../domain/depot/plan-replication.ts";
import { notify, type Db } from "../database.ts";
import { saveDepotPins } from "../artifact/depot-pins.ts";
import { jsonb } from "../jsonb.ts";
import { noteHistory } from "./replication-history.ts";

export type DepotRow = {
  nodeId: string;
  zone: string;
  controlUrl: string;
  readUrl: string;
  state: "active" | "draining" | "removed";
  answeredAt: Date | null;
  unansweredSince: Date | null;
  /** Set while the depot is draining. */
  drain: { by: string; reason: string; at: string } | null;
  /** The position up to which the depot's disk findings have been recorded. */
  findingsRead: FindingsMark | null;
  /** Why the depot was unreachable or rejected our configuration. Null if the last request succeeded. */
  error: string | null;
  generation: number | null;
  disks: { path: string; state: string; freeBytes: number | null }[];
  copies: number;
};

const SELECT = `
  select d.node_id as "nodeId", d.zone, d.control_url as "controlUrl", d.read_url as "readUrl", d.state,
    d.answered_at as "answeredAt", d.unanswered_since as "unansweredSince", d.drain, d.findings_read as "findingsRead", d.error, d.generation::float8 as generation, d.disks,
    (select count(*)::int from copies c where c.node_id = d.node_id) as copies
  from depots d`;

/** Lists the depots that are not removed, ordered by ID. */
export async function listDepots(db: Db): Promise<DepotRow[]> {
  return (await db.query<DepotRow>(`${SELECT} where d.state <> 'removed' order by d.node_id`)).rows;
}

export async function depotById(db: Db, nodeId: string): Promise<DepotRow | undefined> {
  return (await db.query<DepotRow>(`${SELECT} where d.node_id = $1 and d.state <> 'removed'`, [nodeId])).rows[0];
}

export type Registration = { nodeId: string; zone: string; controlUrl: string; readUrl: string };

/**
 * Registers a depot or updates its addresses. A removed depot starts as new, and a draining one keeps draining.
 * Returns whether anything changed, in which case replication is woken.
 */
export async function registerDepot(db: Db, depot: Registration): Promise<boolean> {
  const changed = await db.query(
    `insert into depots (node_id, zone, control_url, read_url) values ($1, $2, $3, $4)
     on conflict (node_id) do update set zone = excluded.zone, control_url = excluded.control_url,
       read_url = excluded.read_url, state = case when depots.state = 'removed' then 'active' else depots.state end,
       answered_at = case when depots.state = 'removed' then null else depots.answered_at end
     where depots.state = 'removed' or (depots.zone, depots.control_url, depots.read_url)
       is distinct from (excluded.zone, excluded.control_url, excluded.read_url)`,
    [depot.nodeId, depot.zone, depot.controlUrl, depot.readUrl],
  );
  if (changed.rowCount === 0) return false;
  await notify(db, CHANNELS.artifacts);
  return true;
}

export type WantedSet = { epoch: string; generation: number; artifacts: string[]; sizes: number[] };

/** The epoch and generation, which together identify the desired set of artifacts. */
export async function readGeneration(db: Db): Promise<{ epoch: string; generation: number }> {
  const { rows } = await db.query<{ epoch: string; generation: number }>(
    "select i.epoch, c.generation::float8 as generation from installation i cross join artifact_config c",
  );
  if (rows[0] === undefined) throw new Error("the installation row is missing");
  return rows[0];
}

/** Reads the desired set and its generation in one statement, so that they match. */
export async function readWantedSet(db: Db): Promise<WantedSet> {
  const { rows } = await db.query<WantedSet>(
    `select i.epoch, c.generation::float8 as generation,
       coalesce(array_agg(encode(w.sha256, 'hex') order by w.sha256) filter (where w.sha256 is not null), '{}') as artifacts,
       coalesce(array_agg(w.size order by w.sha256) filter (where w.sha256 is not null), '{}') as sizes
     from installation i cross join artifact_config c
       left join (select sha256, min(size_bytes)::float8 as size from artifacts where wanted group by sha256) w on true
     group by i.epoch, c.generation`,
  );
  const row = rows[0];
  if (row === undefined) throw new Error("the installation row is missing");
  return row;
}

/** Records the start of a replication run, and prunes old runs with their transfers. Idempotent. */
export async function openExecution(
  db: Db,
  execution: { id: string; cause: string; epoch: string; generation: number },
): Promise<void> {
  await db.query(
    "insert into replication_executions (id, cause, epoch, generation) values ($1, $2, $3, $4) on conflict do nothing",
    [execution.id, execution.cause, execution.epoch, execution.generation],
  );
  await saveDepotPins(db, execution.id);
  await db.query("update outbox set done_at = now() where generation <= $1 and done_at is null", [
    execution.generation,
  ]);
  await db.query(
    `delete from replication_executions where id in
       (select id from replication_executions order by started_at desc offset $1)`,
    [KEPT_EXECUTIONS],
  );
}
const KEPT_EXECUTIONS = 200;

export type ListedCopies = { sha256: string; disks: number }[];

/** Stores a depot's response in a replication run, replacing its list of copies. */
export async function depotAnswered(
  tx: Db,
  nodeId: string,
  answer: { execution: string; generation: number; disks: DepotRow["disks"]; copies: ListedCopies },
): Promise<void> {
  const before = await tx.query<{ error: string | null }>(
    "select error from depots where node_id = $1 and state <> 'removed' for update",
    [nodeId],
  );
  if (before.rows[0] === undefined) return; // The depot was removed during the request.
  await tx.query(
    `update depots set answered_at = now(), error = null, unanswered_since = null, generation = $2, execution = $3,
       disks = $4 where node_id = $1`,
    [nodeId, answer.generation, answer.execution, jsonb(answer.disks)],
  );
  if (before.rows[0].error !== null)
    await noteHistory(tx, [{ kind: "answering", at: new Date(), node: nodeId, sha256: null, detail: {} }]);
  // Write only the copies that changed.
  await tx.query(
    `with listed as materialized
         (select decode(c.sha256, 'hex') as sha256, c.disks from unnest($2::text[], $3::int[]) as c (sha256, disks)),
       gone as (delete from copies c where c.node_id = $1 and not exists (select from listed l where l.sha256 = c.sha256))
     insert into copies as c (node_id, sha256, disks)
     select $1, l.sha256, l.disks from listed l where not exists
       (select from copies k where k.node_id = $1 and k.sha256 = l.sha256 and k.disks = l.disks and k.seen_at <= now())
     on conflict (node_id, sha256) do update set disks = excluded.disks, seen_at = now()`,
    [nodeId, answer.copies.map(({ sha256 }) => sha256), answer.copies.map(({ disks }) => disks)],
  );
  await notify(tx, CHANNELS.artifacts, nodeId);
}

/** The depots whose stored listing has this many artifacts on all of their healthy disks. */
export async function listCompleteDepots(db: Db, artifacts: number): Promise<Set<string>> {
  const { rows } = await db.query<{ id: string }>(
    `select node_id as id from depots d where $1::int = (select count(*) from copies c where c.node_id = d.node_id
       and c.seen_at <= d.answered_at
       and c.disks = (select count(*) from jsonb_array_elements(d.disks) k where k->>'state' = 'ok'))`,
    [artifacts],
  );
  return new Set(rows.map(({ id }) => id));
}

/** Records a response that confirms the stored listing, with the present free space. */
export async function depotConfirmed(db: Db, nodeId: string, disks: DepotRow["disks"]): Promise<void> {
  await db.query(
    "update depots set answered_at = now(), disks = $2 where node_id = $1 and error is null and answered_at is not null",
    [nodeId, jsonb(disks)],
  );
}

/**
 * Records that a depot is unreachable or gave a bad response. Its copies stay listed, but do not count while `error` is
 * set.
 */
export async function depotSilent(db: Db, nodeId: string, error: string): Promise<void> {
  const text = error.slice(0, 500);
  const { rows } = await db.query<{ fresh: boolean }>(
    `update depots d set error = $2, execution = null, unanswered_since = coalesce(d.unanswered_since, now())
     from (select node_id, error from depots where node_id = $1 for update) b
     where d.node_id = b.node_id and d.state <> 'removed' returning b.error is null as fresh`,
    [nodeId, text],
  );
  if (rows[0]?.fresh === true)
    await noteHistory(db, [{ kind: "silent", at: new Date(), node: nodeId, sha256: null, detail: { error: text } }]);
  await notify(db, CHANNELS.artifacts, nodeId);
}

/** Records a copy after the depot has acknowledged its upload or transfer. */
export async function copyMade(db: Db, nodeId: string, sha256: string, disks: number): Promise<void> {
  await db.query(
    `insert into copies (node_id, sha256, disks)
       select node_id, decode($2, 'hex'), $3 from depots where node_id = $1 and state <> 'removed'
     on conflict (node_id, sha256) do update set disks = greatest(copies.disks, excluded.disks), seen_at = now()`,
    [nodeId, sha256, disks],
  );
}

/**
 * The planner's input: the depots that responded in this run, and each desired artifact with its depots and staging
 * hosts.
 */
export async function planFacts(db: Db, execution: string): Promise<{ nodes: Answering[]; wanted: Wanted[] }> {
  const nodes = await db.query<Answering>(
    `select node_id as id, zone, state = 'draining' as draining from depots
     where execution = $1 and state <> 'removed' order by node_id`,
    [execution],
  );
  const wanted = await db.query<Wanted>(
    `select encode(a.sha256, 'hex') as sha256, min(a.size_bytes)::float8 as bytes,
       coalesce((select array_agg(c.node_id order by c.node_id) from copies c join depots d using (node_id)
         where c.sha256 = a.sha256 and c.disks > 0 and d.execution = $1), '{}') as "heldBy",
       coalesce((select array_agg(s.holder order by s.holder) from staging s where s.sha256 = a.sha256), '{}') as "stagedAt"
     from artifacts a where a.wanted group by a.sha256 order by a.sha256`,
    [execution],
  );
  return { nodes: nodes.rows, wanted: wanted.rows };
}

/** Stores the plan as rows. If the activity is retried, the existing rows are kept. */
export async function savePlan(tx: Db, execution: string, work: readonly Work[]): Promise<void> {
  const rows = work.map((w, ord) => ({ node: w.node, sha256: w.sha256, kind: w.kind, source: w.source, ord }));
  await tx.query(
    `insert into replication_work (execution, node_id, sha256, kind, source, ord)
     select $1, w.node, decode(w.sha256, 'hex'), w.kind, w.source, w.ord
     from jsonb_to_recordset($2::jsonb) as w (node text, sha256 text, kind text, source text, ord int)
     on conflict do nothing`,
    [execution, jsonb(rows)],
  );
}

export type WorkRow = {
  nodeId: string;
  sha256: string;
  kind: "put" | "copy";
  source: string | null;
  usedSource: string | null;
  state: "pending" | "done" | "failed";
  bytes: number;
};
const WORK = `select node_id as "nodeId", encode(sha256, 'hex') as sha256, kind, source, used_source as "usedSource", state,
  bytes::float8 as bytes from replication_work`;

export async function workOf(db: Db, execution: string, nodeId: string, kind: WorkRow["kind"]): Promise<WorkRow[]> {
  const { rows } = await db.query<WorkRow>(`${WORK} where execution = $1 and node_id = $2 and kind = $3 order by ord`, [
    execution,
    nodeId,
    kind,
  ]);
  return rows;
}

/** All transfers of one artifact in a replication run, with their dependencies. */
export async function workOn(db: Db, execution: string, sha256: string): Promise<WorkRow[]> {
  return (await db.query<WorkRow>(`${WORK} where execution = $1 and sha256 = decode($2, 'hex')`, [execution, sha256]))
    .rows;
}

export type WorkOutcome =
  | { state: "done"; bytes: number; tries: number; usedSource: string }
  | { state: "failed"; tries: number; code: string; message: string };

/** Records the outcome of one transfer, and wakes the transfers that wait for it. */
export async function endWork(
  db: Db,
  key: { execution: string; nodeId: string; sha256: string },
  outcome: WorkOutcome,
): Promise<void> {
  const done = outcome.state === "done";
  await db.query(
    `update replication_work set state = $4, tries = $5, bytes = $6, used_source = $7, error_code = $8, error_message = $9
     where execution = $1 and node_id = $2 and sha256 = decode($3, 'hex')`,
    [
      key.execution,
      key.nodeId,
      key.sha256,
      outcome.state,
      outcome.tries,
      done ? outcome.bytes : 0,
      done ? outcome.usedSource : null,
      done ? null : outcome.code,
      done ? null : outcome.message.slice(0, 500),
    ],
  );
  await notify(db, CHANNELS.artifacts, key.sha256);
}

/** The depots in this replication run that have the artifact, each with the number of copies it has sent in the run. */
export async function sourcesOf(
  db: Db,
  execution: string,
  sha256: string,
): Promise<{ id: string; zone: string; readUrl: string; sends: number }[]> {
  const { rows } = await db.query<{ id: string; zone: string; readUrl: string; sends: number }>(
    `select d.node_id as id, d.zone, d.read_url as "readUrl",
       (select count(*)::int from replication_work w where w.execution = $1 and w.used_source = d.node_id) as sends
     from copies c join depots d using (node_id)
     where c.sha256 = decode($2, 'hex') and c.disks > 0 and d.execution = $1 order by d.node_id`,
    [execution, sha256],
  );
  return rows;
}

/**
 * Returns the depot if it responded in this run and has the artifact. Unlike `sourcesOf`, its cost does not grow with
 * the plan.
 */
export async function sourceAt(
  db: Db,
  { execution, nodeId, sha256 }: { execution: string; nodeId: string; sha256: string },
): Promise<{ id: string; readUrl: string } | undefined> {
  const { rows } = await db.query<{ id: string; readUrl: string }>(
    `select d.node_id as id, d.read_url as "readUrl" from copies c join depots d using (node_id)
     where c.node_id = $2 and c.sha256 = decode($3, 'hex') and c.disks > 0 and d.execution = $1`,
    [execution, nodeId, sha256],
  );
  return rows[0];
}

export type ExecutionResult = {
  nodes: number;
  skipped: string[];
  puts: number;
  copies: number;
  failed: number;
  bytes: number;
  lost: number;
  released: number;
  /** For each depot that responded: the number of desired artifacts that it has after the run. */
  have: Record<string, number>;
  want: number;
};

/** Records the end of a replication run, with totals computed from its transfers. */
export async function closeExecution(
  db: Db,
  id: string,
  state: "ended" | "stale" | "superseded",
  extra: { lost: number; released: number; skipped: string[] },
): Promise<ExecutionResult> {
  const { rows } = await db.query<
    Omit<ExecutionResult, keyof typeof extra | "have"> & { have: Record<string, number> }
  >(
    `select (select count(*)::int from depots where execution = $1) as nodes,
       count(*) filter (where kind = 'put' and state = 'done')::int as puts,
       count(*) filter (where kind = 'copy' and state = 'done')::int as copies,
       count(*) filter (where state <> 'done')::int as failed,
       coalesce(sum(bytes), 0)::float8 as bytes,
       (select count(distinct sha256)::int from artifacts where wanted) as want,
       coalesce((select jsonb_object_agg(d.node_id, (select count(distinct c.sha256) from copies c join artifacts a
           using (sha256) where c.node_id = d.node_id and a.wanted and c.disks > 0))
         from depots d where d.execution = $1), '{}') as have
     from replication_work where execution = $1`,
    [id],
  );
  if (rows[0] === undefined) throw new Error("an aggregate query returned no row");
  const result = { ...rows[0], ...extra };
  await db.query(
    "update replication_executions set state = $2, finished_at = now(), result = $3 where id = $1 and state = 'running'",
    [id, state, jsonb(result)],
  );
  return result;
}

export type ExecutionRow = {
  id: string;
  cause: string;
  generation: number;
  state: "running" | "ended" | "stale" | "superseded";
  startedAt: Date;
  finishedAt: Date | null;
  result: Record<string, unknown> | null;
};

/** The latest replication runs, newest first. */
export async function listExecutions(db: Db, limit: number): Promise<ExecutionRow[]> {
  const { rows } = await db.query<ExecutionRow>(
    `select id, cause, generation::float8 as generation, state, started_at as "startedAt", finished_at as "finishedAt", result
     from replication_executions order by started_at desc limit $1`,
    [limit],
  );
  return rows;
}

/** The depots that have transfers in a replication run. For uploads, `source` is the staging host. */
export async function plannedNodes(
  db: Db,
  execution: string,
): Promise<{ node: string; kind: WorkRow["kind"]; source: string }[]> {
  const { rows } = await db.query<{ node: string; kind: WorkRow["kind"]; source: string }>(
    `select distinct node_id as node, kind, case when kind = 'put' then source else '' end as source
     from replication_work where execution = $1 order by 1, 2, 3`,
    [execution],
  );
  return rows;
}

/** Marks one host's pending uploads as failed. */
export async function failPuts(db: Db, execution: string, holder: string): Promise<void> {
  const ended = await db.query<{ sha256: string }>(
    `update replication_work set state = 'failed', error_code = 'internal', error_message = 'the transfer activity ended without a result'
     where execution = $1 and source = $2 and kind = 'put' and state = 'pending' returning encode(sha256, 'hex') as sha256`,
    [execution, holder],
  );
  for (const sha256 of new Set(ended.rows.map((row) => row.sha256))) await notify(db, CHANNELS.artifacts, sha256);
}

/** Marks a depot's pending transfers of this kind as failed. */
export async function failPending(db: Db, execution: string, nodeId: string, kind: WorkRow["kind"]): Promise<void> {
  const ended = await db.query<{ sha256: string }>(
    `update replication_work set state = 'failed', error_code = 'internal', error_message = 'the transfer activity ended without a result'
     where execution = $1 and node_id = $2 and kind = $3 and state = 'pending' returning encode(sha256, 'hex') as sha256`,
    [execution, nodeId, kind],
  );
  for (const { sha256 } of ended.rows) await notify(db, CHANNELS.artifacts, sha256);
}
