/** Finds waves whose hosts were all deleted, revoked or moved to another fleet, and so can prove nothing anymore. */
import { REFUSAL } from "../auth/refusal.ts";
import type { Db } from "../database.ts";
import { ITS_TARGET } from "./counts.ts";
import { IS_HEALTHY, KEEPS_CHANGE } from "./evidence.ts";
import type { RolloutName } from "./rollout-name.ts";

/** SQL: collector `c` cannot reconnect, because the server refuses its credential. */
export const IS_LOCKED_OUT = `(not c.connected and (select ${REFUSAL} from agents a where a.uid = c.uid) is not null)`;

/**
 * SQL: attempt `a` still says something about its change, or may yet. A failure does even after its host is deleted, and
 * a host that has moved does while it runs the change. A rollback in its new fleet counts like a failure.
 */
const STILL_COUNTS = `(a.phase not in ('pending', 'succeeded', 'cancelled') or a.regressed_at is not null
  or not (a.phase = 'cancelled' and coalesce(a.code, '') in ('deleted', 'moved', 'superseded'))
    and (select case when (select fleet from wanted where host = c.uid) = a.fleet then not ${IS_LOCKED_OUT}
           else a.phase = 'succeeded' and c.connected and ${IS_HEALTHY} and ${KEEPS_CHANGE}
             or exists (select from attempts b where b.host = c.uid and b.direction = 'back' and b.offered_at > a.offered_at) end
         from agents c where c.uid = a.host) is true)`;

/** SQL: no host of the started wave `v` still counts. Ephemeral hosts have a rule of their own, in refill-wave.ts. */
export const IS_DESERTED = `(not v.evidence_waived and (select forget_after_ms is null from fleets where name = v.fleet)
  and not exists (select from attempts a ${ITS_TARGET}
    where (a.fleet, a.n, a.wave) = (v.fleet, v.n, v.k) and not a.is_replaced and ${STILL_COUNTS} offset 0))`;

/** Undefined if wave `k` is not deserted. */
export async function readDesertion(
  db: Db,
  { fleet, n }: RolloutName,
  k: number,
): Promise<{ wasRefilled: boolean } | undefined> {
  const { rows } = await db.query<{ wasRefilled: boolean }>(
    `select was_refilled as "wasRefilled" from waves v where v.fleet = $1 and v.n = $2 and v.k = $3 and ${IS_DESERTED}`,
    [fleet, n, k],
  );
  return rows[0];
}
