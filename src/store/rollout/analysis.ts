/** The analysis checks of waves. Write them with the rollout's row locked. */
import { checksOfWave, freezeCheck } from "../../domain/rollout/analysis/checks.ts";
import { isHolding, overrideChecks, startCheck, type StartedCheck } from "../../domain/rollout/analysis/progress.ts";
import type { Db } from "../database.ts";
import { readCurrentSpec } from "../gitops/kept-policies.ts";
import { jsonb } from "../jsonb.ts";
import { readRollout, readWaves, type RolloutRow } from "./rollouts.ts";
import type { RolloutName } from "./rollout-name.ts";

export async function writeChecks(
  tx: Db,
  { fleet, n }: RolloutName,
  k: number,
  checks: readonly StartedCheck[],
): Promise<void> {
  const text = "update waves set analysis = $4 where fleet = $1 and n = $2 and k = $3";
  await tx.query(text, [fleet, n, k, jsonb(checks)]);
}

/** For `resume`: overrides the checks that hold the rollout. */
export async function overrideHoldingChecks(tx: Db, name: RolloutName): Promise<void> {
  for (const { k, state, analysis } of await readWaves(tx, name.fleet, name.n))
    if ((state === "baking" || state === "ended") && analysis !== null)
      await writeChecks(tx, name, k, overrideChecks(analysis));
}

/**
 * For `retry`: replaces each check with the one of the same name that is in Git now. Removed checks stay, and can only
 * be overridden by `resume` with a reason.
 */
export async function refreshChecks(tx: Db, { fleet, n, policy }: RolloutRow): Promise<void> {
  if (policy.waves.every(({ analysis }) => analysis === undefined)) return;
  const spec = await readCurrentSpec(tx, fleet, policy.name);
  const waves = policy.waves.map(({ analysis, ...wave }) => {
    const written = spec?.waves.find(({ name }) => name === wave.name)?.analysis?.map(freezeCheck);
    return { ...wave, analysis: analysis?.map((check) => written?.find(({ name }) => name === check.name) ?? check) };
  });
  await tx.query("update rollouts set policy = jsonb_set(policy, '{waves}', $3) where fleet = $1 and n = $2", [
    fleet,
    n,
    jsonb(waves),
  ]);
}

/**
 * Call this when hosts are retried. Restarts the analysis of every wave that has not ended, runs again, or holds the
 * rollout.
 */
export async function resetChecks(tx: Db, { fleet, n }: RolloutName, now: Date): Promise<void> {
  await tx.query(
    "update waves set analysis = null where fleet = $1 and n = $2 and state <> 'ended' and analysis is not null",
    [fleet, n],
  );
  const [row, waves] = [await readRollout(tx, fleet, n), await readWaves(tx, fleet, n)];
  for (const { k, analysis } of waves)
    if (row !== undefined && analysis?.some(isHolding) === true)
      await writeChecks(
        tx,
        row,
        k,
        checksOfWave(row.policy, waves, k).map((check) => startCheck(check, now.getTime())),
      );
}

/** The next measurement of each check in the ended waves of open rollouts, or of one rollout. The earliest comes first. */
export async function readLateMeasurements(
  db: Db,
  only?: RolloutName,
): Promise<(RolloutName & { k: number; check: string; dueMs: number })[]> {
  const { rows } = await db.query<RolloutName & { k: number; check: string; dueMs: number }>(
    `select r.fleet, r.n, w.k, c.name as check, c."dueMs"
       from rollouts r join waves w using (fleet, n) cross join jsonb_to_recordset(w.analysis) as c(name text, "dueMs" float8)
      where r.finished_at is null and r.n > 0 and r.ending is null and not r.holds ?| '{no_evidence,data_flow}' and c."dueMs" is not null
        ${only === undefined ? "" : "and r.fleet = $1 and r.n = $2"}
        and w.state = 'ended' and not exists (select from waves g where (g.fleet, g.n) = (r.fleet, r.n) and g.grace_since is not null and g.recount_at is null)
      order by c."dueMs"`,
    only === undefined ? [] : [only.fleet, only.n],
  );
  return rows;
}

export type UpdatedHost = { uid: string; name: string; version: string };

/** The hosts that wave `k` has updated and that are still in the fleet, with the versions that they report. */
export async function readUpdatedHosts(db: Db, { fleet, n }: RolloutName, k: number): Promise<UpdatedHost[]> {
  const { rows } = await db.query<UpdatedHost>(
    `select t.host as uid, t.host_name as name, coalesce(c.version, '') as version
       from targets t join attempts a using (fleet, n, host, attempt) join agents c on c.uid = t.host
      where t.fleet = $1 and t.n = $2 and a.wave = $3 and a.direction = 'forward' and a.phase = 'succeeded'
        and (select w.fleet = t.fleet from wanted w where w.host = t.host)
      order by t.ord`,
    [fleet, n, k],
  );
  return rows;
}
