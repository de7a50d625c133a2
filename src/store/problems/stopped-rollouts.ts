/** Reads why a rollout waits for a user. */
import { mayOf } from "../../domain/explain/advise-controls.ts";
import { groupCauses, type CauseGroup } from "../../domain/explain/explain-groups.ts";
import { countHosts } from "../../domain/explain/rollout-status.ts";
import type { StoppedRollout, TroubledHost } from "../../domain/problems/stopped-rollout.ts";
import { isFinalState } from "../../domain/rollout/phases.ts";
import { isPresent } from "../agent/departures.ts";
import { isUnresponsive } from "../agent/is-healthy.ts";
import type { Db } from "../database.ts";
import { msOf } from "../epoch-ms.ts";
import { ITS_ATTEMPT, NOTABLE_ATTEMPT } from "../rollout/counts.ts";
import type { RolloutDetail } from "../rollout/rollouts.ts";
import { readEnds } from "../views/rollout-groups.ts";
import { promotionWait } from "../../domain/promotion/promotion.ts";
import type { RolloutDelivery } from "../../domain/data-flow/delivery/rollout-delivery.ts";
import { readRolloutDelivery } from "../delivery/rollout-delivery.ts";

const WITH_CHECKS = 10;
const CHECK =
  "status - '{accounts,services,verdictWindow}'::text[] || jsonb_build_object('next', array(select jsonb_object_keys(status->'next')))";

async function readHosts(db: Db, { fleet, n, failuresFrom }: RolloutDetail): Promise<TroubledHost[]> {
  const { rows } = await db.query<TroubledHost>(
    `select uid, "hostName", "isReverted", "offlineMs", state, case when place <= ${WITH_CHECKS} and state is not null then
          (select ${CHECK}
             from flow_checks where (fleet, n, host) = ($1, $2, uid)) end as check
       from (select t.host as uid, t.host_name as "hostName", a.phase = 'rolled_back' as "isReverted", x.state,
                 (select ${msOf("c.last_seen_at")} from agents c where c.uid = t.host and not c.connected
                    and (select bool_or(connected) from agents where collector_uid = c.uid and link = 'linked') is not true) as "offlineMs",
                 row_number() over (order by x.state is null, a.phase = 'rolled_back', a.offered_at, t.host) as place
               from (select host, max(state) as state from (
                       select host, state from flow_checks where fleet = $1 and n = $2 and state in ('regressed', 'unconfirmed', 'backend')
                       union all select host, null from attempts a where a.fleet = $1 and a.n = $2 and ${NOTABLE_ATTEMPT}
                          and (a.phase in ('failed', 'rolled_back') or a.regressed_at is not null) and coalesce(a.regressed_at, a.finished_at) > $3
                       union all select host, null from host_watches where fleet = $1 and n = $2 and condition <> 'healthy') u group by 1) x
                 join targets t on (t.fleet, t.n, t.host) = ($1, $2, x.host) ${ITS_ATTEMPT}
              where a.direction = 'forward' and a.phase <> 'pending' and (x.state = 'regressed' or ${isPresent("t.host")})) y
      order by place`,
    [fleet, n, failuresFrom ?? "-infinity"],
  );
  return rows;
}

/** What the caller has read already. */
type Known = { groups: readonly CauseGroup[]; delivery: RolloutDelivery | undefined };

async function readFailedBefore(db: Db, { fleet, n }: RolloutDetail): Promise<string[]> {
  const { rows } = await db.query<{ host: string }>(
    `select host from flow_checks where fleet = $1 and n = $2 and state = 'no_evidence'
        and status @> '{"findings": [{"caveat": "failed_before"}]}' limit ${WITH_CHECKS}`,
    [fleet, n],
  );
  return rows.map(({ host }) => host);
}

async function areUpdatedOffline(db: Db, { fleet, n }: RolloutDetail): Promise<boolean> {
  const updated = `select from attempts a where a.fleet = $1 and a.n = $2 and a.direction = 'forward' and a.phase = 'succeeded'
    and not a.is_replaced and ${isPresent("a.host")}`;
  const { rowCount } = await db.query(
    `select where exists (${updated}) and not exists (${updated} and (select c.connected and ${isUnresponsive("h")} is not true
       from agents c left join flow_hosts h on h.host = c.uid where c.uid = a.host))`,
    [fleet, n],
  );
  return rowCount === 1;
}

async function readVanished(db: Db, { fleet, n }: RolloutDetail): Promise<string | undefined> {
  const { rows } = await db.query<{ says: string }>(
    `select status->>'vanished' as says from flow_checks
      where fleet = $1 and n = $2 and state = 'suspect' and due_at is not null and status ? 'vanished' limit 1`,
    [fleet, n],
  );
  return rows[0]?.says;
}

type Flow = Pick<StoppedRollout, "flow" | "vanished">;

async function readFlow(db: Db, it: RolloutDetail, known?: Known): Promise<Flow> {
  const hasChanged = it.counts.succeeded + it.counts.health_wait > 0;
  if (it.kind !== "change" || !hasChanged || (it.ending !== null && it.finishedAt === null)) return {};
  if (it.state !== "waiting_approval" && it.state !== "paused") return {};
  if (it.state === "waiting_approval" && (await areUpdatedOffline(db, it))) return { flow: "offline" };
  const vanished = it.state === "waiting_approval" ? await readVanished(db, it) : undefined;
  if (vanished !== undefined) return { flow: "vanished", vanished };
  const delivery = known === undefined ? await readRolloutDelivery(db, it) : known.delivery;
  return delivery?.verdict === "losing" ? { flow: "failing" } : {};
}

/** Whether the rollout has an entry. One that is being aborted or superseded keeps its holds, and needs no user. */
export async function needsUser(db: Db, it: StoppedRollout): Promise<boolean> {
  const { state, ending, holds } = it.control;
  if (state === "paused" || state === "waiting_approval")
    return (ending ?? "rollback") === "rollback" && (promotionWait(holds)?.waitsFor ?? "person") === "person";
  if (!isFinalState(state)) return false;
  const { rowCount } = await db.query("select from fleets where name = $1 and (held->>'n')::int = $2", [
    it.fleet,
    it.n,
  ]);
  return rowCount === 1;
}

export async function readStopped(db: Db, it: RolloutDetail, known?: Known): Promise<StoppedRollout> {
  const { flow, vanished } = await readFlow(db, it, known);
  const { fleet, n, state, reason, control, endedBy, waves } = it;
  const hasStopped = state === "paused" || (isFinalState(state) && state !== "succeeded");
  const askedAt = state === "waiting_approval" ? waves.find((wave) => wave.state === state)?.askedAt : undefined;
  return {
    fleet,
    n,
    reason,
    control,
    total: it.total,
    sinceMs: (askedAt ?? it.stateAt).getTime(),
    isDecided: endedBy !== null && endedBy.by !== "system",
    endedBy,
    notRolledBack: it.notRolledBack,
    awaitedLeader: state === "paused" && promotionWait(it.holds) ? it.promotion?.leader : undefined,
    failures: countHosts(it).failed,
    hasFailedCheck: waves.some(({ analysis }) => analysis?.some((one) => one.state === "failed") === true),
    lacksLeader: it.promotion?.status === "no_evidence",
    flow,
    vanished,
    ...(it.holds.data_flow?.flow === "no_evidence" && { failedBefore: await readFailedBefore(db, it) }),
    isUngated: it.policy.dataFlow === undefined,
    groups: known?.groups ?? (hasStopped ? groupCauses(await readEnds(db, fleet, n), mayOf(control)) : []),
    hosts: hasStopped ? await readHosts(db, it) : [],
  };
}
