/** The rates of a rollout's services on its first hosts together. */
import { COMMON_RATES, type CommonRate, type Reading } from "../../domain/data-flow/services/common-rates.ts";
import type { Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";
import type { RolloutName } from "../rollout/rollout-name.ts";
import { CURRENT_ATTEMPT } from "./flow-checks.ts";

/** `changed`: the measured hosts that run the change. `isSettled`: no other one is between its offer and its restart. */
type Progress = { measuredAt: Date; changed: string[]; isSettled: boolean; offeredAt: Date | null };

/** Undefined before `writeRatesBefore`. */
export async function readRatesProgress(db: Db, { fleet, n }: RolloutName): Promise<Progress | undefined> {
  const { rows } = await db.query<Progress>(
    `select r.measured_at as "measuredAt", x.* from service_rates r cross join lateral (
       select coalesce(array_agg(f.host::text) filter (where a.direction = 'forward' and a.phase in ('health_wait', 'succeeded')), '{}') as changed,
           bool_and(a.finished_at is not null or a.phase in ('pending', 'health_wait')) is true as "isSettled", max(f.offered_at) as "offeredAt"
         from flow_checks f ${CURRENT_ATTEMPT} where (f.fleet, f.n) = ($1, $2) and f.host = any(r.hosts)) x
      where (r.fleet, r.n) = ($1, $2)`,
    [fleet, n],
  );
  return rows[0];
}

/** The hosts that are changed first, and the time of the first offer. */
export async function readFirstHosts(
  db: Db,
  { fleet, n }: RolloutName,
): Promise<{ hosts: string[]; offeredMs: number }> {
  const { rows } = await db.query<{ host: string; at: Date | null }>(
    `select host, f.offered_at as at from targets t left join flow_checks f using (fleet, n, host)
      where (t.fleet, t.n) = ($1, $2) order by f.offered_at, t.wave, t.ord limit ${COMMON_RATES.hosts}`,
    [fleet, n],
  );
  return { hosts: rows.map(({ host }) => host), offeredMs: rows[0]?.at?.getTime() ?? 0 };
}

export async function writeRatesBefore(db: Db, { fleet, n }: RolloutName, before: Reading, now: Date): Promise<void> {
  await db.query(
    `with cleared as (update service_rates set before = null, hosts = '{}' where fleet = $1 and n < $2 and before is not null)
     insert into service_rates (fleet, n, hosts, before, measured_at) values ($1, $2, $3, $4, $5) on conflict do nothing`,
    [fleet, n, Object.keys(before.hosts), jsonb(before), now],
  );
}

export async function readRatesBefore(db: Db, { fleet, n }: RolloutName): Promise<Reading | undefined> {
  const { rows } = await db.query<{ before: Reading | null }>(
    "select before from service_rates where fleet = $1 and n = $2",
    [fleet, n],
  );
  return rows[0]?.before ?? undefined;
}

export async function writeCommonRates(
  db: Db,
  { fleet, n }: RolloutName,
  rates: readonly CommonRate[],
  now: Date,
): Promise<void> {
  await db.query("update service_rates set compared = $3, measured_at = $4 where fleet = $1 and n = $2", [
    fleet,
    n,
    jsonb(rates),
    now,
  ]);
}

export async function readCommonRates(db: Db, { fleet, n }: RolloutName): Promise<CommonRate[]> {
  const { rows } = await db.query<{ compared: CommonRate[] }>(
    "select compared from service_rates where fleet = $1 and n = $2",
    [fleet, n],
  );
  return rows[0]?.compared ?? [];
}
