/** Finds the queues that the next offers would discard or abandon, or that are full, and what an adoption would remove. */
import { unconfirmedRemovals, type Adoption } from "../../domain/data-flow/gate/adoption.ts";
import { awaitedBacklog, overdueOf, type Queueing } from "../../domain/data-flow/gate/await-queue.ts";
import { fullQueuesOf, type Congestion } from "../../domain/data-flow/gate/full-queues.ts";
import { undrainedOf, type OpenHost, type Stranding } from "../../domain/data-flow/gate/stranded-queues.ts";
import type { Db } from "../database.ts";
import { msOf } from "../epoch-ms.ts";
import { ITS_TARGET } from "../rollout/counts.ts";
import type { RolloutRow } from "../rollout/rollouts.ts";
import { IS_QUEUEING, runningOf, takesBack } from "./checked-restarts.ts";

/** SQL for a row `fh` of `flow_hosts`: the collector `c` has had no offer since. */
const IS_CURRENT = "fh.host = c.uid and not exists (select from attempts where host = c.uid and offered_at > fh.at)";

/** SQL for a row `q` of `queue_exemptions` and its rollout `r`: the catch-up `target` brings the collector `c` this change. */
const isMissed = (target: string): string => `$2 = 0 and ${target}.to_config_hash is not null and r.state = 'succeeded'
  and (select from_config_hash from targets where (fleet, n, host) = ($1, q.n, c.uid)) = c.remote_config_hash`;

const ALLOWANCES = `(select accepted_drops || coalesce(policy->'dataFlow'->'allowances', '[]') from rollouts where fleet = $1 and n = $2)`;

/** SQL for the `Queueing` of the collector `c` in rollout `$1/$2`. Null without queued data. A configuration that is not known has no exemptions. */
export const queueingOf = (
  target: string,
): string => `(select jsonb_build_object('report', fh.report, 'atMs', ${msOf("fh.at")},
      'sinceMs', ${msOf("coalesce(fh.stalled_since, fh.behind_since)")}, 'allowances', ${ALLOWANCES},
      'exempt', (select case when p.running is null then '{"redirected": [], "persistent": []}' else (select exempt from checked_restarts k
          where (k.fleet, k.n, k.running, k.offered) = ($1, $2, p.running, coalesce(${target}.to_config_hash, p.running))) end
        from (select ${runningOf(target)} as running offset 0) p))
    from flow_hosts fh where fh.host = c.uid and case when ${IS_QUEUEING} then not ${takesBack(target)} end)`;

const HAS_REMOVALS = "exists (select from checked_restarts where fleet = $1 and n = $2 and removed is not null)";

/** SQL for the `Adoption` of the collector `c` in rollout `$1/$2`. */
export const adoptionOf = (
  target: string,
): string => `case when ${HAS_REMOVALS} then (select jsonb_build_object('removed', k.removed,
      'active', fh.active, 'atMs', ${msOf("fh.at")}, 'allowances', ${ALLOWANCES})
    from checked_restarts k, flow_hosts fh where fh.host = c.uid and fh.samples > 0 and k.removed is not null
      and (k.fleet, k.n, k.running, k.offered) = ($1, $2, (select ${runningOf(target)}), ${target}.to_config_hash)) end`;

/** SQL for the `Congestion` of the collector `c` in rollout `$1/$2`. Null without a full queue. */
export const congestionOf = (target: string): string => `(select jsonb_build_object('report', fh.report,
      'redirected', array(select unnest(q.redirected) from queue_exemptions q join rollouts r using (fleet, n)
        where q.fleet = $1 and q.redirected <> '{}' and (q.n = $2 or ${isMissed(target)})),
      'allowances', ${ALLOWANCES})
    from flow_hosts fh where fh.has_full_queue and ${IS_CURRENT})`;

/** SQL for the `Stranding` of this target of rollout `$1/$2`, whose collector is `c`. Null without such a queue. */
export const strandingOf = (target: string): string => `(select jsonb_build_object('rollouts', m.rollouts,
      'config', encode(c.remote_config_hash, 'hex'),
      'checked', (select jsonb_build_object('config', encode(running, 'hex'), 'queues', queues) from checked_restarts
        where (fleet, n, running, offered) = ($1, $2, (select ${runningOf(target)}), ${target}.to_config_hash)),
      'latest', (select jsonb_build_object('report', report, 'atMs', ${msOf("at")}) from flow_hosts fh where ${IS_CURRENT}))
  from (select jsonb_agg(jsonb_build_object('queues', q.stranded, 'gate', r.policy->'dataFlow',
          'resumed', r.accepted_drops || (select accepted_drops from rollouts where fleet = $1 and n = $2))) as rollouts
      from queue_exemptions q join rollouts r using (fleet, n) where q.fleet = $1 and q.stranded is not null
        and (q.n = $2 or ${isMissed(target)})) m
  where m.rollouts is not null)`;

const IS_CHECKED = "a.phase = 'pending' and coalesce(a.intent, 'catch_up') = 'catch_up'";

type Row = {
  name: string;
  stranding: Stranding | null;
  congestion: Congestion | null;
  queueing: Queueing | null;
  adoption: Adoption | null;
};

/** Some of the open hosts. None if the rollout abandons and removes nothing, and none of its hosts has queued data. */
export async function readOpenHosts(db: Db, { fleet, n, policy }: RolloutRow): Promise<OpenHost[]> {
  const { rows } = await db.query<Row>(
    `select t.host_name as name,
        case when ${IS_CHECKED} then ${strandingOf("t")} end as stranding,
        case when ${IS_CHECKED} then ${congestionOf("t")} end as congestion,
        case when ${IS_CHECKED} then ${queueingOf("t")} end as queueing,
        case when ${IS_CHECKED} then ${adoptionOf("t")} end as adoption
       from attempts a ${ITS_TARGET}
         cross join lateral (select * from agents where uid = a.host and connected offset 0) c
      where (exists (select from queue_exemptions where fleet = $1 and $2 in (0, n) and stranded is not null)
          or ${HAS_REMOVALS}
          or exists (select from flow_hosts fh where ${IS_QUEUEING}
            and (select true from targets where (fleet, n, host) = ($1, $2, fh.host)))
          or exists (select from flow_hosts fh where has_full_queue
            and (select true from targets where (fleet, n, host) = ($1, $2, fh.host))))
        and a.fleet = $1 and a.n = $2 and a.finished_at is null and a.direction = 'forward'
        and not exists (select from flow_streams where (fleet, n, kept) = ($1, $2, a.host) and not is_tested) limit 100`,
    [fleet, n],
  );
  return rows.map(({ name, stranding, congestion, queueing, adoption }) => ({
    name,
    queues: [
      ...undrainedOf(stranding),
      ...fullQueuesOf(congestion),
      ...overdueOf(awaitedBacklog(queueing), policy.dataFlow),
    ],
    removed: unconfirmedRemovals(adoption),
  }));
}

/** Those of these collectors whose last report has a full queue. */
export async function findCongested(db: Db, hosts: readonly string[]): Promise<string[]> {
  const { rows } = await db.query<{ host: string }>(
    "select host from flow_hosts where has_full_queue and host = any($1::uuid[])",
    [hosts],
  );
  return rows.map(({ host }) => host);
}
