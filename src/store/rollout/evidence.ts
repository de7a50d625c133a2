/** How the hosts that a rollout has updated are doing now. */
import type { Db } from "../database.ts";
import type { RolloutName } from "./rollouts.ts";

/** Successes `a` of current targets `t`, with their collectors `c`. */
const UPDATED = `a.direction = 'forward' and a.phase = 'succeeded'
  and (t.fleet, t.n, t.host, t.attempt) = (a.fleet, a.n, a.host, a.attempt) and c.uid = a.host`;
const IS_HEALTHY = "(c.healthy and c.unhealthy_components <@ t.unhealthy_before)";
/** A host that moved on, or that another attempt is restarting, says nothing about this rollout. */
const HAS_REGRESSED = `${UPDATED} and a.regressed_at is null and c.connected and not ${IS_HEALTHY}
  and exists (select from wanted w where w.host = a.host and w.fleet = a.fleet offset 0)
  and not exists (select from attempts o where o.host = a.host and o.finished_at is null and o.phase <> 'pending' offset 0)`;

/** Marks updated hosts that became unhealthy: they count against the threshold, their phase stays. Returns their waves. */
export async function markRegressed(tx: Db, { fleet, n }: RolloutName, now: Date): Promise<Set<number | null>> {
  const { rows } = await tx.query<{ wave: number | null }>(
    `update attempts a set regressed_at = $3, failure_class = 'regressed' from targets t, agents c
      where a.fleet = $1 and a.n = $2 and ${HAS_REGRESSED} returning a.wave`,
    [fleet, n, now],
  );
  return new Set(rows.map(({ wave }) => wave));
}

/** Open rollouts with a regression that is not marked yet. */
export async function rolloutsWithRegressions(db: Db): Promise<RolloutName[]> {
  const { rows } = await db.query<RolloutName>(
    `select r.fleet, r.n from rollouts r where r.finished_at is null and r.ending is null and r.n > 0
        and exists (select from attempts a, targets t, agents c where a.fleet = r.fleet and a.n = r.n and ${HAS_REGRESSED})`,
  );
  return rows;
}

export async function countRegressed(db: Db, { fleet, n }: RolloutName): Promise<number> {
  const { rows } = await db.query<{ count: number }>(
    `select count(*)::int as count from targets t join attempts a using (fleet, n, host, attempt)
      where t.fleet = $1 and t.n = $2 and a.regressed_at is not null`,
    [fleet, n],
  );
  return rows[0]?.count ?? 0;
}

export type Evidence = {
  /** Updated hosts of the wave that are healthy and connected. */
  healthy: number;
  /** No target of the rollout has succeeded or is still open. */
  isLost: boolean;
};

export async function readEvidence(db: Db, { fleet, n }: RolloutName, k: number): Promise<Evidence> {
  const { rows } = await db.query<Evidence>(
    `select (select count(*)::int from attempts a, targets t, agents c
          where a.fleet = $1 and a.n = $2 and a.wave = $3 and ${UPDATED} and c.connected and ${IS_HEALTHY}) as healthy,
        not exists (select from targets t join attempts a using (fleet, n, host, attempt)
          where t.fleet = $1 and t.n = $2 and (a.phase = 'succeeded' or a.finished_at is null)) as "isLost"`,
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
