/** Reads rollouts for the web UI, myrctl and workflows: state, waves, counts per phase, targets with their attempts. */
import type { ArtifactsNote } from "../../domain/artifact/describe-availability.ts";
import type { Share } from "../../domain/gitops/share.ts";
import type { StartedCheck } from "../../domain/rollout/analysis/progress.ts";
import type { Promotion } from "../../domain/promotion/promotion.ts";
import type { Attrition } from "../../domain/rollout/attrition.ts";
import type { Intent } from "../../domain/rollout/blockers.ts";
import { controlViewOf, type ControlFacts } from "../../domain/rollout/control-view.ts";
import type { Attribution, Holds, WaveGate } from "../../domain/rollout/holds.ts";
import type { ApprovalEntry, ControlView } from "../../domain/rollout/check-control.ts";
import {
  noCounts,
  type Direction,
  type Ending,
  type OfferPart,
  type Phase,
  type PhaseCounts,
  type RolloutState,
  type WaveState,
} from "../../domain/rollout/phases.ts";
import type { Stop } from "../../domain/rollout/plan/stops.ts";
import type { Approval, FrozenPolicy } from "../../domain/rollout/policy.ts";
import type { HostAccess } from "../../domain/explain/explain-refused-target.ts";
import type { ShownHandover } from "../../domain/explain/explain-situation.ts";
import type { StepBack } from "../../domain/rollout/rollback-target.ts";
import type { StepReport } from "../../domain/updater/health-report.ts";
import type { ShownCheck } from "../../domain/data-flow/gate/wave-flow.ts";
import { hasDeparted } from "../agent/departures.ts";
import { REFUSAL, TOKEN_NAME } from "../auth/refusal.ts";
import type { Db } from "../database.ts";
import { TARGET_FLOW, toShownCheck, type StoredCheck } from "../data-flow/target-flow.ts";
import {
  IN_FLIGHT_PHASES,
  ITS_TARGET,
  NOTABLE_ATTEMPT,
  regressedTargets,
  unconfirmedTargets,
  ROLLBACK_COUNTS,
  type RollbackCounts,
} from "./counts.ts";
import { countFailedReturns } from "../rollback/failed-returns.ts";
import { isStillRun } from "./rollout-change.ts";
import type { FleetLimit } from "../../domain/fleet/fleet-patterns.ts";
import { withinLimit } from "../auth/fleet-limit.ts";
import { belongsTo, inOneSeries, type RolloutName } from "./rollout-name.ts";

export type RolloutRow = {
  fleet: string;
  n: number;
  kind: "change" | "catch_up";
  wantedKey: string;
  commit: string;
  distribution: string | null;
  version: string | null;
  /** Grows with each change of the row. */
  rev: number;
  state: RolloutState;
  /** When the rollout entered this state. */
  stateAt: Date;
  /** One sentence that explains the state. */
  reason: string;
  /** What happens next, or what it waits for. */
  next: { what: string; at: Date | null } | null;
  holds: Holds;
  ending: Ending | null;
  /** Who or what asked for that ending, and why. */
  endedBy: Attribution | null;
  /** The user who chose the version. Null if the version comes from Git. */
  chosenBy: string | null;
  chosenReason: string | null;
  chosenAt: Date | null;
  policy: FrozenPolicy;
  /** Who let this run ignore its maintenance windows, and why. */
  windowSkip: Attribution | null;
  /** Approvals by wave number. */
  approvals: Record<string, ApprovalEntry[]>;
  /** Whether the rollout returns hosts to the last known good state. */
  isRevert: boolean;
  /** Whether the fleet's hosts are ephemeral, according to its current definition in Git. */
  isEphemeral: boolean;
  attrition: Attrition | null;
  /** Null if the fleet has no leader, or if promotion has not been checked yet. */
  promotion: Promotion | null;
  run: number;
  size: number;
  /** The index `k` of the current wave. */
  wave: number | null;
  /** The name of the current wave. */
  waveName: string | null;
  waveCount: number;
  preparedAt: Date | null;
  /** Why the executor is unusable, or null. */
  executorProblem: string | null;
  failuresFrom: Date | null;
  /** Why its artifacts are unavailable or have too few copies, or null. */
  artifacts: ArtifactsNote | null;
  createdAt: Date;
  startedAt: Date | null;
  finishedAt: Date | null;
};
export type WaveRow = {
  k: number;
  name: string;
  approval: Approval;
  bakeMs: number;
  state: WaveState;
  size: number | null;
  upTo: Share | null;
  selects: boolean;
  /** A person let the rollout continue although no host of this wave was healthy. */
  isEvidenceWaived: boolean;
  /** Gates that a person overrode for this wave. */
  waivedGates: WaveGate[];
  /** Null until its checks start, or if it has none. */
  analysis: StartedCheck[] | null;
  /** When the wave began to wait for offline hosts. */
  waitsFrom: Date | null;
  /**
   * When the grace period began. Before the wave starts, it waits for offline hosts; after that, for a healthy updated
   * host.
   */
  graceSince: Date | null;
  /** When the wave's hosts are counted again. Set only during the grace period before the wave starts. */
  recountAt: Date | null;
  /** When the wave began to wait for approval. */
  askedAt: Date | null;
  bakeUntil: Date | null;
  startedAt: Date | null;
  finishedAt: Date | null;
};
/**
 * `counts` has the number of targets in each phase. Among the succeeded targets, `back` were rolled back and
 * `regressed` became unhealthy. The data flow of the `unconfirmed` ones is in doubt.
 */
type Tally = RollbackCounts & { counts: PhaseCounts; regressed: number; unconfirmed: number };
export type WaveView = WaveRow & Tally;
export type RolloutSummary = RolloutRow & Tally & { total: number };
export type RolloutDetail = RolloutSummary & { waves: WaveView[]; control: ControlView };

export type AttemptView = {
  attempt: number;
  direction: Direction;
  wave: number | null;
  phase: Phase;
  part: OfferPart | null;
  since: Date;
  progressAt: Date;
  deadlineAt: Date | null;
  notBefore: Date | null;
  offeredAt: Date | null;
  /** Since when the collector has been continuously healthy, for the health wait. */
  healthFrom: Date | null;
  steps: StepReport[];
  failureClass: string | null;
  code: string | null;
  error: string;
  finishedAt: Date | null;
  /** The executor job of the open offer, if the updater does not install it. */
  handover?: ShownHandover | null;
  paired?: boolean;
  fallbackConfig?: string | null;
  intent?: Intent | null;
  stepBack?: StepBack | null;
  awaitsRepair?: boolean | null;
};
export type TargetView = {
  host: string;
  hostName: string;
  ord: number;
  wave: number | null;
  fromVersion: string | null;
  fromConfig: string | null;
  toVersion: string | null;
  toConfig: string | null;
  wayBack: string;
  /** Its attempt waits for the unfinished bake of an earlier rollout. */
  awaitsBake?: boolean;
  /** The data flow check of its latest forward attempt. */
  flow?: ShownCheck | null;
  connected: boolean;
  /** Null if the agent was deleted. */
  lastSeenAt: Date | null;
  /** Version that its collector reports. */
  version: string;
  /** No reachable depot has the archive that its attempt needs. */
  isArtifactLost: boolean;
  /** Set while the host is offline. */
  access?: HostAccess | null;
  isUpdaterOffline?: boolean;
  healthy: boolean;
  /** Oldest first, so the last is the current attempt. */
  attempts: AttemptView[];
};

const ROLLOUT = `r.fleet, r.n, r.kind, r.wanted_key as "wantedKey", r.commit, r.distribution, r.version, r.rev::float8 as rev, r.state, r.state_at as "stateAt", r.reason,
  case when r.next_what is null then null else jsonb_build_object('what', r.next_what) end as next, r.next_at as "nextAt",
  r.holds, r.ending, r.ended_by as "endedBy", r.chosen_by as "chosenBy", r.chosen_reason as "chosenReason", r.chosen_at as "chosenAt",
  r.policy, r.window_skip as "windowSkip", r.approvals, r.is_revert as "isRevert", r.attrition,
  exists (select from fleets where name = r.fleet and forget_after_ms is not null) as "isEphemeral", r.promotion, r.run, r.size, r.wave, (select v.name from waves v where (v.fleet, v.n, v.k) = (r.fleet, r.n, r.wave)) as "waveName",
  (select count(*)::int from waves v where (v.fleet, v.n) = (r.fleet, r.n)) as "waveCount", r.prepared_at as "preparedAt", r.executor_problem as "executorProblem", nullif(r.failures_from, '-infinity') as "failuresFrom", r.artifacts,
  r.created_at as "createdAt", r.started_at as "startedAt", r.finished_at as "finishedAt"`;

type RawRollout = Omit<RolloutRow, "next"> & { next: { what: string } | null; nextAt: Date | null };
const toRow = ({ nextAt, next, ...rest }: RawRollout): RolloutRow => ({
  ...rest,
  next: next === null ? null : { what: next.what, at: nextAt },
});

/** Reads only the rollout's row. Lock it with `update` to change it, or with `share` to keep it from changing. */
export async function readRollout(
  db: Db,
  fleet: string,
  n: number,
  lock?: "update" | "share",
): Promise<RolloutRow | undefined> {
  const forLock = lock === undefined ? "" : `for ${lock}`;
  const { rows } = await db.query<RawRollout>(
    `select ${ROLLOUT} from rollouts r where r.fleet = $1 and r.n = $2 ${forLock}`,
    [fleet, n],
  );
  return rows[0] === undefined ? undefined : toRow(rows[0]);
}

export async function readWaves(db: Db, fleet: string, n: number): Promise<WaveRow[]> {
  const { rows } = await db.query<Omit<WaveRow, "bakeMs"> & { bakeMs: bigint }>(
    `select k, name, approval, bake_ms as "bakeMs", state, size, up_to as "upTo", selects, evidence_waived as "isEvidenceWaived",
        waived_gates as "waivedGates", analysis, coalesce(resumed_at, started_at) as "waitsFrom",
        grace_since as "graceSince", recount_at as "recountAt", asked_at as "askedAt", bake_until as "bakeUntil", started_at as "startedAt", finished_at as "finishedAt"
       from waves where fleet = $1 and n = $2 order by k`,
    [fleet, n],
  );
  return rows.map((row) => ({ ...row, bakeMs: Number(row.bakeMs) }));
}

/** A pagination cursor. The time is in microseconds, because one plan creates many rollouts in the same millisecond. */
export type ListPlace = { createdUs: string; fleet: string; n: number };
type ListFilter = {
  visible?: FleetLimit;
  fleet?: string | undefined;
  states?: readonly RolloutState[] | undefined;
  kind?: "change" | "catch_up" | undefined;
  limit?: number | undefined;
  /** The cursor of the last row on the previous page. */
  after?: ListPlace | undefined;
};

/** `shownState` in SQL, so that a filter finds a rollout under the state that the list shows. */
export const SHOWN_STATE = `case when r.state = 'rolled_back' and (select sum(x."notRolledBack") > 0 from (select ${ROLLBACK_COUNTS}
  from attempt_counts c where (c.fleet, c.n) = (r.fleet, r.n) group by wave, phase) x) then 'failed' else r.state end`;

/** Lists rollouts newest first, including catch-ups (n = 0). */
export async function listRollouts(
  db: Db,
  { fleet, states, kind, limit = 50, after, visible = null }: ListFilter = {},
): Promise<(RolloutSummary & { place: ListPlace })[]> {
  const { rows } = await db.query<RawRollout & { createdUs: string }>(
    `select ${ROLLOUT}, (extract(epoch from r.created_at) * 1000000)::bigint::text as "createdUs" from rollouts r
      where ($1::text is null or r.fleet = $1) and ($2::text[] is null or r.state = any($9::text[]) and ${SHOWN_STATE} = any($2)) and ($3::text is null or r.kind = $3)
        and ($4::bigint is null or (-(extract(epoch from r.created_at) * 1000000)::bigint, r.fleet, -r.n) > (-$4::bigint, $5, -$6::int))
        and ${withinLimit("$8", "r.fleet")}
      order by r.created_at desc, r.fleet, r.n desc limit $7`,
    [
      fleet ?? null,
      states ?? null,
      kind ?? null,
      after?.createdUs ?? null,
      after?.fleet ?? "",
      after?.n ?? 0,
      limit,
      visible,
      states?.includes("failed") === true ? [...states, "rolled_back"] : (states ?? null),
    ],
  );
  const counts = await countPhases(db, rows);
  return rows.map(({ createdUs, ...raw }) => {
    const { fleet: of, n } = raw;
    return { ...summary(toRow(raw), counts), place: { createdUs, fleet: of, n } };
  });
}

/** Reads a rollout with its waves and counts, but without its targets. */
export async function getRollout(db: Db, fleet: string, n: number): Promise<RolloutDetail | undefined> {
  const row = await readRollout(db, fleet, n);
  if (row === undefined) return undefined;
  const counts = await countPhases(db, [row]);
  const waves = (await readWaves(db, fleet, n)).map((wave) => ({
    ...wave,
    ...sumOf(counts.get(`${fleet}/${n}`)?.filter((one) => one.wave === wave.k)),
  }));
  return { ...summary(row, counts), waves, control: await readControlView(db, row, waves) };
}

type CountRow = Omit<Tally, "counts"> & { fleet: string; n: number; wave: number | null; phase: Phase; count: number };
type Counts = Map<string, CountRow[]>;

async function countPhases(db: Db, of: readonly { fleet: string; n: number }[]): Promise<Counts> {
  const { rows } = await db.query<CountRow>(
    `select c.fleet, c.n, wave, phase, sum(count)::int as count, ${ROLLBACK_COUNTS},
        case when phase = 'succeeded' then ${regressedTargets("c", "g.wave is not distinct from c.wave")} else 0 end as regressed,
        case when phase = 'succeeded' then ${unconfirmedTargets("c")} else 0 end as unconfirmed
       from unnest((select $1::text[]), (select $2::int[])) as asked(fleet, n)
         cross join lateral (select * from attempt_counts where (fleet, n) = (asked.fleet, asked.n) offset 0) c
      group by 1, 2, 3, 4`,
    [of.map((one) => one.fleet), of.map((one) => one.n)],
  );
  return Map.groupBy(rows, ({ fleet, n }) => `${fleet}/${n}`);
}

function sumOf(rows: readonly CountRow[] = []): Tally {
  const sum = { counts: noCounts(), back: 0, notRolledBack: 0, regressed: 0, unconfirmed: 0 };
  for (const row of rows) {
    sum.counts[row.phase] += row.count;
    for (const key of ["back", "notRolledBack", "regressed", "unconfirmed"] as const) sum[key] += row[key];
  }
  return sum;
}

function summary(row: RolloutRow, all: Counts): RolloutSummary {
  const tally = sumOf(all.get(`${row.fleet}/${row.n}`));
  return { ...row, ...tally, total: Object.values(tally.counts).reduce((sum, count) => sum + count, 0) };
}

/**
 * Targets that a retry could help: the host exists, is still in this fleet, and may make the change. A catch-up keeps
 * all past hosts, so its targets must also match the desired state, or the last known good one while a change is
 * blocked. A step back that met a full disk matches neither, and counts until the host has a later attempt. A first
 * configuration counts until the host has one, because it differs from the desired one while a rollout is open.
 * `a`: the attempt, `t`: its target.
 */
export const MAY_RETRY = `coalesce(a.code, '') not in ('moved', 'superseded', 'deleted', 'downgrade_not_allowed', 'version_not_semver', 'render_failed')
  and exists (select from agents h where h.uid = a.host)
  and (t.n > 0 or exists (select from wanted w join fleets f on f.name = w.fleet where w.host = t.host and w.fleet = t.fleet
    and ((t.to_version is null or t.to_version = w.version or (f.held is not null and t.to_version = f.baseline->>'version'))
        and (t.to_config_hash is null or t.to_config_hash = w.config_hash or f.held is not null)
      or t.first_config and (select applied_config_hash is null from agents where uid = a.host)
      or a.failure_class = 'disk_full' and t.to_version <> w.version
        and not exists (select from attempts b where b.host = a.host and b.since > a.finished_at))))`;

/**
 * SQL: the server refused catch-up attempt `a` of target `t` before sending it, and retries it once the host reports
 * that the cause is gone. An updater can also run out of room on a disk that it does not report as full, and such a
 * retry would fail again and again.
 */
export const AWAITS_REPAIR = `a.n = 0 and a.failure_class in ('unresolved_reference', 'disk_full') and not a.is_replaced and a.finished_at is not null
  and case a.failure_class when 'disk_full' then a.intent is distinct from 'rollback' and (select bool_or(has_full_disk) from offers o
    where (o.fleet, o.n, o.host, o.attempt) = (a.fleet, a.n, a.host, a.attempt)) else t.first_config end
  and ${MAY_RETRY} and (select t.to_config_hash is null or remote_config_hash is distinct from t.to_config_hash from agents where uid = a.host)
  and (select bool_or(b.offered_at > a.finished_at and b.failure_class is distinct from a.failure_class)
    from attempts b where b.host = a.host) is not true
  and (select ending is null and finished_at is null from rollouts where fleet = a.fleet and n = 0)`;

/** Targets whose host may have the change, or an unfinished earlier one. `a`: the current attempt, `t`: its target. */
export const IS_CHANGED = `case when a.direction = 'back' then a.phase <> 'succeeded'
  else t.was_changed or a.offered_at is not null and a.phase not in ('rolled_back', 'cancelled') end`;

/** The facts that controls are checked against. `updated` counts `IS_CHANGED`. */
export async function readControlView(db: Db, row: RolloutRow, waves?: readonly WaveRow[]): Promise<ControlView> {
  // Inline this flag. As a parameter, it would make PostgreSQL replan the statement on each call.
  const hasEnded = row.n > 0 && row.finishedAt !== null ? "true" : "false";
  const { rows } = await db.query<Required<Omit<ControlFacts, "isRevert" | "isReplaced" | "failedReturns">>>(
    `select
       (select coalesce(sum(count), 0)::int from attempt_counts where fleet = $1 and n = $2
           and case when direction = 'back' then phase <> 'succeeded'
             else not $4 and (target_changed or was_offered and phase not in ('rolled_back', 'cancelled')) end) as updated,
       (select count(*)::int from attempts a ${ITS_TARGET}
         where a.fleet = $1 and a.n = $2 and ${NOTABLE_ATTEMPT} and a.finished_at is not null
           and not (a.direction = 'forward' and a.phase = 'succeeded') and ${MAY_RETRY}) as unsuccessful,
       (select coalesce(sum(count), 0)::int from attempt_counts where fleet = $1 and n = $2 and direction = 'back'
           and phase in ${IN_FLIGHT_PHASES}) as returning,
       (select coalesce(sum(count), 0) > 0 from attempt_counts where fleet = $1 and n = $2 and direction = 'back') as "hasReturns",
       $2 = 0 or not exists (select from rollouts o where ${inOneSeries("o", "r")} and o.kind = 'change' and o.n > $2) as newest,
       $2 = 0 or not exists (select from fleets where name = $1 and change_key <> $3) as "isCurrent",
        case when r.next_fleet_n is null then null
          when exists (select from fleets f where ${belongsTo("r", "f")}) then 'renamed' else 'deleted' end as "earlierFleet",
        r.undone_by as "undoneBy",
        ${hasEnded} and exists (select from fleets f join rollouts o on o.fleet = any(f.name || array(select jsonb_object_keys(f.former_names)))
          where ${belongsTo("r", "f")} and ${belongsTo("o", "f")} and o.n > 0 and o.undone_by is null
          and case when o.fleet = $1 then o.n > $2 else o.created_at > r.created_at end
          and exists (select from attempt_counts c where (c.fleet, c.n) = (o.fleet, o.n) and c.was_offered)) as "isOvertaken",
       (select min(w.fleet) from targets t join wanted w on w.host = t.host where ${hasEnded} and t.fleet = $1 and t.n = $2
         having bool_and(w.fleet <> $1)) as "movedTo"
       from rollouts r where r.fleet = $1 and r.n = $2`,
    [row.fleet, row.n, row.wantedKey, row.state === "rolled_back"],
  );
  const facts: ControlFacts = rows[0] ?? { updated: 0, unsuccessful: 0, newest: false, returning: 0 };
  const isReplaced = (facts.isOvertaken === true || facts.movedTo != null) && !(await isStillRun(db, row));
  return controlViewOf(row, waves ?? (await readWaves(db, row.fleet, row.n)), {
    ...facts,
    isReplaced,
    failedReturns: row.ending === null ? 0 : await countFailedReturns(db, row),
    isRevert: row.isRevert,
  });
}

type FlatTarget = Omit<TargetView, "attempts" | "flow"> & {
  flow: StoredCheck | null;
  attempts: (AttemptView & Record<string, unknown>)[];
};
export type TargetFilter = {
  phase?: Phase | undefined;
  wave?: number | undefined;
  host?: string | undefined;
  hosts?: readonly string[] | undefined;
  /** Matched case-insensitively. */
  hostName?: string | undefined;
  limit?: number | undefined;
  afterOrd?: number | undefined;
};

/** Targets in plan order. `limit` is at most 1,000; the last `ord` is the cursor. */
export async function listTargets(db: Db, fleet: string, n: number, filter: TargetFilter = {}): Promise<TargetView[]> {
  const { rows } = await db.query<FlatTarget>(
    `select t.host, t.host_name as "hostName", t.ord, cur.wave, t.from_version as "fromVersion",
        encode(t.from_config_hash, 'hex') as "fromConfig", t.to_version as "toVersion",
        encode(t.to_config_hash, 'hex') as "toConfig", t.way_back as "wayBack", coalesce(cur.not_before = t.bake_until, false) as "awaitsBake", ${TARGET_FLOW} as flow,
        coalesce(g.connected, false) as connected, coalesce(g.version, '') as version,
        coalesce(g.healthy, false) as healthy, g.last_seen_at as "lastSeenAt", cur.finished_at is null and exists (select from lost_artifacts l
          where l.distribution = g.service_name and l.os = g.os and l.arch = g.arch and l.version <> g.version
            and l.version = case when t.to_version is null then null when cur.direction = 'back' then t.from_version
              else t.to_version end) as "isArtifactLost",
        (select jsonb_build_object('refusal', ${REFUSAL}, 'token', ${TOKEN_NAME}, 'hasLeft', cur.phase = 'pending' and ${hasDeparted("t.host")})
           from agents a where not g.connected and a.uid = t.host) as access,
        cur.phase = 'pending' and (select bool_or(connected) from agents where collector_uid = t.host and link = 'linked') is false as "isUpdaterOffline",
        (select jsonb_agg(jsonb_build_object('attempt', a.attempt, 'direction', a.direction, 'wave', a.wave,
            'phase', a.phase, 'part', a.part, 'since', a.since, 'progressAt', a.progress_at,
            'deadlineAt', a.deadline_at, 'notBefore', a.not_before, 'offeredAt', a.offered_at, 'healthFrom', a.health_from,
            'steps', a.steps, 'paired', a.paired, 'intent', a.intent, 'stepBack', a.step_back, 'fallbackConfig', encode(a.fallback_config_hash, 'hex'),
            'awaitsRepair', ${AWAITS_REPAIR}, 'failureClass', a.failure_class, 'code', a.code, 'error', a.error, 'finishedAt', a.finished_at,
            'handover', (select jsonb_build_object('type', j.type, 'executor', j.executor, 'job', j.external_id,
                'status', j.external_status, 'state', h.state, 'error', coalesce(h.error_message, j.error_message, ''))
              from offers o join executor_jobs j on j.id = o.job join executor_targets h on h.job = j.id and h.host = o.host
              where o.host = a.host and o.fleet = a.fleet and o.n = a.n and o.attempt = a.attempt and o.closed_at is null))
            order by a.attempt)
           from attempts a where a.fleet = t.fleet and a.n = t.n and a.host = t.host) as attempts
       from targets t join attempts cur using (fleet, n, host, attempt) left join agents g on g.uid = t.host
      where t.fleet = $1 and t.n = $2 and t.ord > $3 and ($4::text is null or cur.phase = $4)
        and ($5::int is null or cur.wave = $5) and ($6::uuid is null or t.host = $6)
        and ($8::text is null or lower(t.host_name) = lower($8)) and ($9::uuid[] is null or t.host = any($9))
      order by t.ord limit $7`,
    [
      fleet,
      n,
      filter.afterOrd ?? -1,
      filter.phase ?? null,
      filter.wave ?? null,
      filter.host ?? null,
      Math.min(filter.limit ?? 1000, 1000),
      filter.hostName ?? null,
      filter.hosts ?? null,
    ],
  );
  return rows.map((row) => ({ ...row, flow: toShownCheck(row.flow), attempts: row.attempts.map(withDates) }));
}

const DATES = ["since", "progressAt", "deadlineAt", "notBefore", "offeredAt", "healthFrom", "finishedAt"] as const;

/** Parses the attempt's timestamps, which arrive as strings because they were aggregated as JSON. */
function withDates(attempt: AttemptView & Record<string, unknown>): AttemptView {
  const dated: Record<string, unknown> = { ...attempt };
  for (const key of DATES) {
    const value = dated[key];
    dated[key] = typeof value === "string" ? new Date(value) : null;
  }
  return dated as AttemptView;
}

export type FleetRow = {
  name: string;
  provenVersion: string | null;
  provenCommit: string | null;
  held: BlockedChange | null;
  nextN: number;
  /** Rollouts with a lower number belong to a deleted fleet of the same name. */
  firstN: number;
  changeKey: string | null;
  plannedKey: string | null;
  seenCommit: string | null;
  /** The version choice that was compared last. */
  seenChoice: string | null;
  catchUpAbortedKey: string | null;
  baseline: Baseline | null;
  /** The newest rollouts of the fleets that its hosts came from. Empty once it has a rollout of its own. */
  predecessors: RolloutName[];
  /** Stops inherited from moved hosts or from a rollback. They pass to the fleet's next rollout. */
  receivedStops: Stop[];
  /** Each former name, with the number of the last rollout before the rename. */
  formerNames: Record<string, number>;
};
/** The last known good state: what a commit gives a fleet, under the name that the fleet had then. */
export type Baseline = {
  fleet: string;
  commit: string;
  /** The ID of the commit's earlier snapshot, if other rules for teams have replaced it. */
  replaced?: string;
  /** Null: only the configuration is known to be good. */
  version: string | null;
  /** The version that the configuration is rendered for. */
  renderVersion: string | null;
  /** Some host has run the configuration. */
  hasRun: boolean;
  /** Git has changed the fleet since, while it had no host to prove the change. */
  hasUnprovenChange?: true;
  /** For a fleet that was split off: the fleet for which the commit is known to be good. */
  source?: string;
};
/** What a fleet inherits from the fleet that it is split off from. */
export const splitBaseline = (from: Baseline, fleet: string): Baseline => ({
  source: from.fleet,
  ...from,
  fleet,
  version: null,
});
export const snapshotIdOf = ({ commit, replaced }: Baseline): string => replaced ?? commit;

/**
 * A change that is not planned again until an operator acts. `n` is null if it was blocked without a rollout, because a
 * version choice was dropped.
 */
export type BlockedChange = { n: number | null; wantedKey: string; because: string; at: string };

export const FLEET_COLUMNS = `name, proven_version as "provenVersion", proven_commit as "provenCommit", held, next_n as "nextN", first_n as "firstN",
  change_key as "changeKey", planned_key as "plannedKey", seen_commit as "seenCommit", seen_choice::text as "seenChoice",
  catch_up_aborted_key as "catchUpAbortedKey", baseline, predecessors, received_stops as "receivedStops", former_names as "formerNames"`;

export async function readFleets(db: Db): Promise<FleetRow[]> {
  return (await db.query<FleetRow>(`select ${FLEET_COLUMNS} from fleets order by name`)).rows;
}

/** Reads a fleet's row, or returns the defaults if it has none. */
export async function readFleet(db: Db, name: string): Promise<FleetRow> {
  const { rows } = await db.query<FleetRow>(`select ${FLEET_COLUMNS} from fleets where name = $1`, [name]);
  return rows[0] ?? { ...NEW_FLEET, name };
}
export const NEW_FLEET: Omit<FleetRow, "name"> = {
  provenVersion: null,
  provenCommit: null,
  held: null,
  nextN: 1,
  firstN: 1,
  changeKey: null,
  plannedKey: null,
  seenCommit: null,
  seenChoice: null,
  catchUpAbortedKey: null,
  baseline: null,
  predecessors: [],
  receivedStops: [],
  formerNames: {},
};

/**
 * Creates the fleet's row if needed and locks it for the transaction, so that only one planner works on a fleet at a
 * time.
 */
export async function lockFleet(tx: Db, name: string): Promise<FleetRow> {
  const lock = async (): Promise<FleetRow | undefined> =>
    (await tx.query<FleetRow>(`select ${FLEET_COLUMNS} from fleets where name = $1 for update`, [name])).rows[0];
  const found = await lock();
  if (found !== undefined) return found;
  await tx.query("insert into fleets (name) values ($1) on conflict do nothing", [name]);
  const row = await lock();
  if (row === undefined) throw new Error(`fleet ${name} has no database row`);
  return row;
}
