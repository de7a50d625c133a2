/** Bounded queries for the items that need attention in the overview. */
import type { FirstInstallState } from "../../domain/first-install/state.ts";
import type { NeedFacts } from "../../domain/overview.ts";
import { FINAL_STATES } from "../../domain/rollout/phases.ts";
import type { Db } from "../database.ts";
import type { FleetLimit } from "../../domain/fleet/fleet-patterns.ts";
import { withinLimit } from "../auth/fleet-limit.ts";

const MOST = 1_000;

type Rollouts = NeedFacts["rollouts"];

/** Rollouts and catch-ups that are paused or need approval. Omits waits for promotion that end automatically. */
export async function waitingRollouts(db: Db, visible: FleetLimit = null): Promise<Rollouts> {
  const { rows } = await db.query<Rollouts[number]>(
    `select r.fleet, r.n, r.state, r.reason, case when r.state = 'waiting_approval' then coalesce(w.asked_at, r.state_at)
          else r.state_at end as since, r.holds ? 'promotion' and r.holds - 'promotion' = '{}' as "awaitsPromotion", w.approval, w.name as wave
       from rollouts r left join lateral (select approval, name, asked_at from waves
         where fleet = r.fleet and n = r.n and state = 'waiting_approval' order by k limit 1) w on true
      where r.state in ('paused', 'waiting_approval') and ${withinLimit("$1", "r.fleet")}
        and (r.holds - 'promotion' <> '{}' or coalesce(r.holds #>> '{promotion,waitsFor}', 'person') = 'person')
      order by since limit ${MOST}`,
    [visible],
  );
  return rows;
}

export async function countActive(db: Db, visible: FleetLimit): Promise<number> {
  const { rows } = await db.query<{ count: number }>(
    `select count(*)::int as count from rollouts where kind = 'change' and state <> all($1) and ${withinLimit("$2", "fleet")}`,
    [FINAL_STATES, visible],
  );
  return rows[0]?.count ?? 0;
}

export type FirstInstallGroup = { state: FirstInstallState; hosts: number; since: Date };

/** Hosts that have no collector yet, by the state of their first install. */
export async function countFirstInstalls(db: Db, visible: FleetLimit): Promise<FirstInstallGroup[]> {
  const { rows } = await db.query<FirstInstallGroup>(
    `select state, count(*)::int as hosts, min(since) as since from first_installs
      where ${withinLimit("$1", "fleet")} group by state order by state`,
    [visible],
  );
  return rows;
}

/** Desired artifacts that have too few copies. */
export async function badArtifacts(db: Db): Promise<NeedFacts["artifacts"]> {
  const { rows } = await db.query<NeedFacts["artifacts"][number]>(
    `select a.distribution || ' ' || a.version || ' ' || a.os || '_' || a.arch as name, w.word, w.since
       from replication_words w join artifacts a using (sha256)
      where a.wanted and w.word in ('lost', 'unreachable', 'degraded') order by w.since, name limit ${MOST}`,
  );
  return rows;
}

/** When the rejected revision was validated. Null if there is none, or the sync failed before validation. */
export async function gitErrorSince(db: Db): Promise<Date | null> {
  const { rows } = await db.query<{ since: Date }>(
    `select r.judged_at as since from gitops_state g join gitops_revisions r on r.commit = g.rejected_commit
      where g.state = 'error' and g.error_code = 'invalid_revision'`,
  );
  return rows[0]?.since ?? null;
}
