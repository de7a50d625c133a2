/** Reads the incidents of fleets that are losing data now. */
import {
  openLosses,
  rolloutOf,
  startOfLosses,
  type Incident,
  type TracedLoss,
} from "../../domain/delivery/incident.ts";
import type { Db } from "../database.ts";

/** `rollout`: the rollout during which the loss began. Null if there is none, or if it was rolled back. */
export type OpenIncident = {
  fleet: string;
  losses: TracedLoss[];
  since: Date;
  checkedAt: Date;
  rollout: number | null;
};

/** Leaves out fleets without hosts, which get no report that could end their incident. */
export async function readOpenIncidents(db: Db): Promise<OpenIncident[]> {
  const { rows } = await db.query<{ fleet: string; incident: Incident; checkedAt: Date; rollouts: number[] }>(
    `select fleet, incident, minute + interval '1 minute' as "checkedAt",
        array(select r.n from rollouts r
          where r.fleet = d.fleet and r.ending is distinct from 'rollback' and r.undone_by is null
            and r.n in (select (loss->>'rollout')::int from jsonb_array_elements(incident->'losses') loss)) as rollouts
       from fleet_delivery d where incident is not null and exists (select from wanted w where w.fleet = d.fleet)`,
  );
  return rows.flatMap(({ fleet, incident, checkedAt, rollouts }) => {
    const losses = openLosses(incident);
    const rollout = rollouts.find((n) => n === rolloutOf(losses)) ?? null;
    return losses.length === 0 ? [] : [{ fleet, losses, since: new Date(startOfLosses(losses)), checkedAt, rollout }];
  });
}
