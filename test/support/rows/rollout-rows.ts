/** The rows of a large rollout, for UI queries that need no live hosts. */
import type { Pool } from "../../../src/store/database.ts";
import { insertRollout } from "./api-rows.ts";

const PARTS = [
  // In each hundred targets, a part covers the positions from its `from` to that of the next part.
  { phase: "pending", from: 0, error: "" },
  { phase: "downloading", from: 40, error: "" },
  { phase: "health_wait", from: 50, error: "" },
  { phase: "succeeded", from: 60, error: "" },
  { phase: "failed", from: 90, failureClass: "preflight", step: "verifying", error: "validate ended with " },
  { phase: "failed", from: 95, failureClass: "no_data", error: "silent since health_wait began" },
  {
    phase: "rolled_back",
    from: 98,
    failureClass: "health",
    step: "health_check",
    error: "otlp/backend newly unhealthy",
  },
  { phase: "cancelled", from: 99, code: "updater_missing", error: "no linked updater" },
] as const;

/** The counts per 100 targets. */
export const PER_HUNDRED = {
  pending: 40,
  downloading: 10,
  health_wait: 10,
  succeeded: 30,
  failed: 8,
  rolled_back: 1,
  cancelled: 1,
} as const;

/**
 * Rollout demo/1 of `count` targets (a multiple of a hundred) in two waves, one host in ten offline. Hosts are named
 * `us-web-<number>`, and each preflight error contains the host's name.
 */
export async function insertManyTargets(pool: Pool, count: number): Promise<void> {
  await insertRollout(pool);
  await pool.query("delete from attempts");
  await pool.query("delete from targets");
  await pool.query(
    `insert into agents (uid, kind, kind_reason, credential, host_name, service_name, version, os, arch, connected)
     select ('0190b000-0000-7000-8000-' || lpad(to_hex(i), 12, '0'))::uuid, 'collector', '', 'token:t',
         'us-web-' || lpad(i::text, 6, '0'), 'otelcol-contrib', '0.161.0', 'linux', 'amd64', i % 10 <> 0
       from generate_series(0, $1 - 1) as i`,
    [count],
  );
  await pool.query(
    `insert into targets (fleet, n, host, host_name, ord, wave, from_version, to_version)
     select 'demo', 1, uid, host_name, row_number() over (order by host_name) - 1, null, '0.161.0', '0.162.0'
       from agents where host_name like 'us-web-%'`,
  );
  await pool.query(
    `insert into attempts (fleet, n, host, attempt, direction, wave, phase, failure_class, code, error, steps, offered_at,
       finished_at, since, not_before)
     select 'demo', 1, t.host, 1, 'forward', case when p.phase = 'pending' then null when t.ord % 2 = 0 then 0 else 1 end, p.phase,
         p."failureClass", p.code, p.error || case when p."failureClass" = 'preflight' then t.ord || ' on ' || t.host_name else '' end,
         case when p.step is null then '[]' else jsonb_build_array(
           jsonb_build_object('step', 'downloading', 'status', 'done', 'startNanos', '1', 'statusNanos', '2', 'error', ''),
           jsonb_build_object('step', p.step, 'status', 'failed', 'startNanos', '2', 'statusNanos', '3', 'error', p.error)) end,
         case when p.phase <> 'pending' then '2026-11-29T02:00:00Z'::timestamptz end,
         case when p.phase in ('succeeded', 'failed', 'rolled_back', 'cancelled')
           then '2026-11-29T02:05:00Z'::timestamptz + t.ord * interval '1 ms' end, '2026-11-29T02:00:00Z',
         case when p."failureClass" = 'preflight' then '2026-11-29T02:19:00Z'::timestamptz end
       from targets t cross join lateral (
         select * from jsonb_to_recordset($1::jsonb) as p(phase text, "from" int, "failureClass" text, code text, step text, error text)
          where p."from" <= t.ord % 100 order by p."from" desc limit 1) p
      where t.fleet = 'demo'`,
    [JSON.stringify(PARTS)],
  );
  await pool.query("update targets t set wave = a.wave from attempts a where a.host = t.host");
  await pool.query("update rollouts set size = $1", [count]);
  await pool.query("analyze");
}
