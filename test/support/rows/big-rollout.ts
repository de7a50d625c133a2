/** Rows for rollout edge-us/9, which its failure threshold has paused in the second of four waves. */
import type { Pool } from "../../../src/store/database.ts";

const POLICY = {
  name: "careful",
  waves: [],
  maxConcurrent: { percent: 10 },
  healthWaitMs: 120_000,
  targetTimeoutMs: 1_800_000,
  targetMaxTimeMs: null,
  threshold: { wave: null, rollout: { percent: 10 } },
  onThreshold: "pause",
  offline: { action: "skip", afterMs: null },
  onNewChange: "supersede",
  windows: [],
  spacingMs: 0,
  approvalTimeoutMs: null,
};
/** The number of hosts in the two waves that have started. All other hosts are pending. */
const BEGAN = 241;
const PREFLIGHT = "preflight: validate ended with 1; see journal of myriarch-updater";

/** `targets` is the total, and must be at least 300: 179 succeeded, 25 failed, 37 in flight, the rest pending. */
export async function insertBigRollout(pool: Pool, targets: number): Promise<void> {
  await pool.query("insert into fleets (name, next_n) values ('edge-us', 10)");
  await pool.query(
    `insert into rollouts (fleet, n, kind, wanted_key, commit, distribution, version, state, reason, next_what, next_at, policy,
       started_at, holds, wave, size)
     values ('edge-us', 9, 'change', 'k9', '91d07aa3c0ffee', 'otelcol-contrib', '0.162.0', 'paused',
       '25 failures in wave 10%, 24 allowed', 'the 37 in flight end', now() + interval '27 min', $1, now() - interval '30 min', $2, 1, $3)`,
    [
      JSON.stringify(POLICY),
      JSON.stringify({
        threshold: {
          at: new Date(Date.now() - 360_000).toISOString(),
          by: "system",
          reason: "25 failures, 24 allowed",
        },
      }),
      targets,
    ],
  );
  await pool.query(
    `insert into waves (fleet, n, k, name, approval, bake_ms, state, size, started_at, finished_at)
     values ('edge-us', 9, 0, 'canary', 'none', 600000, 'ended', 1, now() - interval '30 min', now() - interval '20 min'),
       ('edge-us', 9, 1, '10%', 'required', 600000, 'running', 240, now() - interval '15 min', null),
       ('edge-us', 9, 2, '50%', 'none', 600000, 'pending', null, null, null),
       ('edge-us', 9, 3, 'rest', 'two_person', 0, 'pending', null, null, null)`,
  );
  await insertHosts(pool, targets);
  // Autovacuum would take up to a minute. Without statistics, PostgreSQL plans for a few rows instead of 10,000.
  await pool.query("analyze");
}

async function insertHosts(pool: Pool, targets: number): Promise<void> {
  const uid = "('0190b000-0000-7000-8000-' || lpad(k::text, 12, '0'))::uuid";
  const name = "'us-' || (array['web', 'db', 'cache'])[1 + k % 3] || '-' || lpad(k::text, 5, '0')";
  const wave = `case when k = 0 then 0 when k < ${BEGAN} then 1 end`;
  const phase = `case when k >= ${BEGAN} then 'pending' when k < 179 then 'succeeded' when k < 195 then 'health_wait'
    when k < 199 then 'health_check' when k < 202 then 'verifying' when k < 214 then 'downloading' when k < 216 then 'offered'
    when k < 240 then 'failed' else 'rolled_back' end`;
  await pool.query(
    `insert into agents (uid, kind, kind_reason, credential, host_name, service_name, version, os, arch, connected, healthy,
       healthy_since, collector_uid, link, link_reason, attributes)
     select ${uid}, 'collector', 'it accepts remote configuration', 'token:t', ${name}, 'otelcol-contrib',
       case when k < 179 then '0.162.0' else '0.161.0' end, 'linux', 'amd64', k % 200 <> 199, k % 200 <> 199, now(), null, 'none', '', '{}'
       from generate_series(0, $1::int - 1) k`,
    [targets],
  );
  await pool.query(
    `insert into targets (fleet, n, host, host_name, ord, wave, from_version, to_version)
     select 'edge-us', 9, ${uid}, ${name}, k, ${wave}, '0.161.0', '0.162.0' from generate_series(0, $1::int - 1) k`,
    [targets],
  );
  await pool.query(
    `insert into attempts (fleet, n, host, attempt, direction, wave, phase, since, offered_at, finished_at, failure_class, error, steps)
     select 'edge-us', 9, ${uid}, 1, 'forward', ${wave}, ${phase}, now() - interval '7 min',
       case when k < ${BEGAN} then now() - interval '10 min' end,
       case when k < 179 or k between 216 and 240 then now() - interval '7 min' end,
       case when k between 216 and 232 then 'preflight' when k between 233 and 239 then 'health' when k = 240 then 'health' end,
       case when k between 216 and 232 then $2 when k between 233 and 240 then 'health: otlp/backend newly unhealthy' else '' end,
       case when k between 216 and 232 then $3::jsonb else '[]'::jsonb end
       from generate_series(0, $1::int - 1) k`,
    [targets, PREFLIGHT, JSON.stringify(failedSteps())],
  );
}

/** The updater's steps for an attempt that failed its preflight check. */
function failedSteps(): object[] {
  const at = (agoS: number): string => `${BigInt(Date.now() - agoS * 1_000) * 1_000_000n}`;
  return [
    { step: "downloading", status: "done", startNanos: at(600), statusNanos: at(530), error: "" },
    { step: "verifying", status: "failed", startNanos: at(530), statusNanos: at(510), error: PREFLIGHT },
  ];
}
