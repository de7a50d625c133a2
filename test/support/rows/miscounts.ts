/** Compares the stored counters, and the values that are read from them, with a recount of the underlying rows. */
import { isDeepStrictEqual } from "node:util";
import type { Pool } from "../../../src/store/database.ts";
import { getRollout, IS_CHANGED, MAY_RETRY } from "../../../src/store/rollout/rollouts.ts";
import type { RolloutName } from "../../../src/store/rollout/rollout-name.ts";
import { readSlots } from "../../../src/store/rollout/slots.ts";
import { IS_FAILURE, readWaveFacts } from "../../../src/store/views/rollout-facts.ts";

const CURRENT = "targets t join attempts a using (fleet, n, host, attempt)";
const TAKES_SLOT = "finished_at is null and phase <> 'pending' and code is distinct from 'moved'";

/** For each counter table: its key columns, and a query that returns those keys with -1 for every counted row. */
const TABLES = {
  attempt_counts: [
    "fleet, n, wave, direction, phase, was_offered, takes_slot, target_joined, target_changed, lacks_way_back",
    `select fleet, n, a.wave, direction, phase, offered_at is not null, ${TAKES_SLOT}, joined, was_changed,
        way_back <> 'yes', -1 from ${CURRENT}`,
  ],
  target_counts: ["fleet, n, from_version, way_back", "select fleet, n, from_version, way_back, -1 from targets"],
  member_counts: ["fleet", "select fleet, -1 from wanted where fleet is not null"],
};

/** One line for each count that is wrong. */
export async function miscounts(pool: Pool): Promise<string[]> {
  const wrong: string[] = [];
  for (const [table, [keys, recount]] of Object.entries(TABLES)) {
    const { rows } = await pool.query(
      `select ${keys}, sum(count)::int as excess from (select ${keys}, count from ${table} union all ${recount}) x
        group by ${keys} having sum(count) <> 0`,
    );
    wrong.push(...rows.map((row) => `${table}: ${JSON.stringify(row)}`));
  }
  for (const name of (await pool.query<RolloutName>("select fleet, n from rollouts")).rows) {
    const [read, recounted] = await readBoth(pool, name);
    if (!isDeepStrictEqual(read, recounted))
      wrong.push(`${name.fleet}/${name.n}: ${JSON.stringify(read)} instead of ${JSON.stringify(recounted)}`);
  }
  return wrong;
}

const WAVES = `select a.wave, count(*) filter (where a.phase = 'pending' and not c.connected)::int as offline,
    count(*) filter (where ${IS_FAILURE})::int as failures,
    count(*) filter (where a.phase <> 'cancelled' and t.wave is not null and not t.joined)::int as taken,
    count(*) filter (where a.phase <> 'cancelled' and t.wave is null and not t.joined)::int as free,
    count(*) filter (where a.phase <> 'cancelled' and t.wave is null and t.joined)::int as "freeJoined",
    count(*) filter (where t.way_back <> 'yes' and a.offered_at is not null and a.phase not in ('rolled_back', 'cancelled')
      and not (a.direction = 'back' and a.phase = 'succeeded'))::int as "noWayBack",
    max(a.deadline_at) filter (where a.finished_at is null and a.phase <> 'pending') as "inFlightUntil"
  from ${CURRENT} left join agents c on c.uid = t.host where fleet = $1 and n = $2 group by 1 order by coalesce(a.wave, -1)`;

const TOTALS = `select count(*)::int as total, count(a.regressed_at)::int as regressed,
    count(*) filter (where a.direction = 'back' and a.phase = 'succeeded')::int as back,
    count(*) filter (where ${IS_CHANGED}
      and (a.direction = 'back' or (select state from rollouts where fleet = $1 and n = $2) <> 'rolled_back'))::int as updated,
    count(*) filter (where a.finished_at is not null and not (a.direction = 'forward' and a.phase = 'succeeded')
      and ${MAY_RETRY})::int as unsuccessful,
    (select count(*)::int from attempts where fleet = $1 and ${TAKES_SLOT} and coalesce(intent, '') not like 'first%') as "inFlight"
  from ${CURRENT} where fleet = $1 and n = $2`;

async function readBoth(pool: Pool, { fleet, n }: RolloutName): Promise<[read: unknown, recounted: unknown]> {
  const rollout = await getRollout(pool, fleet, n);
  if (rollout === undefined) throw new Error(`${fleet}/${n} does not exist`);
  const waves = (await readWaveFacts(pool, rollout, new Date()))
    .map(({ counted: _counted, retryFrom: _retryFrom, ...facts }) => facts)
    .toSorted((a, b) => (a.wave ?? -1) - (b.wave ?? -1));
  const { updated, unsuccessful } = rollout.control;
  const { inFlight } = await readSlots(pool, rollout);
  return [
    [
      waves,
      [{ total: rollout.total, regressed: rollout.regressed, back: rollout.back, updated, unsuccessful, inFlight }],
    ],
    [(await pool.query(WAVES, [fleet, n])).rows, (await pool.query(TOTALS, [fleet, n])).rows],
  ];
}
