/**
 * Database metrics, identical on every replica. All selects run as one statement, so they are consistent and a scrape
 * uses one connection. A select may read a table that grows with history only through an index.
 */
import { agentKind } from "../agent/agent-kind.ts";
import { REPLICATION_STATES } from "../../domain/artifact/replication-state.ts";
import { FINAL_STATES, ROLLOUT_STATES } from "../../domain/rollout/phases.ts";
import { hasDeparted } from "../agent/departures.ts";
import type { Db } from "../database.ts";
import { FLOW_METRIC_ROWS } from "../data-flow/flow-views.ts";
import { isListening } from "../listen.ts";
import { SHOWN_STATE } from "../rollout/rollouts.ts";
import { RESPONDS } from "../agent/is-healthy.ts";

export type DatabaseMetric = {
  name: string;
  help: string;
  labels: readonly string[];
  /** Label values that are reported even when their count is zero. */
  always?: readonly string[];
  /** A query that returns two columns: the label values as a text array, and the metric's value. */
  rows: string;
};

/** A CTE that counts agents once for all agent metrics. An ephemeral host that has left must raise no alert. */
const HOSTS = `
  hosts as materialized (select ${agentKind("a")} as kind, coalesce(w.fleet, '') as fleet, a.connected, a.healthy and ${RESPONDS} as healthy, count(*) as agents,
      count(*) filter (where cardinality(a.drift) > 0) as drift, count(*) filter (where w.render_error is not null) as unrendered,
      count(*) filter (where w.left_code is not null) as left_out
    from agents a left join wanted w on w.host = a.uid
    where a.connected or not ${hasDeparted("coalesce(a.collector_uid, a.uid)")} group by 1, 2, 3, 4)`;

const quoted = (values: readonly string[]): string => values.map((value) => `'${value}'`).join(", ");

const AGENTS: readonly DatabaseMetric[] = [
  {
    name: "myriarch_agents",
    help: "Agents by category; an agent counts in every category that applies",
    labels: ["what"],
    always: [
      "collectors",
      "updaters",
      "unknown",
      "watched",
      "watchedOffline",
      "connected",
      "healthyCollectors",
      "unassigned",
    ],
    rows: `select array[v.what], sum(agents) from hosts cross join lateral (values ('collectors', kind = 'collector'),
        ('updaters', kind = 'updater'), ('unknown', kind = 'unknown'), ('watched', kind = 'watched' and connected),
        ('watchedOffline', kind = 'watched' and not connected), ('connected', connected),
        ('healthyCollectors', kind = 'collector' and connected and healthy),
        ('unassigned', kind = 'collector' and fleet = '')) as v (what, fits)
      where v.fits group by v.what`,
  },
  {
    name: "myriarch_collectors",
    help: "Collectors by fleet (empty: unassigned) and state: healthy, unhealthy, offline",
    labels: ["fleet", "state"],
    rows: `select array[fleet, case when not connected then 'offline' when healthy then 'healthy' else 'unhealthy' end], sum(agents)
      from hosts where kind = 'collector' group by 1`,
  },
  {
    name: "myriarch_collector_problems",
    help: "Collectors that are not in the desired state, by fleet and problem: drift, render_error, left_out",
    labels: ["fleet", "problem"],
    rows: `select array[fleet, v.problem], sum(v.agents) from hosts cross join lateral
        (values ('drift', drift), ('render_error', unrendered), ('left_out', left_out)) as v (problem, agents)
      where kind = 'collector' and fleet <> '' group by 1`,
  },
  {
    name: "myriarch_flow_collectors",
    help:
      "Collectors by fleet and state of their data flow: reporting, stalled (an exporter has data but sends none), " +
      "unavailable (no readable metrics), stale, not_reported",
    labels: ["fleet", "state"],
    rows: FLOW_METRIC_ROWS.hosts,
  },
  {
    name: "myriarch_flow_items_per_second",
    help: "Throughput of a fleet's reporting and stalled collectors, by signal and outcome: accepted, refused, sent, failed",
    labels: ["fleet", "signal", "outcome"],
    rows: FLOW_METRIC_ROWS.rates,
  },
  {
    name: "myriarch_updaters",
    help: "Updaters by state",
    labels: ["state"],
    always: ["connected", "offline"],
    rows: `select array[case when connected then 'connected' else 'offline' end], sum(agents) from hosts
      where kind = 'updater' group by 1`,
  },
];

const ROLLOUTS: readonly DatabaseMetric[] = [
  {
    name: "myriarch_rollouts",
    help: "Rollouts by state, including finished ones and excluding catch-ups",
    labels: ["state"],
    always: ROLLOUT_STATES,
    rows: `select array[${SHOWN_STATE}], count(*) from rollouts r where kind = 'change' group by 1`,
  },
  {
    name: "myriarch_rollout_targets",
    help: "Targets of unfinished rollouts by fleet and phase, excluding catch-ups",
    labels: ["fleet", "phase"],
    rows: `select array[r.fleet, a.phase], count(*) from rollouts r join targets t using (fleet, n)
        join attempts a using (fleet, n, host, attempt)
      where r.kind = 'change' and r.state not in (${quoted(FINAL_STATES)}) group by r.fleet, a.phase`,
  },
  {
    name: "myriarch_rollout_waiting_since_timestamp_seconds",
    help:
      "When a fleet's rollout started waiting for an operator, by reason: approval, operator (paused), " +
      "threshold, approval_timeout, revoked, no_evidence, earlier_stop, data_flow, analysis, no_rollback, promotion, " +
      "window (none is long enough), other; absent if no rollout is waiting",
    labels: ["fleet", "reason"],
    rows: `select array[fleet, reason], extract(epoch from min(since)) from (
        select fleet, 'approval' as reason, coalesce((select min(w.asked_at) from waves w
            where w.fleet = r.fleet and w.n = r.n and w.state = 'waiting_approval'), state_at) as since
          from rollouts r where state = 'waiting_approval'
        union all select fleet, coalesce(h.value ->> 'cause', h.key, 'other'), coalesce((h.value ->> 'at')::timestamptz, state_at)
          from rollouts left join lateral jsonb_each(holds) h on true
          where state = 'paused' and coalesce(h.value ->> 'waitsFor', 'person') = 'person') as r
      group by 1`,
  },
  {
    name: "myriarch_rollout_last_duration_seconds",
    help: "Duration of each fleet's last successful rollout, including waits",
    labels: ["fleet"],
    rows: `select array[f.name], extract(epoch from l.took) from fleets f cross join lateral (
        select r.finished_at - r.started_at as took from rollouts r where r.fleet = f.name and r.kind = 'change'
          and r.state = 'succeeded' and r.started_at is not null order by r.n desc limit 1) l`,
  },
  {
    name: "myriarch_freeze_since_timestamp_seconds",
    help: "When a fleet (empty: all fleets) was frozen, by source: person, policy; absent if it is not frozen",
    labels: ["fleet", "source"],
    rows: `select array[coalesce(fleet, ''), case when policy is null then 'person' else 'policy' end],
        extract(epoch from min(starts_at)) from freezes
      where not ended and (policy is null or starts_at <= now()) and coalesce(ends_at > now(), true) group by 1`,
  },
  {
    name: "myriarch_offers_open",
    help: "Open offers by kind (package, config, withdraw) and state: waiting (not sent yet), sent",
    labels: ["kind", "state"],
    rows: `select array[kind, case when sent_at is null then 'waiting' else 'sent' end], count(*) from offers
      where closed_at is null group by 1`,
  },
];

const GIT: readonly DatabaseMetric[] = [
  {
    name: "myriarch_git_state",
    help: "1 for the current Git sync state; error means that the newest revision was rejected or cannot be read",
    labels: ["state"],
    always: ["never", "ok", "error"],
    rows: "select array[state], 1 from gitops_state",
  },
  {
    name: "myriarch_git_fetched_timestamp_seconds",
    help: "Time of the last successful Git fetch; absent until the first one",
    labels: [],
    rows: "select array[]::text[], extract(epoch from fetched_at) from gitops_state where fetched_at is not null",
  },
  {
    name: "myriarch_git_applied_timestamp_seconds",
    help: "When the current commit was applied; absent until the first one",
    labels: [],
    rows: "select array[]::text[], extract(epoch from applied_at) from gitops_state where applied_at is not null",
  },
  {
    name: "myriarch_git_statuses_unposted",
    help: "Commits whose current status has not reached the Git host",
    labels: [],
    rows: "select array[]::text[], count(*) from status_posts where post_at is not null",
  },
];

const REST: readonly DatabaseMetric[] = [
  {
    name: "myriarch_artifacts",
    help:
      "Desired artifacts by state: replicated (on every reachable depot), partial (missing from some), " +
      "degraded (too few copies), unreachable (only on unreachable depots), lost (no copy), none (not " +
      "stored yet)",
    labels: ["state"],
    // `healing` is computed for the web UI, and never stored.
    always: REPLICATION_STATES.filter((word) => word !== "healing"),
    rows: `select array[w.word], count(*) from replication_words w
      where exists (select from artifacts a where a.sha256 = w.sha256 and a.wanted) group by w.word`,
  },
  {
    name: "myriarch_depot_up",
    help: "1 if the depot responded to the server's last request; 0 if it did not or has never responded",
    labels: ["depot"],
    rows: `select array[node_id], (answered_at is not null and error is null)::int from depots where state <> 'removed'`,
  },
  {
    name: "myriarch_notifications_undelivered",
    help: "Notification deliveries that are waiting for a retry, or that failed permanently in the last 24 hours",
    labels: ["state"],
    always: ["waiting", "failed"],
    rows: `select array[state], count(*) from notification_deliveries
      where state = 'waiting' or (state = 'failed' and last_at > now() - interval '1 day') group by state`,
  },
  {
    name: "myriarch_workers",
    help: "Running worker processes; draining workers accept no new work",
    labels: ["state"],
    always: ["running", "draining"],
    rows: `select array[case when draining_since is null then 'running' else 'draining' end], count(*) from workers w
      where ${isListening("w.id")} group by 1`,
  },
  {
    name: "myriarch_fleet_broken",
    help: "1 for each fleet whose planning fails; absent for other fleets",
    labels: ["fleet"],
    rows: "select array[fleet], 1 from broken_fleets",
  },
  {
    name: "myriarch_workflows_failing",
    help: "Workflows that keep failing, as a worker last checked",
    labels: [],
    rows: "select array[]::text[], jsonb_array_length(failing) from temporal_status",
  },
  {
    name: "myriarch_audit_head",
    help: "Sequence number of the newest audit entry (0 if none), with its hash as a label to detect truncation",
    labels: ["hash"],
    rows: `select array[coalesce(encode(hash, 'hex'), '')], coalesce(seq, 0) from (select) as one
      left join (select hash, seq from audit order by seq desc limit 1) as head on true`,
  },
];

export const DATABASE_METRICS: readonly DatabaseMetric[] = [...AGENTS, ...ROLLOUTS, ...GIT, ...REST];

const STATEMENT = `with ${HOSTS} ${DATABASE_METRICS.map(
  ({ name, rows }) => `select '${name}' as name, x.labels::text[], x.value::float8 from (${rows}) as x (labels, value)`,
).join(" union all ")}`;

/** One sample. `labels` has the label values, in the order of the metric's `labels`. */
export type MetricRow = { name: string; labels: string[]; value: number };

export const readDatabaseMetrics = async (db: Db): Promise<MetricRow[]> => (await db.query<MetricRow>(STATEMENT)).rows;
