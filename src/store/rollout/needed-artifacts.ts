/** The state of the artifacts that a rollout's open targets need, and the note about them in its row. */
import { describeStands, type ArtifactsNote, type ArtifactStand } from "../../domain/artifact/describe-stands.ts";
import { CONTRACT_DEFAULTS } from "../../domain/brand.ts";
import type { Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";
import { changeRollout } from "./rollout-state.ts";

/** Of targets that have not ended and get another version than they run, one row for each release and platform. */
async function readStands(db: Db, fleet: string, n: number): Promise<ArtifactStand[]> {
  const { rows } = await db.query<ArtifactStand>(
    `with needed as materialized (
       select distinct r.distribution, case when a.direction = 'back' then t.from_version else t.to_version end as version, c.os, c.arch
         from rollouts r join targets t using (fleet, n) join attempts a using (fleet, n, host, attempt) join agents c on c.uid = t.host
        where r.fleet = $1 and r.n = $2 and a.finished_at is null and t.to_version is not null
          and c.service_name = r.distribution
          and c.version is distinct from case when a.direction = 'back' then t.from_version else t.to_version end),
     nodes as materialized (
       select node_id, state, answered_at is not null and error is null as answers from depots where state <> 'removed')
     select concat_ws(' ', x.distribution, x.version, x.os || '_' || x.arch) as name,
         case f.state when 'removed' then 'absent' else coalesce(f.state, 'absent') end as state, coalesce(f.error_message, '') as error,
         exists (select from staging s where s.sha256 = f.sha256) as staged, h.*
       from needed x left join artifacts f using (distribution, version, os, arch)
         cross join lateral (select
           coalesce(array_agg(d.node_id order by d.node_id) filter (where d.answers and p.disks > 0), '{}') as have,
           coalesce(array_agg(d.node_id order by d.node_id) filter (where d.answers and d.state = 'active' and p.disks is null), '{}') as lack,
           coalesce(array_agg(d.node_id order by d.node_id) filter (where not d.answers and p.disks > 0), '{}') as silent
           from nodes d left join copies p on p.node_id = d.node_id and p.sha256 = f.sha256 and p.disks > 0) h
      where x.version is not null order by name`,
    [fleet, n],
  );
  return rows;
}

/** What there is to say of the artifacts that a rollout still needs; null: they have all their copies, or it needs none. */
export async function evaluateArtifacts(
  db: Db,
  { fleet, n }: { fleet: string; n: number },
  minCopies: number = CONTRACT_DEFAULTS.minCopies,
): Promise<ArtifactsNote | null> {
  return describeStands(await readStands(db, fleet, n), minCopies);
}

type Noted = { fleet: string; n: number; artifacts: ArtifactsNote | null };

/** Writes it when it is another than the row says. `unprepared`: the rollout has to wait for its artifacts again. */
export async function noteArtifacts(
  tx: Db,
  row: Noted,
  note: ArtifactsNote | null,
  now: Date,
  unprepared = false,
): Promise<void> {
  const isSaid = JSON.stringify(note) === JSON.stringify(row.artifacts && pick(row.artifacts));
  if (isSaid && !unprepared) return;
  await changeRollout(tx, row, now, () =>
    tx.query(
      `update rollouts set artifacts = $3, prepared_at = case when $4 then null else prepared_at end
      where fleet = $1 and n = $2 and finished_at is null`,
      [row.fleet, row.n, note === null ? null : jsonb(note), unprepared],
    ),
  );
}

/** In one order, as it is written: the database keeps its own. */
const pick = ({ says, next, lost }: ArtifactsNote): ArtifactsNote => ({ says, next, lost });
