/** Stores the decisions of a rollout, for its Temporal history. Write them with the rollout's row locked. */
import { plural } from "../../domain/plural.ts";
import { NAMED_HOSTS, paceOf } from "../../domain/story/decisions.ts";
import type { ControlDecision, Decision, HostsDecision, StoredDecision } from "../../domain/story/decisions.ts";
import type { Db } from "../database.ts";
import { msOf } from "../epoch-ms.ts";
import { jsonb } from "../jsonb.ts";
import { ITS_ATTEMPT } from "./counts.ts";
import type { RolloutName } from "./rollout-name.ts";

const MAX_ERROR_CHARS = 400;
const GROUP = "wave, direction, is_step_back, version, has_config";
/** The most decisions that one read returns. Older ones beyond this limit are left out of the Temporal history. */
const MAX_READ = 5_000;

/** After a retry or a resume, each topic starts again. */
export async function recordDecision(tx: Db, { fleet, n }: RolloutName, decision: Decision, now: Date): Promise<void> {
  const { topic = null, everyMs = 0, firstWaits = false } = paceOf(decision) ?? {};
  await tx.query(
    `insert into rollout_decisions (fleet, n, at, topic, data, due_at) values ($1, $2, $3, $4, $5,
       case when $7 or $4::text is not null and (select at from rollout_decisions where fleet = $1 and n = $2 and topic = $4
           and at >= (select failures_from from rollouts where fleet = $1 and n = $2) order by id desc limit 1)
         > $3::timestamptz - $6::int * interval '1 ms' then $3::timestamptz + $6::int * interval '1 ms' else $3 end)`,
    [fleet, n, now, topic, jsonb(decision), everyMs, firstWaits],
  );
}

/** Records what has just happened to the current attempts of these hosts, for each wave and direction. */
export async function recordHosts(
  tx: Db,
  name: RolloutName,
  kind: HostsDecision["kind"],
  hosts: readonly string[],
  now: Date,
): Promise<void> {
  if (hosts.length === 0) return;
  type Group = Omit<HostsDecision, "kind" | "offered"> & NonNullable<HostsDecision["offered"]>;
  const { rows } = await tx.query<Group>(
    `select (select name from waves where (fleet, n, k) = ($1, $2, x.wave) and n > 0) as wave, direction, count(*)::int as count,
        is_step_back as "isStepBack", version, has_config as "hasConfig",
        jsonb_agg(jsonb_build_object('name', host_name, 'phase', phase, 'error', left(error, ${MAX_ERROR_CHARS}),
          'failureClass', case when phase = 'succeeded' then 'regressed' else failure_class end,
          'cause', (select status->>'headline' from flow_checks where (fleet, n, host) = ($1, $2, x.host)
            and state = 'regressed' and x.failure_class = 'data_flow'),
          'harm', (select status->>'harm' from flow_checks where (fleet, n, host) = ($1, $2, x.host)
            and state = 'regressed' and x.failure_class = 'data_flow')) order by ord) filter (where place <= ${NAMED_HOSTS}) as hosts
       from (select *, row_number() over (partition by ${GROUP} order by ord) as place
               from (select t.host, t.host_name, t.ord, a.direction, a.phase, a.error, a.failure_class, a.step_back is not null as is_step_back,
                         case when a.direction = 'forward' or a.step_back is not null then a.wave end as wave,
                         case when t.n = 0 then t.to_version end as version, t.n = 0 and t.to_config_hash is not null as has_config
                       from unnest((select $3::uuid[])) as u(host)
                         cross join lateral (select * from targets where fleet = $1 and n = $2 and host = u.host offset 0) t
                         ${ITS_ATTEMPT}) y) x
      group by x.${GROUP} order by x.wave`,
    [name.fleet, name.n, hosts],
  );
  for (const { version, hasConfig, ...row } of rows)
    await recordDecision(tx, name, { ...row, kind, ...(name.n === 0 && { offered: { version, hasConfig } }) }, now);
}

/** Records the hosts that a wave skips. When a wave ends, only offline hosts are still pending. */
export async function recordOfflineHosts(tx: Db, name: RolloutName, k: number, now: Date): Promise<void> {
  const { rows } = await tx.query<{ host: string }>(
    "select host from attempts where fleet = $1 and n = $2 and wave = $3 and finished_at is null and phase = 'pending'",
    [name.fleet, name.n, k],
  );
  const hosts = rows.map(({ host }) => host);
  await recordHosts(tx, name, "skip", hosts, now);
}

/** Records the outcome of a catch-up's round, unless it has offered nothing. Call it before the round ends. */
export async function recordRound(tx: Db, name: RolloutName, now: Date): Promise<void> {
  const { rows } = await tx.query<{ offered: number; failed: number }>(
    `select coalesce(sum((data->>'count')::int) filter (where data->>'kind' = 'offer'), 0)::int as offered,
        coalesce(sum((data->>'count')::int) filter (where data->>'kind' = 'failure'), 0)::int as failed
       from rollout_decisions where fleet = $1 and n = 0 and id > (select coalesce(max(id), 0) from rollout_decisions
         where fleet = $1 and n = 0 and data->>'kind' = 'verdict')`,
    [name.fleet],
  );
  const { offered = 0, failed = 0 } = rows[0] ?? {};
  if (offered === 0) return;
  const hosts = `${plural(offered, "offer")}, ${plural(failed, "failure")}`;
  await recordDecision(tx, name, { kind: "verdict", wave: "catch-up", hosts, bakeMs: null, flow: [] }, now);
}

/**
 * Records a control, ordered before the decisions that `effect` records. It has no due time, because the control's own
 * Temporal message reports it.
 */
export async function recordControl(
  tx: Db,
  { fleet, n }: RolloutName,
  control: ControlDecision,
  now: Date,
  effect?: () => Promise<void>,
): Promise<void> {
  const { rows } = await tx.query<{ id: string }>("select nextval('rollout_log_id_seq')::text as id");
  await effect?.();
  await tx.query(
    `insert into rollout_decisions (fleet, n, id, at, data)
     values ($1, $2, $3, $4, $5::jsonb || jsonb_build_object('untilId', currval('rollout_log_id_seq')))`,
    [fleet, n, rows[0]?.id, now, jsonb(control)],
  );
}

export async function readDecisions(db: Db, { fleet, n }: RolloutName, afterId: number): Promise<StoredDecision[]> {
  const { rows } = await db.query<StoredDecision>(
    `select id::float8 as id, ${msOf("at")} as "atMs", ${msOf("due_at")} as "dueMs", topic, data from (
         select id, at, due_at, topic, data from rollout_decisions where fleet = $1 and n = $2 and id > $3
         union all select id, at, null, null, data || jsonb_build_object('kind', kind, 'isAfterThreshold',
             case when data->>'hold' = 'no_evidence' then (select p.data->'isSet' from rollout_log p
               where p.fleet = $1 and p.n = $2 and p.id < l.id and p.data->>'hold' = 'threshold' order by p.id desc limit 1) end)
           from rollout_log l where fleet = $1 and n = $2 and id > $3) x
      order by x.id desc limit ${MAX_READ}`,
    [fleet, n, afterId],
  );
  return rows.toReversed();
}

export async function readLastDecisionId(db: Db, { fleet, n }: RolloutName): Promise<number> {
  const { rows } = await db.query<{ id: number }>(
    `select greatest(0, (select max(id) from rollout_decisions where fleet = $1 and n = $2),
        (select max(id) from rollout_log where fleet = $1 and n = $2))::float8 as id`,
    [fleet, n],
  );
  return rows[0]?.id ?? 0;
}

/** When the first of the decisions after `afterId` must be reported. */
export async function readReportDueMs(db: Db, { fleet, n }: RolloutName, afterId: number): Promise<number | null> {
  const { rows } = await db.query<{ dueMs: number | null }>(
    `select ${msOf("min(due_at)")} as "dueMs" from rollout_decisions where fleet = $1 and n = $2 and id > $3`,
    [fleet, n, afterId],
  );
  return rows[0]?.dueMs ?? null;
}

/** A catch-up has no end, so each run of its workflow continues after the last decision that an earlier run was given. */
export async function readRecordedId(db: Db, fleet: string): Promise<number> {
  const { rows } = await db.query<{ id: number }>(
    "select recorded_id::float8 as id from rollout_workflows where fleet = $1 and n = 0",
    [fleet],
  );
  return rows[0]?.id ?? 0;
}

/** Also deletes the catch-up's old decisions up to `afterId`, which are already in a Temporal history. */
export async function writeRecordedId(db: Db, fleet: string, afterId: number, lastId: number): Promise<void> {
  await db.query(
    `with recorded as (delete from rollout_decisions where fleet = $1 and n = 0 and id <= $2
       and at < (select failures_from from rollouts where fleet = $1 and n = 0))
     insert into rollout_workflows (fleet, n, recorded_id) values ($1, 0, $3)
     on conflict (fleet, n) do update set recorded_id = excluded.recorded_id`,
    [fleet, afterId, lastId],
  );
}

/** Records the freezes of the rollout's fleet that have ended. Each is kept until the next sweep, and recorded once. */
export async function recordThaws(tx: Db, name: RolloutName, now: Date): Promise<void> {
  const { rows } = await tx.query<{ freeze: string; reason: string; by: string | null }>(
    `select id::text as freeze, reason, lifted_by as by from freezes f where ended and hosts = '{}' and coalesce(fleet, $1) = $1
        and starts_at <= $3 and not exists (select from rollout_decisions where fleet = $1 and n = $2 and data->>'freeze' = f.id::text)`,
    [name.fleet, name.n, now],
  );
  for (const thaw of rows) await recordDecision(tx, name, { kind: "thaw", ...thaw }, now);
}
