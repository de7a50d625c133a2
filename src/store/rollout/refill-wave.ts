/** Replaces the hosts that have left a wave, so that it still has hosts to show whether the change is good. */
import type { Turnover } from "../../domain/rollout/decide-wave.ts";
import { pickReplacements, pickSubstitutes } from "../../domain/rollout/waves.ts";
import { hasDeparted } from "../agent/departures.ts";
import type { Db } from "../database.ts";
import { ITS_TARGET } from "./counts.ts";
import { countRemaining } from "./departed-targets.ts";
import { KEEPS_CHANGE } from "./evidence.ts";
import type { RolloutRow, WaveRow } from "./rollouts.ts";
import { assignWave } from "./targets.ts";
import { findRefused, readMembers, surveyHosts, withoutRefused } from "./wave-hosts.ts";
import { testsByHost } from "../../domain/data-flow/gate/carriers.ts";
import { keepLastCarriers, readTraffic } from "../data-flow/flow-streams.ts";
import { readDesertion } from "./deserted-waves.ts";

/** Undefined if the wave's hosts are not ephemeral, and one of them still counts. */
export async function readTurnover(db: Db, row: RolloutRow, wave: WaveRow, now: Date): Promise<Turnover | undefined> {
  if (row.isEphemeral) return readEphemeralTurnover(db, row, wave, now);
  const deserted = await readDesertion(db, row, wave.k);
  if (deserted === undefined) return undefined;
  const { refused, traffic } = await surveyHosts(db, row, now);
  const tests = testsByHost(traffic);
  const members = (await readMembers(db, row, now)).map((it) => ({ ...it, tests: tests.get(it.host) }));
  const replacements = pickSubstitutes(wave, withoutRefused(members, refused), wave.size ?? 1);
  return { remaining: 0, replacements, isCovered: false, isRepeated: deserted.wasRefilled };
}

/**
 * Picks replacements only after half of the wave has left. With steady turnover, replacing every host would never end.
 */
async function readEphemeralTurnover(db: Db, row: RolloutRow, wave: WaveRow, now: Date): Promise<Turnover> {
  const { rows } = await db.query<{ remaining: number }>(
    `select count(*) filter (where c.uid is not null and (a.phase <> 'succeeded' or ${KEEPS_CHANGE} and (t.to_config_hash is null or c.remote_config_hash is not null)))::int as remaining
       from attempts a ${ITS_TARGET}
         left join agents c on c.uid = a.host and not ${hasDeparted("a.host")}
      where a.fleet = $1 and a.n = $2 and a.wave = $3 and coalesce(a.code, '') <> 'superseded'`,
    [row.fleet, row.n, wave.k],
  );
  const { remaining = 0 } = rows[0] ?? {};
  if (remaining * 2 > (wave.size ?? 0)) return { remaining, replacements: [], isCovered: false };
  const members = withoutRefused(await readMembers(db, row, now), await findRefused(db, row));
  const rule = { ...wave, last: wave.k === row.policy.waves.length - 1 };
  const isCovered =
    remaining === 0 && !members.some(({ state }) => state === "free") && (await countRemaining(db, row, 1)) > 0;
  return { remaining, replacements: pickReplacements(rule, members, remaining), isCovered };
}

/**
 * The first refill restarts the bake, in case the change caused the hosts to leave. Later refills of ephemeral hosts do
 * not, because they may live for less time than a bake.
 */
export async function refillWave(
  tx: Db,
  row: RolloutRow,
  k: number,
  { replacements, remaining }: Turnover,
  now: Date,
): Promise<void> {
  const { fleet, n } = row;
  await assignWave(tx, fleet, n, k, replacements);
  await tx.query(
    `update waves set state = 'running', size = $4, bake_until = case when was_refilled then bake_until end, was_refilled = true
      where fleet = $1 and n = $2 and k = $3`,
    [fleet, n, k, remaining + replacements.length],
  );
  if (!row.isEphemeral) await restartGates(tx, row, k, now);
}

/** The new hosts pass every gate of the wave, and only then does the next wave ask for its approval. */
async function restartGates(tx: Db, row: RolloutRow, k: number, now: Date): Promise<void> {
  await tx.query(
    `with own as (update waves set bake_until = null, analysis = null, resumed_at = $4 where fleet = $1 and n = $2 and k = $3)
     update waves set state = 'pending', asked_at = null, size = null where fleet = $1 and n = $2 and k > $3 and state = 'waiting_approval'`,
    [row.fleet, row.n, k, now],
  );
  await keepLastCarriers(tx, row, k, await readTraffic(tx, row, now));
}
