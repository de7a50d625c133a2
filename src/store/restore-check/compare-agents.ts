/**
 * Compares agents that return after an outage with their baselines, and pauses fleets or the installation if there are
 * signs of a database restore.
 */
import { isContinuous } from "../../domain/restore/continuity.ts";
import { findSign, fleetPauseScope, fleetsWithGaps, installationEvidence } from "../../domain/restore/signs.ts";
import type { AgentState, Expected, Sign } from "../../domain/restore/signs.ts";
import { transaction, type Db, type Pool } from "../database.ts";
import { jsonb } from "../jsonb.ts";
import { pauseFleet, pauseInstallation } from "../restore.ts";
import { readFindings, readFleetsWithHosts } from "./findings.ts";
import { extendWait } from "./outage.ts";
import { CHANNELS } from "../../domain/channels.ts";

/** `imageVersion`: the version of the container image, which a host can install without an offer. */
export type Returned = {
  uid: string;
  hostName: string;
  state: AgentState;
  imageVersion: string;
  sendsHeartbeats: boolean;
};
type Baseline = { uid: string; host: string; fleet: string | null; state: AgentState & Omit<Expected, "versions"> };
type HostSign = Sign & Pick<Baseline, "host" | "fleet">;

export async function uncomparedAgents(db: Db): Promise<string[]> {
  const { rows } = await db.query<{ uid: string }>("select uid from restore_baselines where not is_compared");
  return rows.map(({ uid }) => uid);
}

/** One transaction, so that no agent counts as compared before its hold is set. Returns the signs. */
export const compareAgents = (pool: Pool, returned: readonly Returned[], now: Date): Promise<Sign[]> =>
  transaction(pool, async (tx) => {
    await extendWait(tx);
    const byUid = new Map(returned.map((it) => [it.uid, it]));
    const signs = await findSigns(tx, await markCompared(tx, byUid), byUid);
    if (signs.length > 0 || (await tx.query("select from restore_signs limit 1")).rowCount === 1)
      await pauseAffected(tx, signs, now);
    await tx.query(
      `select pg_notify($1, recipient::text) from offers, restore_check
        where waits_until is null and closed_at is null and recipient = any($2::uuid[])`,
      [CHANNELS.offers, returned.map(({ uid }) => uid)],
    );
    return signs;
  });

/** Returns the baselines that were not compared before. */
async function markCompared(tx: Db, returned: ReadonlyMap<string, Returned>): Promise<Baseline[]> {
  const { rows } = await tx.query<Baseline>(
    "select uid, host, fleet, state from restore_baselines where uid = any($1::uuid[]) and not is_compared",
    [[...returned.keys()]],
  );
  const continuity = rows.map(({ uid, state }) => {
    const agent = returned.get(uid);
    return agent && isContinuous({ ...agent, stored: state.sequence, first: agent.state.sequence });
  });
  await tx.query(
    `update restore_baselines b set is_compared = true, is_continuous = x.is_continuous
       from unnest($1::uuid[], $2::boolean[]) as x(uid, is_continuous) where b.uid = x.uid`,
    [rows.map(({ uid }) => uid), continuity],
  );
  return rows;
}

async function findSigns(
  tx: Db,
  rows: readonly Baseline[],
  returned: ReadonlyMap<string, Returned>,
): Promise<HostSign[]> {
  const signsOf = ({ uid, host, fleet, state }: Baseline, offered?: Offered): HostSign[] => {
    const agent = returned.get(uid);
    if (agent === undefined) return [];
    const sign = findSign(agent.hostName || uid, state, agent.state, {
      configs: [...state.configs, ...(offered?.configs ?? [])],
      versions: [agent.imageVersion, ...(offered?.versions ?? [])],
      origins: state.origins,
    });
    return sign === undefined ? [] : [{ ...sign, host, fleet }];
  };
  const changed = rows.filter((row) => signsOf(row).length > 0);
  const offered = await readOffered(tx, changed);
  return changed.flatMap((row) => signsOf(row, offered.get(row.uid)));
}

type Offered = Omit<Expected, "origins">;

/**
 * The versions and configurations that these hosts may legitimately run: those of offers that had not succeeded when
 * the agent was last seen, and their fallbacks.
 */
async function readOffered(tx: Db, agents: readonly Baseline[]): Promise<Map<string, Offered>> {
  if (agents.length === 0) return new Map();
  const { rows } = await tx.query<Offered & { uid: string }>(
    `select b.uid, array_agg(distinct o.version) as versions, array_agg(distinct encode(hash, 'hex')) as configs
       from restore_baselines b join offers o on o.host = b.host and o.sent_at is not null
         left join attempts a on (a.fleet, a.n, a.host, a.attempt) = (o.fleet, o.n, o.host, o.attempt)
         left join targets t on (t.fleet, t.n, t.host) = (o.fleet, o.n, o.host),
         unnest(array[o.config_hash, a.fallback_config_hash, t.from_config_hash]) as hash
      where b.uid = any($1::uuid[]) and (o.closed_at is null or a.host is not null and a.finished_at is null
        or a.phase is distinct from 'succeeded' and greatest(o.closed_at, a.finished_at) > b.seen_at - interval '1 min'
        or o.sent_at > b.seen_at)
      group by b.uid`,
    [agents.map(({ uid }) => uid)],
  );
  return new Map(rows.map((row) => [row.uid, row]));
}

async function pauseAffected(tx: Db, signs: readonly HostSign[], now: Date): Promise<void> {
  const before = await readFindings(tx);
  await tx.query(
    `insert into restore_signs (host, fleet, kind, detail)
     select distinct on (host) * from jsonb_to_recordset($1) as s(host uuid, fleet text, kind text, detail text)
      order by host, kind = 'restart'
     on conflict (host) do update set kind = excluded.kind, detail = excluded.detail where excluded.kind <> 'restart'`,
    [jsonb(signs)],
  );
  await tx.query(
    `insert into restore_signs (host, fleet, kind, detail)
     select distinct on (fleet) host, fleet, 'gap', $2 from restore_baselines where fleet = any($1::text[]) and not is_continuous
     on conflict (host) do nothing`,
    [
      fleetsWithGaps(await readFindings(tx)),
      "its hosts sent reports that the database has no record of, and hosts of other fleets are ahead",
    ],
  );
  const findings = await readFindings(tx);
  const evidence = installationEvidence(findings, await readFleetsWithHosts(tx));
  if (evidence !== undefined) return pauseInstallation(tx, evidence, now);
  const details = new Map(findings.signs.flatMap(({ fleets, detail }) => fleets.map((it) => [it, detail] as const)));
  for (const [fleet, detail] of details) {
    const held = fleetPauseScope(findings, fleet);
    if (held !== fleetPauseScope(before, fleet))
      await pauseFleet(tx, { fleet, evidence: detail, withCatchUp: held === "everything" }, now);
  }
}
