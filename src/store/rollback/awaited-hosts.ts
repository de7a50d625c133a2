/** The offline hosts that a rollback waits for. */
import type { StateFacts } from "../../domain/rollout/derive-state.ts";
import { hasInFlight } from "../../domain/rollout/phases.ts";
import type { Db } from "../database.ts";
import { countByPhase } from "../rollout/counts.ts";
import type { RolloutName } from "../rollout/rollout-name.ts";

const NAMED_HOSTS = 3;

/**
 * Undefined while any host is still rolling back, or is connected and pending. The counts are checked first, so that a
 * large rollback does not read its hosts.
 */
export async function readAwaitedHosts(db: Db, { fleet, n }: RolloutName): Promise<StateFacts["awaited"]> {
  const counts = await countByPhase(db, { fleet, n, k: null, direction: "back" });
  const { pending } = counts;
  if (pending === undefined || hasInFlight(counts)) return undefined;
  const hosts = `from attempts a join agents c on c.uid = a.host
    where a.fleet = $1 and a.n = $2 and a.finished_at is null and a.phase = 'pending' and a.direction = 'back'`;
  const { rows } = await db.query<{ name: string }>(
    `select c.host_name as name ${hosts} and not exists (select ${hosts} and c.connected) order by 1 limit ${NAMED_HOSTS}`,
    [fleet, n],
  );
  return rows.length === 0 ? undefined : { count: pending, names: rows.map(({ name }) => name) };
}
