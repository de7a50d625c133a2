/** The observed hosts of rollouts without the gate. A host has at most one row, for its latest change. */
import { OBSERVATION, type Verdict } from "../../domain/data-flow/delivery/observation.ts";
import type { EarlierCheck } from "../../domain/data-flow/gate/choose-baseline.ts";
import { FLOW_TIMING } from "../../domain/data-flow/summary.ts";
import type { ComparisonHost, WaveName } from "../data-flow/comparison-hosts.ts";
import { CURRENT_ATTEMPT, type DueCheck, type NewCheck } from "../data-flow/flow-checks.ts";
import type { Prepared } from "../data-flow/prepare-checks.ts";
import type { Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";
import type { RolloutName } from "../rollout/rollout-name.ts";

/** SQL: the host of observation `f` has the change, or is getting it. */
export const KEEPS_CHANGE = `(select (l.fleet, l.n, l.direction) = (f.fleet, f.n, 'forward') and (l.finished_at is null or l.phase = 'succeeded')
  from attempts l where l.host = f.host and l.offered_at is not null and l.phase <> 'cancelled'
  order by l.offered_at desc, l.attempt desc limit 1) is true`;

/** Those of `hosts` that the wave has room for, with the observation that each had so far. */
export async function chooseObserved(
  db: Db,
  { fleet, n, k }: WaveName,
  hosts: readonly string[],
): Promise<Map<string, EarlierCheck | null>> {
  const { rows } = await db.query<{ host: string; earlier: EarlierCheck | null }>(
    `select h.host, (select jsonb_build_object('state', f.status->'state', 'baseline', f.baseline, 'hadAllowances', false,
          'isSettled', exists (select from rollouts where fleet = f.fleet and n >= f.n and state = 'succeeded'))
        from flow_observations f where f.host = h.host) as earlier
       from flow_hosts h where h.host = any($4::uuid[]) order by h.received_rate desc, h.host
      limit greatest(0, ${OBSERVATION.hostsPerWave} -
        (select count(*) from flow_observations where (fleet, n, wave) = ($1, $2, $3) and host <> all($4)))`,
    [fleet, n, k, hosts],
  );
  return new Map(rows.map(({ host, earlier }) => [host, earlier]));
}

export async function insertObservations(
  tx: Db,
  { fleet, n, k }: WaveName,
  checks: readonly NewCheck[],
  others: readonly ComparisonHost[],
  now: Date,
): Promise<void> {
  await tx.query(
    `insert into flow_observations (host, fleet, n, wave, offered_at, baseline, others, status, verdict, due_at)
     select host, $1, $2, $3, $6, baseline, $5, "check", case "check"->>'state' when 'checking' then 'open' end, $6
       from jsonb_to_recordset($4) as x(host uuid, baseline jsonb, "check" jsonb) where baseline is not null
     on conflict (host) do update set (fleet, n, wave, offered_at, baseline, others, status, verdict, due_at, change) =
       ($1, $2, $3, $6, excluded.baseline, $5, excluded.status, excluded.verdict, $6, null)`,
    [fleet, n, k, jsonb(checks), jsonb(others), now],
  );
}

/** Postpones the due observations of one rollout, so that other processes pass them over, and returns them. */
export async function claimObservations(db: Db, now: Date): Promise<(RolloutName & { host: string })[]> {
  const { rows } = await db.query<RolloutName & { host: string }>(
    `update flow_observations set due_at = $2 where host = any(array(select host from flow_observations where due_at <= $1
        and (fleet, n) = (select fleet, n from flow_observations where due_at <= $1 order by due_at limit 1) for update skip locked))
     returning fleet, n, host`,
    [now, new Date(now.getTime() + FLOW_TIMING.restEveryMs)],
  );
  return rows;
}

/** `others`: its comparison hosts that are still unchanged. */
export type Observation = DueCheck & { others: ComparisonHost[]; verdict: Verdict | null };

export async function readObservations(db: Db, { fleet, n }: RolloutName): Promise<Observation[]> {
  const { rows } = await db.query<Observation>(
    `select f.host, f.wave, f.offered_at as "offeredAt", f.due_at as "dueAt", f.baseline, f.status as check, f.change, f.verdict,
        a.phase, a.direction, coalesce(a.health_from, a.since) as since, t.to_version is null as "keepsVersion",
        encode(coalesce(t.to_config_hash, c.remote_config_hash), 'hex') as config, c.connected is true as "isConnected",
        (select fleet = f.fleet from wanted where host = f.host) is true as "isMember", not ${KEEPS_CHANGE} as "isOvertaken",
        array(select o from jsonb_array_elements(f.others) o
          where (select max(offered_at) >= f.offered_at from attempts where host = (o->>'host')::uuid) is not true) as others
       from flow_observations f ${CURRENT_ATTEMPT}
         cross join lateral (select * from targets where (fleet, n, host) = ($1, $2, f.host) offset 0) t
         left join lateral (select * from agents where uid = f.host offset 0) c on true
      where f.fleet = $1 and f.n = $2`,
    [fleet, n],
  );
  return rows;
}

type Result = Partial<Pick<Prepared, "change" | "baseline">> &
  Pick<Observation, "check" | "verdict"> & { nextMs: number };

/** A null result ends the observation. Does nothing if a newer offer has replaced it. */
export async function writeObservation(db: Db, { host, offeredAt }: DueCheck, it: Result | null): Promise<void> {
  if (it === null)
    await db.query("delete from flow_observations where host = $1 and offered_at = $2", [host, offeredAt]);
  else
    await db.query(
      `update flow_observations set status = $3, verdict = $4, due_at = $5, change = coalesce($6, change), baseline = coalesce($7, baseline)
        where host = $1 and offered_at = $2`,
      [
        host,
        offeredAt,
        jsonb(it.check),
        it.verdict,
        new Date(it.nextMs),
        it.change && jsonb(it.change),
        it.baseline && jsonb(it.baseline),
      ],
    );
}
