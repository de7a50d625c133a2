/** Reads freezes, and holds the lock that orders a new freeze against offers that are being sent. */
import { frozenAt, type Freeze, type Frozen } from "../../domain/rollout/freeze.ts";
import type { Db } from "../database.ts";

const LOCK = 7_319_047;

export const FREEZE_COLUMNS = `id, fleet, reason, set_by as by, policy,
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

/** Null when the fleet is not frozen. */
export const readFrozen = async (db: Db, fleet: string, now: Date): Promise<Frozen | null> =>
  frozenAt(await readFreezes(db, now, [fleet]), fleet, now.getTime());

/**
 * Takes the lock of a transaction that marks offers as sent. A freeze then either commits first and is seen, or answers only
 * after this transaction. Take it before any row lock.
 */
export const lockAgainstFreeze = (tx: Db): Promise<unknown> =>
  tx.query("select pg_advisory_xact_lock_shared($1)", [LOCK]);

/** Waits for the transactions that mark offers as sent, and blocks new ones until this one ends. */
export const lockSending = (tx: Db): Promise<unknown> => tx.query("select pg_advisory_xact_lock($1)", [LOCK]);
