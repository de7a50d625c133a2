/** Rollouts that need a workflow, and those that have ended before some of their hosts. */
import type { Intent } from "../../domain/rollout/blockers.ts";
import type { Holds } from "../../domain/rollout/holds.ts";
import type { Db } from "../database.ts";
import { IN_FLIGHT_PHASES } from "./counts.ts";
import type { RolloutName } from "./rollout-name.ts";
import { IS_DESERTED } from "./deserted-waves.ts";

export type OpenRollout = {
  run: number;
  fleet: string;
  n: number;
  kind: "change" | "catch_up";
  commit: string;
  version: string | null;
  /** Aborted, superseded with nothing in progress, or about to roll back: its workflow must reload its rows. */
  isOver: boolean;
  /** The rollout still waits for a window that has already opened, for example because the clock was set forward. */
  isDue: boolean;
  /** A workflow has already worked on this run of the rollout, so a workflow that starts now replaces a lost one. */
  isBegun: boolean;
  holds: Holds;
  /** For a held catch-up, the intents of its pending, connected hosts. Otherwise empty. */
  waiting: Intent[];
};

/** SQL for the waiting intents of the catch-up `r`. */
export const WAITING_INTENTS = `array(select distinct coalesce(a.intent, 'catch_up') from attempts a
  where a.fleet = r.fleet and a.n = 0 and a.finished_at is null and a.phase = 'pending'
    and (select connected from agents where uid = a.host))`;

/**
 * Returns open rollouts, including a catch-up only if it is ending, or has a host that is in flight or ready for an
 * offer. With many fleets, PostgreSQL would answer the last `exists` by reading the open attempts of all rollouts;
 * `offset 0` prevents that.
 */
export async function openRollouts(db: Db, now: Date): Promise<OpenRollout[]> {
  const { rows } = await db.query<OpenRollout>(
    `select r.fleet, r.n, r.kind, r.commit, r.version, r.run, r.holds,
        case when r.n = 0 and r.holds <> '{}' then ${WAITING_INTENTS} else '{}' end as waiting,
        case r.ending when 'abort' then true when 'rollback' then not exists (select from attempts a
          where a.fleet = r.fleet and a.n = r.n and a.direction = 'back'
            and a.offered_at >= (r.ended_by->>'at')::timestamptz) when 'supersede' then not exists (select from attempts a
          where a.fleet = r.fleet and a.n = r.n and a.finished_at is null and a.phase <> 'pending') else false end as "isOver",
        r.state = 'waiting_window' and coalesce(r.next_at <= $1, false) as "isDue",
        r.kind = 'change' and r.prepared_at is not null and r.ending is null as "isBegun"
       from rollouts r
      where r.state not in ('succeeded', 'failed', 'aborted', 'rolled_back', 'superseded')
        and (r.kind = 'change' or r.ending is not null or exists (select from attempts a
           where a.fleet = r.fleet and a.n = r.n and a.finished_at is null and not a.is_replaced
            and (select a.phase <> 'pending' or connected and (a.not_before is null or a.not_before <= $1) from agents where uid = a.host)
           offset 0))
      order by r.fleet, r.n`,
    [now],
  );
  return rows;
}

/**
 * Finished rollouts that still have attempts in flight. An update that has already stopped the supervisor always runs
 * to its end.
 */
export async function endedWithHostsInFlight(db: Db): Promise<{ fleet: string; n: number }[]> {
  const { rows } = await db.query<{ fleet: string; n: number }>(
    `select fleet, n from (select distinct fleet, n from attempt_counts where phase in ${IN_FLIGHT_PHASES}) c
      where (select r.finished_at is not null and exists (select from attempts a
          where (a.fleet, a.n) = (c.fleet, c.n) and a.finished_at is null and a.phase in ${IN_FLIGHT_PHASES})
        from rollouts r where (r.fleet, r.n) = (c.fleet, c.n))`,
  );
  return rows;
}

/** Open rollouts whose fleet is not in `fleets`. A catch-up counts once it has no attempt in flight. */
export async function orphanedRollouts(db: Db, fleets: readonly string[]): Promise<{ fleet: string; n: number }[]> {
  const { rows } = await db.query<{ fleet: string; n: number }>(
    `select fleet, n from rollouts r where finished_at is null and ending is null and not fleet = any($1::text[])
        and (n > 0 or not exists (select from attempt_counts c where (c.fleet, c.n) = (r.fleet, 0) and phase in ${IN_FLIGHT_PHASES}
          having sum(count) > 0)) order by fleet, n`,
    [fleets],
  );
  return rows;
}

/** Rollouts that changed while their workflows were waiting, such as through a rollback or other windows in Git. */
export async function rolloutsNeedingSignal(db: Db): Promise<RolloutName[]> {
  return (await db.query<RolloutName>("select fleet, n from rollouts where needs_signal")).rows;
}

export async function setNeedsSignal(db: Db, { fleet, n }: RolloutName, needsSignal: boolean): Promise<void> {
  await db.query("update rollouts set needs_signal = $3 where fleet = $1 and n = $2", [fleet, n, needsSignal]);
}

/** Open rollouts that wait between waves, so that no wave watches their hosts, and that have something to check. */
export async function unwatchedRollouts(db: Db, now: Date, only?: RolloutName): Promise<RolloutName[]> {
  const { rows } = await db.query<RolloutName>(
    `select fleet, n from rollouts r where finished_at is null and ending is null and ${only === undefined ? "n > 0" : "fleet = $2 and n = $3"}
        and not exists (select from waves where (fleet, n) = (r.fleet, r.n) and state in ('running', 'baking'))
        and (attrition is not null
          or (select ${IS_DESERTED} from waves v where (v.fleet, v.n) = (r.fleet, r.n) and v.state = 'ended' order by v.k desc limit 1)
          or exists (select from flow_checks where (fleet, n) = (r.fleet, r.n) and due_at <= $1)
          or exists (select from attempts where (fleet, n) = (r.fleet, r.n) and finished_at is null and phase in ${IN_FLIGHT_PHASES})
          or exists (select from host_watches where (fleet, n) = (r.fleet, r.n) and condition = 'offline' and not is_accepted)
          or exists (select from waves where (fleet, n) = (r.fleet, r.n)
            and (analysis @> '[{"state": "failed"}]' or analysis @> '[{"state": "inconclusive"}]')))`,
    only === undefined ? [now] : [now, only.fleet, only.n],
  );
  return rows;
}
