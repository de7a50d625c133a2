/** Runs the observations that are due. They outlast a short rollout, so no workflow drives them. */
import { OBSERVATION, observeHost } from "../../domain/data-flow/delivery/observation.ts";
import { checkNextHosts } from "../../domain/data-flow/gate/next-hosts.ts";
import { lookbackMs, watchEveryMs } from "../../domain/data-flow/gate/timing.ts";
import { withSharers } from "../../domain/data-flow/rules/shared-sources.ts";
import { serviceKey } from "../../domain/data-flow/services/result.ts";
import { FLOW_TIMING } from "../../domain/data-flow/summary.ts";
import type { ComparisonHost } from "../data-flow/comparison-hosts.ts";
import { readFlowSamples } from "../data-flow/flow-reports.ts";
import { readArrivals } from "../data-flow/flow-services.ts";
import { updateLastSeen } from "../data-flow/services-last-seen.ts";
import { mayHaveMoved } from "../../domain/data-flow/rules/services/compare.ts";
import { watchFlow } from "../data-flow/flow-watches.ts";
import { linkedHostsOf, prepareChecks, sharersOf, type Prepared } from "../data-flow/prepare-checks.ts";
import { transaction, type Pool } from "../database.ts";
import { announce } from "../rollout/announce.ts";
import { noteApprovalNeeded } from "../notify/notify-rollout.ts";
import { setNeedsSignal } from "../rollout/open-rollouts.ts";
import { recordUnheldProblem } from "../rollout/recorded-problems.ts";
import { readRollout, readWaves, type RolloutRow } from "../rollout/rollouts.ts";
import { claimObservations, readObservations, writeObservation, type Observation } from "./observations.ts";

const { policy } = OBSERVATION;

export async function observeRollouts(pool: Pool, now: Date, hasTime = (): boolean => true): Promise<void> {
  while (hasTime()) {
    const claimed = await claimObservations(pool, now);
    const row = claimed[0] && (await readRollout(pool, claimed[0].fleet, claimed[0].n));
    if (row === undefined) return;
    await observeRollout(pool, row, new Set(claimed.map(({ host }) => host)), now);
  }
}

async function observeRollout(pool: Pool, row: RolloutRow, due: ReadonlySet<string>, now: Date): Promise<void> {
  const [all, nowMs, running] = [await readObservations(pool, row), now.getTime(), [] as Observation[]];
  for (const it of all.filter(({ host }) => due.has(host))) {
    // As with the gate, the end of the rollout ends a check that has found nothing.
    const isDone = row.finishedAt !== null && it.verdict === null;
    if (isDone || it.isOvertaken || !it.isMember) await writeObservation(pool, it, null);
    else if (it.phase === "health_wait" || it.phase === "succeeded") running.push(it);
    else
      await writeObservation(pool, it, {
        check: it.check,
        verdict: it.verdict,
        nextMs: nowMs + FLOW_TIMING.fastEveryMs,
      });
  }
  let hasNews = false;
  for (const it of await prepareChecks(pool, row, running, nowMs)) {
    const result = await observe(pool, row, it, all, nowMs);
    await writeObservation(pool, it.from, { ...it, ...result });
    hasNews ||= result.verdict !== all.find((one) => one === it.from)?.verdict;
  }
  if (hasNews) await announceVerdicts(pool, row, now);
}

/** Once no unchanged host is left, those that have passed tell an outage from a loss of one host. */
function comparisonHostsOf(host: string, all: readonly Observation[]): ComparisonHost[] {
  const { others = [] } = all.find((it) => it.host === host) ?? {};
  if (others.length > 0) return others;
  return all
    .filter((it) => it.host !== host && ["passed", "suspect", "backend"].includes(it.check.state))
    .slice(0, OBSERVATION.comparisonHosts)
    .map((it) => ({ host: it.host, baseline: it.baseline, isChanged: true, isPeer: true, fromMs: it.since.getTime() }));
}

async function observe(
  pool: Pool,
  row: RolloutRow,
  it: Prepared,
  all: readonly Observation[],
  nowMs: number,
): Promise<ReturnType<typeof observeHost>> {
  const { from, baseline, change } = it;
  const [others, forMs, offeredMs] = [
    comparisonHostsOf(from.host, all),
    lookbackMs(policy, baseline, change),
    from.offeredAt.getTime(),
  ];
  const hosts = [from.host, ...others.map(({ host }) => host), ...linkedHostsOf(it, nowMs)];
  const reports = await readFlowSamples(pool, hosts, nowMs - forMs);
  const proved = all.flatMap(({ host, check }) =>
    host !== from.host && check.state === "passed" ? (check.services ?? []) : [],
  );
  const facts = {
    check: from.check,
    baseline,
    change,
    policy,
    nowMs,
    offeredMs,
    changedMs: from.check.fromMs ?? from.since.getTime(),
    isWaived: false,
    samples: withSharers(reports.get(from.host) ?? [], sharersOf(it, reports)),
    comparisonHosts: others.map((one) => ({ ...one, samples: reports.get(one.host) ?? [] })),
    arrived: mayHaveMoved({ baseline, check: from.check }) ? await readArrivals(pool, row, offeredMs) : undefined,
    lastSeen: await updateLastSeen(pool, row, baseline.services === undefined ? [] : [change], nowMs),
    isProved: (key: string) => proved.some((one) => one.state === "delivered" && serviceKey(one) === key),
  };
  const succeededForMs = row.state === "succeeded" ? nowMs - (row.finishedAt?.getTime() ?? nowMs) : null;
  const result = observeHost({ ...facts, check: checkNextHosts(facts, reports) }, succeededForMs);
  if (result.isWatched) await watchFlow(pool, hosts, { forMs: 60_000, everyMs: watchEveryMs(policy, forMs) });
  return result;
}

/** Whoever was asked for an approval hears of a loss, and the history of an open rollout shows it. */
const announceVerdicts = (pool: Pool, { fleet, n }: RolloutRow, now: Date): Promise<void> =>
  transaction(pool, async (tx) => {
    const row = await readRollout(tx, fleet, n, "update");
    if (row === undefined) return;
    const wave = (await readWaves(tx, fleet, n)).find(({ state }) => state === "waiting_approval");
    if (wave !== undefined && row.ending === null) await noteApprovalNeeded(tx, row, wave, now);
    const isRecorded = row.finishedAt === null && row.ending === null && (await recordUnheldProblem(tx, row, now));
    // Between waves, no watcher would report the decision.
    if (isRecorded) await setNeedsSignal(tx, row, true);
    await announce(tx, fleet, n, row.state, "steps");
  });
