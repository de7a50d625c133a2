/** A rollout's targets as short rows, read in one statement so that all counts are consistent. */
import type { ShortRow } from "../../domain/explain/short-rows.ts";
import type { Db } from "../database.ts";
import { IS_FAILURE } from "./rollout-facts.ts";

/** The step that a host is in, or failed in. The `steps` column is read only for failed attempts. */
const STEP = `case when a.finished_at is null and a.phase not in ('pending', 'offered', 'applying', 'health_wait') then a.phase
  when a.phase in ('failed', 'rolled_back') then jsonb_path_query_first(a.steps, '$[*] ? (@.status == "failed").step') #>> '{}' end`;

type Tuple = [
  number,
  string,
  string,
  number | null,
  ShortRow["phase"],
  number,
  string | null,
  string | null,
  boolean,
  boolean,
  ShortRow["direction"],
];

/** All rows in plan order, for the caller to filter. Ten thousand take a few megabytes. */
export async function readShortRows(db: Db, fleet: string, n: number): Promise<ShortRow[]> {
  const { rows } = await db.query<Tuple>({
    text: `select t.ord, t.host, t.host_name, a.wave, a.phase, floor(extract(epoch from a.since) * 1000)::float8, a.failure_class,
        ${STEP}, a.phase = 'pending' and not coalesce(g.connected, false), coalesce(${IS_FAILURE}, false), a.direction
       from targets t join attempts a using (fleet, n, host, attempt) left join agents g on g.uid = t.host
      where t.fleet = $1 and t.n = $2 order by t.ord`,
    values: [fleet, n],
    rowMode: "array",
  });
  return rows.map(([ord, id, host, wave, phase, sinceMs, failureClass, step, offline, failure, direction]) => ({
    ord,
    id,
    host,
    wave,
    phase,
    sinceMs,
    failureClass,
    step,
    offline,
    failure,
    direction,
  }));
}
