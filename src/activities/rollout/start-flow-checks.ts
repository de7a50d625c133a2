/** Records the baselines of hosts that were just offered a change, and of their wave's comparison hosts. */
import {
  BASELINE_MS,
  baselineOf,
  hadTraffic,
  NO_BASELINE,
  type Baseline,
  wasFailing,
  HISTORY_MS,
} from "../../domain/data-flow/gate/baseline.ts";
import { chooseBaseline } from "../../domain/data-flow/gate/choose-baseline.ts";
import { MAX_COMPARISON_HOSTS } from "../../domain/data-flow/gate/timing.ts";
import { startCheck } from "../../domain/data-flow/gate/flow-check.ts";
import { reportEveryMs } from "../../domain/data-flow/gate/flow-policy.ts";
import type { Db } from "../../store/database.ts";
import { readAccepted } from "../../store/data-flow/catch-up-flow.ts";
import { insertChecks, readHostPasts, type NewCheck } from "../../store/data-flow/flow-checks.ts";
import {
  dropComparisonHosts,
  findComparisonHosts,
  insertComparisonHosts,
  type ComparisonHost,
  type WaveName,
} from "../../store/data-flow/comparison-hosts.ts";
import { readFlowSamples, readLatestFlow } from "../../store/data-flow/flow-reports.ts";
import { watchFlow } from "../../store/data-flow/flow-watches.ts";
import type { RolloutRow } from "../../store/rollout/rollouts.ts";
import { forgetServicePasts } from "../../store/data-flow/flow-services.ts";

export const watchHosts = (db: Db, hosts: readonly string[], everyMs: number): Promise<void> =>
  watchFlow(db, hosts, { forMs: 60_000, everyMs });

/** A long history costs four times as much to read, so only the first wave gets one. */
const pastMs = (wave: number | null): number => (wave === 0 ? HISTORY_MS : BASELINE_MS);

async function newChecks(tx: Db, row: RolloutRow, hosts: readonly string[], now: Date): Promise<NewCheck[]> {
  const nowMs = now.getTime();
  const history = await readFlowSamples(tx, hosts, nowMs - pastMs(row.wave));
  const latest = await readLatestFlow(tx, hosts);
  const pasts = await readHostPasts(tx, row.fleet, hosts);
  const accepted = row.kind === "catch_up" ? await readAccepted(tx, row, hosts) : undefined;
  const checks = hosts.map((host) => {
    const past = pasts.get(host);
    const measured = baselineOf(history.get(host) ?? [], nowMs, past?.unchangedFromMs ?? -Infinity);
    // The change may bring the metrics back, and a total loss needs no baseline.
    const fresh = measured ?? (latest.has(host) ? NO_BASELINE : undefined);
    const baseline = past && chooseBaseline(fresh, past, nowMs);
    return { host, baseline: baseline ?? null, check: startCheck(baseline, latest.get(host), accepted?.get(host)) };
  });
  await forgetServicePasts(
    tx,
    row,
    hosts.filter((it) => pasts.get(it)?.earlier?.baseline?.services !== undefined),
  );
  return checks;
}

/** Call it in the transaction that began these forward attempts. */
export async function startFlowChecks(tx: Db, row: RolloutRow, hosts: readonly string[], now: Date): Promise<void> {
  const policy = row.policy.dataFlow;
  if (hosts.length === 0 || policy === undefined) return;
  const checks = await newChecks(tx, row, hosts, now);
  await insertChecks(tx, row, checks, now);
  if (row.wave === null) return;
  const wave = { fleet: row.fleet, n: row.n, k: row.wave };
  const left = await dropComparisonHosts(tx, wave, hosts);
  const watched = checks.filter(({ check }) => check.state === "checking");
  const like = checks.flatMap(({ baseline }) => baseline ?? []);
  if (like.length > 0 && left <= MAX_COMPARISON_HOSTS / 2)
    await insertComparisonHosts(
      tx,
      wave,
      await chooseComparisonHosts(tx, wave, MAX_COMPARISON_HOSTS - left, like, now),
    );
  await watchHosts(
    tx,
    watched.map(({ host }) => host),
    reportEveryMs(policy),
  );
}

async function chooseComparisonHosts(
  tx: Db,
  wave: WaveName,
  count: number,
  like: readonly Baseline[],
  now: Date,
): Promise<ComparisonHost[]> {
  const fromMs = now.getTime();
  // Read extra candidates, because some have no traffic.
  const candidates = await findComparisonHosts(tx, wave, {
    like,
    now,
    limit: 5 * MAX_COMPARISON_HOSTS,
  });
  const history = await readFlowSamples(
    tx,
    candidates.map(({ host }) => host),
    fromMs - pastMs(wave.k),
  );
  const comparisonHosts = candidates.flatMap((candidate) => {
    const baseline = baselineOf(history.get(candidate.host) ?? [], fromMs);
    if (baseline === undefined) return [];
    // A host that has the change and fails already would make a loss look like an outage.
    return candidate.isChanged && wasFailing(baseline) ? [] : [{ ...candidate, fromMs, baseline }];
  });
  // An idle host shows nothing until the senders of a restarted host move to it.
  const idleLast = comparisonHosts.toSorted((a, b) => Number(hadTraffic(b.baseline)) - Number(hadTraffic(a.baseline)));
  return idleLast.slice(0, count);
}
