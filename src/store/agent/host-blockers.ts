/** Reads everything that blocks one host, whichever rollout or fleet it comes from. */
import { blocker, blockersOf, freezeBlockers, type Blockable, type Blocker } from "../../domain/rollout/blockers.ts";
import { frozenBy } from "../../domain/rollout/freeze.ts";
import type { Db } from "../database.ts";
import { readHostFreezes } from "../freeze/freezes.ts";

type Row = { fleet: string | null; held: string | null; isWaiting: boolean; rollouts: Blockable[] };

export async function readHostBlockers(db: Db, host: string, now: Date): Promise<Blocker[]> {
  const { rows } = await db.query<Row>(
    `select w.fleet, f.held->>'because' as held,
        w.fleet is null or f.change_key is distinct from f.planned_key or exists (select from attempts a join rollouts r using (fleet, n)
          where a.host = w.host and a.n > 0 and a.phase = 'pending' and r.finished_at is null) as "isWaiting",
        array(select jsonb_build_object('kind', r.kind, 'holds', r.holds, 'ending', r.ending, 'endedBy', r.ended_by) from rollouts r
          where r.finished_at is null and (r.fleet = w.fleet and r.next_fleet_n is null
            or r.ending = 'rollback' and exists (select from targets t where (t.fleet, t.n, t.host) = (r.fleet, r.n, w.host)))) as rollouts
       from wanted w left join fleets f on f.name = w.fleet where w.host = $1`,
    [host],
  );
  const { fleet = null, held = null, isWaiting = false, rollouts = [] } = rows[0] ?? {};
  const freezes = (await readHostFreezes(db, now)).filter(
    (it) => it.fleet === null || it.fleet === fleet || it.hosts.has(host),
  );
  return [
    ...rollouts.flatMap((rollout) => blockersOf(rollout)),
    ...(held === null ? [] : [blocker("blocked", "fleet", { reason: held })]),
    ...(isWaiting ? [blocker("wave", "rollout")] : []),
    ...freezeBlockers(frozenBy(freezes, now.getTime())),
  ];
}
