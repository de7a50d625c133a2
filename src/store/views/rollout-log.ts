/**
 * A rollout's history: states, holds and waves as recorded by triggers, controls from the audit log, and optionally
 * host events.
 */
import type { LogKind } from "../../domain/explain/describe-log.ts";
import type { Db } from "../database.ts";

type LogRow = {
  at: Date;
  /** A unique tiebreaker for rows with the same timestamp. */
  key: string;
  kind: LogKind;
  data: Record<string, unknown>;
};

const NOTED = `select l.at, 'l' || lpad(l.id::text, 19, '0') as key, l.kind, l.data from rollout_log l
  where l.fleet = $1 and l.n = $2 and l.kind = any($3)`;
const CONTROLS = `select u.at, 'a' || lpad(u.seq::text, 19, '0') as key, 'control' as kind,
    jsonb_build_object('control', substr(u.action, 9), 'by', u.principal, 'claimed', u.claimed, 'outcome', u.outcome,
      'code', u.code, 'reason', u.detail ->> 'reason', 'because', u.detail ->> 'because', 'wave', u.detail ->> 'wave',
      'changed', u.detail -> 'changed', 'via', u.detail ->> 'via', 'row', u.seq::text) as data
  from audit u where 'control' = any($3) and u.object = 'rollout/' || $1 || '/' || $2::text and u.action like 'rollout.%'`;
const HOSTS = `select h.at, h.key, 'host', h.data from (
    select a.finished_at as at, 'h' || a.host::text || lpad(a.attempt::text, 6, '0') || 'e' as key,
      jsonb_build_object('id', a.host, 'host', t.host_name, 'attempt', a.attempt, 'wave', a.wave, 'phase', a.phase,
        'direction', a.direction, 'failureClass', a.failure_class, 'code', a.code, 'error', left(a.error, 1000)) as data
      from attempts a join targets t using (fleet, n, host)
     where 'host' = any($3) and a.fleet = $1 and a.n = $2 and a.finished_at is not null
    union all
    select a.offered_at, 'h' || a.host::text || lpad(a.attempt::text, 6, '0') || 'b',
      jsonb_build_object('id', a.host, 'host', t.host_name, 'attempt', a.attempt, 'wave', a.wave, 'phase', 'offered',
        'direction', a.direction)
      from attempts a join targets t using (fleet, n, host)
     where 'host' = any($3) and a.fleet = $1 and a.n = $2 and a.offered_at is not null) h`;

/** Returns entries newest first. `before` is an exclusive cursor. */
export async function readRolloutLog(
  db: Db,
  fleet: string,
  n: number,
  asked: { kinds: readonly LogKind[]; before?: { at: string; key: string } | undefined; limit: number },
): Promise<(LogRow & { mark: string })[]> {
  // The cursor uses microseconds, which a Date lacks, to keep rows of the same millisecond apart.
  const { rows } = await db.query<LogRow & { mark: string }>(
    `select x.at, x.key, x.kind, x.data, (extract(epoch from x.at) * 1000000)::bigint::text as mark
       from (${NOTED} union all ${CONTROLS} union all ${HOSTS}) x
      where $4::bigint is null or ((extract(epoch from x.at) * 1000000)::bigint, x.key collate "C") < ($4, $5 collate "C")
      order by x.at desc, x.key collate "C" desc limit $6`,
    [fleet, n, asked.kinds, asked.before?.at ?? null, asked.before?.key ?? "", asked.limit],
  );
  return rows;
}
