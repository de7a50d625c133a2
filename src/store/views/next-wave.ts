/** The hosts that a rollout's next wave would update if it started now. */
import type { z } from "zod";
import { NEXT_HOSTS_LISTED, type nextWave } from "../../domain/api-schemas/rollout-pages.ts";
import { isFinalState } from "../../domain/rollout/phases.ts";
import type { Db } from "../database.ts";
import { readWaves, type RolloutRow } from "../rollout/rollouts.ts";
import { chooseHosts, surveyHosts } from "../rollout/wave-hosts.ts";

type NextWave = z.output<typeof nextWave>;
type Row = NextWave["hosts"][number] & Pick<NextWave, "count" | "offline">;

const NONE: NextWave = { wave: null, count: 0, offline: 0, skipped: 0, hosts: [] };

export async function readNextWave(db: Db, rollout: RolloutRow, now: Date): Promise<NextWave> {
  if (isFinalState(rollout.state) || rollout.ending !== null) return NONE;
  const waves = await readWaves(db, rollout.fleet, rollout.n);
  const wave = waves.find(({ state }) => state === "pending" || state === "waiting_approval");
  if (wave === undefined) return NONE;
  const survey = await surveyHosts(db, rollout, now);
  const { hosts: chosen } = await chooseHosts(db, rollout, wave, wave === waves.at(-1), survey, now);
  // After a retry, the wave already has pending targets of its own.
  const { rows } = await db.query<Row>(
    `select t.host as id, t.host_name as host, coalesce(c.connected, false) as connected,
         count(*) over ()::int as count, (count(*) filter (where c.connected is not true) over ())::int as offline
       from targets t left join agents c on c.uid = t.host
      where t.fleet = $1 and t.n = $2 and (t.host in (select unnest($4::uuid[])) or t.host in (select host from attempts
        where fleet = $1 and n = $2 and wave = $3 and finished_at is null and phase = 'pending'))
      order by t.ord limit $5`,
    [rollout.fleet, rollout.n, wave.k, chosen, NEXT_HOSTS_LISTED],
  );
  return {
    wave: { k: wave.k, name: wave.name },
    count: rows[0]?.count ?? 0,
    offline: rows[0]?.offline ?? 0,
    skipped: survey.refused.length,
    hosts: rows.map(({ id, host, connected }) => ({ id, host, connected })),
  };
}
