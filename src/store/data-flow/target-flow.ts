/** The data flow check of a target, as users see it. */
import type { GateFinding } from "../../domain/data-flow/gate/flow-check.ts";
import { shownFindings, type ShownCheck } from "../../domain/data-flow/gate/wave-flow.ts";
import { fromArray } from "./figure-arrays.ts";

/**
 * SQL for the displayed state of check `c` in wave `w`. It mirrors `endCheck`, which does not run after the rollout has
 * ended. The check of a host that is still updating continues after an abort.
 */
export const SHOWN_STATE = `case when w.state in ('running', 'baking') or c.state not in ('checking', 'suspect', 'backend') then c.state
  when w.state = 'ended' and exists (select from rollouts r where (r.fleet, r.n) = (c.fleet, c.n) and r.finished_at is null) then c.state
  when (select bool_or(o.finished_at is null and o.direction = 'forward' and o.phase <> 'pending') from attempts o
    where (o.fleet, o.n, o.host) = (c.fleet, c.n, c.host)) then c.state else 'unfinished' end`;

/** SQL: the check of target `t`, or null. */
export const TARGET_FLOW = `(select jsonb_build_object('state', ${SHOWN_STATE}, 'says', concat_ws('; ', c.status->>'says', c.status->>'error'), 'before', c.before, 'after', c.after, 'at', c.after_at,
    'findings', c.status->'findings')
  from flow_checks c join waves w on (w.fleet, w.n, w.k) = (c.fleet, c.n, c.wave)
  where (c.fleet, c.n, c.host) = (t.fleet, t.n, t.host))`;

export type StoredCheck = Pick<ShownCheck, "state" | "says"> &
  Record<"before" | "after", number[] | null> & { at: string | null; findings: GateFinding[] | null };

export const toShownCheck = (it: StoredCheck | null): ShownCheck | null =>
  it && {
    state: it.state,
    says: it.says,
    ...(it.at !== null && { measuredAt: new Date(it.at).toISOString() }),
    ...(it.findings !== null && {
      findings: shownFindings({ findings: it.findings }).map(({ sinceMs, ...one }) => ({
        ...one,
        since: new Date(sinceMs).toISOString(),
      })),
    }),
    before: it.before && fromArray(it.before),
    after: it.after && fromArray(it.after),
  };
