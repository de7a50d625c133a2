/** How the hosts that a rollout has updated are doing now. */
import type { Db } from "../database.ts";
import { ITS_ATTEMPT } from "./counts.ts";
import type { RolloutName } from "./rollouts.ts";

/** Successes `a` of current targets `t`, with their collectors `c`. */
const UPDATED = `a.direction = 'forward' and a.phase = 'succeeded'
  and (t.fleet, t.n, t.host, t.attempt) = (a.fleet, a.n, a.host, a.attempt) and c.uid = a.host`;
const IS_HEALTHY = "(c.healthy and c.unhealthy_components <@ t.unhealthy_before)";
/** A host that moved on, or that another attempt is restarting, says nothing about this rollout. */
const HAS_REGRESSED = `${UPDATED} and a.regressed_at is null and c.connected and not ${IS_HEALTHY}
  and exists (select from wanted w where w.host = a.host and w.fleet = a.fleet offset 0)
  and not exists (select from attempts o where o.host = a.host and o.finished_at is null and o.phase <> 'pending' offset 0)`;

/** Attempts `a` whose collector `c` meets `condition`, with their targets `t`. Why `offset 0`: store/statistics. */
const attemptsWhere = (condition: string): string =>
  `attempts a cross join lateral (select * from agents c where c.uid = a.host and ${condition} offset 0) c
    cross join lateral (select * from targets where fleet = a.fleet and n = a.n and host = c.uid offset 0) t`;
const REPORTS_UNHEALTHY = "c.connected and (not c.healthy or c.unhealthy_components <> '{}')";

/**
 * Marks updated hosts that became unhealthy: they count against the threshold, their phase stays. Returns their waves. Call
 * it with the rollout's row locked.
 */
export async function markRegressed(tx: Db, { fleet, n }: RolloutName, now: Date): Promise<Set<number | null>> {
  const { rows } = await tx.query<{ host: string; wave: number | null }>(
    `select a.host, a.wave from ${attemptsWhere(REPORTS_UNHEALTHY)} where a.fleet = $1 and a.n = $2 and ${HAS_REGRESSED}`,
    [fleet, n],
  );
  if (rows.length > 0)
    await tx.query(
      `update attempts set regressed_at = $3, failure_class = 'regressed'
        where fleet = $1 and n = $2 and host = any($4::uuid[]) and not is_replaced and phase = 'succeeded'`,
      [fleet, n, now, rows.map(({ host }) => host)],
    );
  return new Set(rows.map(({ wave }) => wave));
}

/**
 * Open rollouts with a regression that is not marked yet, among `hosts` or all collectors. It starts from those that report
 * something unhealthy, which are few. Why `offset 0`: store/statistics.
 */
export async function rolloutsWithRegressions(db: Db, hosts?: readonly string[]): Promise<RolloutName[]> {
  const agents =
    hosts === undefined
      ? "agents c"
      : "unnest($1::uuid[]) as h(uid) cross join lateral (select * from agents where uid = h.uid offset 0) c";
  const { rows } = await db.query<RolloutName>(
    `with open as materialized (select fleet, n from rollouts where finished_at is null and ending is null and n > 0),
       unhealthy as materialized (select c.uid, c.connected, c.healthy, c.unhealthy_components from ${agents}
         where exists (select from open) and ${REPORTS_UNHEALTHY})
     select distinct r.fleet, r.n
       from unhealthy c cross join lateral (select fleet from wanted where host = c.uid offset 0) m join open r using (fleet)
         cross join lateral (select * from targets where fleet = r.fleet and n = r.n and host = c.uid offset 0) t ${ITS_ATTEMPT}
      where ${HAS_REGRESSED}`,
    hosts === undefined ? [] : [hosts],
  );
  return rows;
}

export async function countRegressed(db: Db, { fleet, n }: RolloutName): Promise<number> {
  const { rows } = await db.query<{ count: number }>(
    `select count(*)::int as count from attempts where fleet = $1 and n = $2 and regressed_at is not null and not is_replaced`,
    [fleet, n],
  );
  return rows[0]?.count ?? 0;
}

/** Another fleet may have given the host something else since. */
const KEEPS_CHANGE = `(coalesce(c.version = t.to_version, true) and coalesce(t.to_config_hash in (c.remote_config_hash, c.sent_config_hash), c.remote_config_hash = t.to_config_hash, true))`;

export type Evidence = {
  /** Updated hosts of the wave that are healthy and connected. One is enough, so it counts no further. */
  healthy: number;
  /** No target of the rollout has succeeded or is still open. */
  isLost: boolean;
};

export async function readEvidence(db: Db, { fleet, n }: RolloutName, k: number): Promise<Evidence> {
  const { rows } = await db.query<Evidence>(
    `select (select count(*)::int from (select from ${attemptsWhere("c.connected")}
          where a.fleet = $1 and a.n = $2 and a.wave = $3 and ${UPDATED} and ${IS_HEALTHY} and ${KEEPS_CHANGE} order by a.host limit 1) x) as healthy,
        not exists (select from attempt_counts where fleet = $1 and n = $2
          and phase not in ('failed', 'rolled_back', 'cancelled') having sum(count) > 0) as "isLost"`,
    [fleet, n, k],
  );
  return rows[0] ?? { healthy: 0, isLost: false };
}

/** A person has accepted that wave `k` has no healthy host. */
export async function waiveEvidence(tx: Db, { fleet, n }: RolloutName, k: number): Promise<void> {
  await tx.query("update waves set evidence_waived = true where fleet = $1 and n = $2 and k = $3", [fleet, n, k]);
}

/** Time without evidence does not count as bake time. */
export async function extendBake(tx: Db, { fleet, n }: RolloutName, k: number, byMs: number): Promise<void> {
  await tx.query(
    "update waves set bake_until = bake_until + $4 * interval '1 ms' where fleet = $1 and n = $2 and k = $3",
    [fleet, n, k, Math.max(0, byMs)],
  );
}
