/** Reads freezes, and provides the lock that serializes a new freeze with the sending of offers. */
import { frozenBy, type Freeze, type Frozen } from "../../domain/rollout/freeze.ts";
import type { Db } from "../database.ts";

const LOCK = 7_319_047;

export const FREEZE_COLUMNS = `id, fleet, reason, set_by as by, policy, is_kept as "isKept",
  (extract(epoch from starts_at) * 1000)::float8 as "startsMs", (extract(epoch from ends_at) * 1000)::float8 as "endsMs"`;

/** Active and scheduled freezes, earliest first. With `fleets`: only the freezes that apply to them. */
export async function readFreezes(db: Db, now: Date, fleets?: readonly string[]): Promise<Freeze[]> {
  const { rows } = await db.query<Freeze>(
    `select ${FREEZE_COLUMNS} from freezes where not ended and (ends_at is null or ends_at > $1)
        and ($2::text[] is null or fleet is null or fleet = any($2)) order by starts_at, fleet nulls first, id`,
    [now, fleets ?? null],
  );
  return rows;
}

/**
 * The freezes of a rollout's fleet, plus those that still cover its pending hosts from a former fleet. Catch-up never
 * plans such hosts.
 */
export async function readFrozen(
  db: Db,
  { fleet, n }: { fleet: string; n: number },
  now: Date,
): Promise<Frozen | null> {
  const { rows } = await db.query<Freeze>(
    `select ${FREEZE_COLUMNS} from freezes f
      where not ended and (ends_at is null or ends_at > (select $1::timestamptz)) and (fleet is null or fleet = (select $2::text) or (select $3::int) > 0 and hosts <> '{}' and exists (
        select from attempts a where (a.fleet, a.n) = ((select $2), (select $3)) and a.host = any(f.hosts) and a.phase = 'pending' and a.finished_at is null))
      order by starts_at, fleet nulls first, id`,
    [now, fleet, n],
  );
  return frozenBy(rows, now.getTime());
}

/** `hosts`: the hosts that have left the frozen fleet, but are still covered by the freeze. */
export type HostFreeze = Freeze & { hosts: ReadonlySet<string> };

/** A freeze counts here until its end is recorded, which also wakes the planner. */
export async function readHostFreezes(db: Db, now: Date): Promise<HostFreeze[]> {
  const { rows } = await db.query<Freeze & { hosts: string[] }>(
    `select ${FREEZE_COLUMNS}, hosts from freezes where not ended and (policy is null or starts_at <= $1) order by starts_at, id`,
    [now],
  );
  return rows.map((row) => ({ ...row, hosts: new Set(row.hosts) }));
}

/**
 * Call this before any row lock in a transaction that marks offers as sent. A concurrent freeze then either commits
 * first and is visible, or waits for this transaction.
 */
export const lockAgainstFreeze = (tx: Db): Promise<unknown> =>
  tx.query("select pg_advisory_xact_lock_shared($1)", [LOCK]);

/** Waits for the transactions that mark offers as sent, and blocks new ones until this one ends. */
export const lockSending = (tx: Db): Promise<unknown> => tx.query("select pg_advisory_xact_lock($1)", [LOCK]);
