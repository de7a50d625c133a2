/** The data flow check of a catch-up, which has no waves and follows the policy that is in Git now. */
import { strictest, type GateVerdict } from "../../domain/rollout/verdict.ts";
import type { Allowance } from "../../domain/data-flow/gate/flow-policy.ts";
import { acceptedFor, type Accepted, type AcceptingRollout } from "../../domain/data-flow/gate/accepted.ts";
import { decideOnDoubts } from "../../domain/data-flow/gate/wave-flow.ts";
import type { Db } from "../database.ts";
import type { RolloutRow } from "../rollout/rollouts.ts";
import { nextCheckMs } from "./flow-checks.ts";
import { readDoubts } from "./wave-flow.ts";
import { firstNumberOf } from "../rollout/rollout-name.ts";
import { decideOnServices } from "../../domain/data-flow/services/impact.ts";
import { readLosingHosts } from "./flow-services.ts";

/** Any host in doubt holds a catch-up, because hosts that passed earlier are no evidence for it. */
export async function readCatchUpFlowGate(db: Db, row: RolloutRow): Promise<GateVerdict> {
  if (row.policy.dataFlow === undefined || (await nextCheckMs(db, row)) === null) return { is: "pass" };
  const doubts = await readDoubts(db, row);
  const verdicts = doubts.map((it) => decideOnDoubts({ ...it, hasPassed: false }, row.policy.threshold));
  const losing = doubts.length === 0 ? undefined : (await readLosingHosts(db, row)).find((it) => !it.isRegressed);
  return strictest([decideOnServices(losing), ...verdicts, { is: "wait", untilMs: null }]);
}

/**
 * For each host, the data flow changes that users accepted in this catch-up and in the rollouts that the host missed.
 */
export async function readAccepted(
  db: Db,
  { fleet }: RolloutRow,
  hosts: readonly string[],
): Promise<Map<string, Accepted>> {
  const { rows } = await db.query<{ drops: Allowance[]; rollouts: AcceptingRollout[] }>(
    `select accepted_drops as drops, to_json(array(
          select jsonb_build_object('finishedMs', extract(epoch from r.finished_at) * 1000,
              'allowances', coalesce(r.policy->'dataFlow'->'allowances', '[]'),
              'forecasts', coalesce(r.policy->'dataFlow'->'forecasts', '[]'),
              'isWaived', exists (select from waves w where (w.fleet, w.n) = (r.fleet, r.n) and 'data_flow' = any(w.waived_gates)))
            from rollouts r where r.fleet = $1 and r.n >= ${firstNumberOf("$1")} and r.state = 'succeeded')) as rollouts
       from rollouts where fleet = $1 and n = 0`,
    [fleet],
  );
  const { drops = [], rollouts = [] } = rows[0] ?? {};
  const updated = await db.query<{ host: string; updatedMs: number | null }>(
    `select h.host, (select extract(epoch from max(greatest(a.finished_at,
            (select finished_at from rollouts r where (r.fleet, r.n) = (a.fleet, a.n) and r.n > 0)))) * 1000
          from attempts a where a.host = h.host and (a.phase = 'succeeded') is true)::float8 as "updatedMs"
       from unnest($1::uuid[]) as h(host)`,
    [hosts],
  );
  return new Map(updated.rows.map(({ host, updatedMs }) => [host, acceptedFor(updatedMs, rollouts, drops)]));
}

/** Clears a catch-up's comparison hosts and overrides, so that they do not carry over to the next round. */
export async function endFlowRound(db: Db, { fleet }: RolloutRow): Promise<void> {
  await db.query(
    `with controls as (delete from flow_controls where fleet = $1 and n = 0),
       restarts as (delete from checked_restarts where fleet = $1 and n = 0),
       queues as (delete from queue_exemptions where fleet = $1 and n = 0),
       drops as (update rollouts set accepted_drops = '[]' where fleet = $1 and n = 0 and accepted_drops <> '[]')
     update waves set waived_gates = '{}' where fleet = $1 and n = 0 and waived_gates <> '{}'`,
    [fleet],
  );
}
