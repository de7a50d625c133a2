/** Runs the data flow checks that are due. A check is due when its host's next report is, so idle time costs nothing. */
import { FLOW_TIMING } from "../../domain/data-flow/summary.ts";
import { hadTraffic } from "../../domain/data-flow/gate/baseline.ts";
import { checkHost, type HostFacts } from "../../domain/data-flow/gate/check-host.ts";
import { lookbackMs, watchEveryMs } from "../../domain/data-flow/gate/timing.ts";
import type { ComparisonSamples } from "../../domain/data-flow/gate/comparison-hosts.ts";
import { MAX_COMPARISON_HOSTS } from "../../domain/data-flow/gate/timing.ts";
import { figuresOf } from "../../domain/data-flow/gate/figures.ts";
import { checkNextHosts, type Reports } from "../../domain/data-flow/gate/next-hosts.ts";
import { obstacleOnHost } from "../../domain/data-flow/gate/return-obstacles.ts";
import { withSharers } from "../../domain/data-flow/rules/shared-sources.ts";
import { endCheck, isSettled } from "../../domain/data-flow/gate/flow-check.ts";
import { reportEveryMs, type FlowPolicy } from "../../domain/data-flow/gate/flow-policy.ts";
import { periodsOf } from "../../domain/data-flow/ledger.ts";
import { isFinalPhase } from "../../domain/rollout/phases.ts";
import { transaction, type Db, type Pool } from "../../store/database.ts";
import {
  nextCheckMs,
  readDueChecks,
  reopenRegressed,
  writeChecks,
  type CheckResult,
  type DueCheck,
} from "../../store/data-flow/flow-checks.ts";
import {
  readComparisonHosts,
  readPeers,
  writeComparisonFigures,
  type ComparisonFigures,
  type ComparisonHost,
} from "../../store/data-flow/comparison-hosts.ts";
import { readFlowSamples } from "../../store/data-flow/flow-reports.ts";
import { markMoved, markTested, readStreams } from "../../store/data-flow/flow-streams.ts";
import { changeRollout } from "../../store/rollout/rollout-state.ts";
import { readRollout, readWaves, type RolloutRow, type WaveRow } from "../../store/rollout/rollouts.ts";
import { measureServices } from "./measure-services.ts";
import { linkedHostsOf, prepareChecks, sharersOf, type Prepared } from "../../store/data-flow/prepare-checks.ts";
import { watchHosts } from "./start-flow-checks.ts";
import { serviceKey, type ServiceResult } from "../../domain/data-flow/services/result.ts";
import {
  readArrivals,
  readDeliveredServices,
  writeDeliveredServices,
  type Delivery,
} from "../../store/data-flow/flow-services.ts";
import { updateLastSeen } from "../../store/data-flow/services-last-seen.ts";
import { mayHaveMoved, type KnownServices } from "../../domain/data-flow/rules/services/compare.ts";

export type FlowPass = {
  /** Hosts whose attempt must be evaluated again. */
  changed: string[];
  /** Whether any check changed state, which may change the wave's decision. */
  hasNews: boolean;
  /** Null: no check is running. */
  nextMs: number | null;
};

/** Checks per transaction. */
const CHUNK = 200;
/**
 * Due times are rounded up to this interval, so that checks share one read of the comparison hosts and one transaction.
 */
const TICK_MS = 500;

export async function checkDataFlow(pool: Pool, known: RolloutRow, now: Date, maxChunks = Infinity): Promise<FlowPass> {
  const pass: FlowPass = { changed: [], hasNews: false, nextMs: null };
  // A catch-up follows the policy in Git, so it can have checks that began under an earlier one.
  if (known.policy.dataFlow === undefined && known.kind !== "catch_up") return pass;
  for (let chunks = 0; ; chunks += 1) {
    pass.nextMs = await nextCheckMs(pool, known);
    if (pass.nextMs === null || pass.nextMs > now.getTime() || chunks >= maxChunks) return pass;
    // A resume may have changed the policy.
    const row = await readRollout(pool, known.fleet, known.n);
    const policy = row?.policy.dataFlow;
    const due = await readDueChecks(pool, known, now, CHUNK);
    if (row === undefined || due.length === 0) return pass;
    const waves = await readWaves(pool, row.fleet, row.n);
    const batch =
      policy === undefined ? endChecks(due) : await runChecks(pool, { row, waves, policy, nowMs: now.getTime() }, due);
    const hasNews = batch.results.some(({ from, check }) => from.check.state !== check.state);
    const written = await write(pool, row, batch, hasNews, now);
    pass.changed.push(...written.changed);
    pass.hasNews ||= hasNews || written.hasTested;
    for (const [everyMs, group] of Map.groupBy(batch.watched, ([, ms]) => ms))
      await watchHosts(
        pool,
        group.map(([host]) => host),
        everyMs,
      );
  }
}

type Scope = { row: RolloutRow; waves: readonly WaveRow[]; policy: FlowPolicy; nowMs: number };
/** `watched`: how often each host should report. `delivered`: the first host that was known to deliver each service. */
type Batch = {
  results: CheckResult[];
  figures: ComparisonFigures[];
  watched: Map<string, number>;
  delivered: Map<string, string>;
};

const waveOf = ({ waves }: Pick<Scope, "waves">, { wave }: DueCheck): WaveRow | undefined =>
  waves.find(({ k }) => k === wave);

function endChecks(over: readonly DueCheck[]): Batch {
  const results = over.map((from) => ({ from, check: endCheck(from.check), after: null, nextMs: null }));
  return { results, figures: [], watched: new Map(), delivered: new Map() };
}

async function runChecks(db: Pool, scope: Scope, due: readonly DueCheck[]): Promise<Batch> {
  const { policy, nowMs } = scope;
  const { over = [], waiting = [], running = [] } = Object.groupBy(due, (it) => stageOf(it, scope));
  const batch = endChecks(over);
  for (const from of waiting)
    batch.results.push({ from, check: from.check, after: null, nextMs: onTick(nowMs + reportEveryMs(policy)) });
  if (running.length === 0) return batch;
  const prepared = await prepareChecks(db, scope.row, running, nowMs);
  const groups = Map.groupBy(prepared, ({ baseline, change }) => lookbackMs(policy, baseline, change));
  const comparisonHosts = await loadComparisonHosts(db, scope, Math.max(...groups.keys()));
  let shortestMs = Infinity;
  const linked: string[] = [];
  const { delivered, knownTo } = await loadServices(db, scope, prepared);
  batch.delivered = delivered;
  for (const [forMs, group] of groups) {
    const hosts = group.flatMap((it) => [it.from.host, ...linkedHostsOf(it, nowMs)]);
    const reports = await readFlowSamples(db, hosts, nowMs - forMs);
    for (const it of group) {
      const others = comparisonHostsFor(it.from.host, comparisonHosts);
      const facts = { ...factsOf(it, reports, scope), ...knownTo(it), comparisonHosts: others };
      const { isWatched, nextMs, shownMs, ...result } = checkHost({ ...facts, check: checkNextHosts(facts, reports) });
      shortestMs = Math.min(shortestMs, shownMs);
      batch.results.push({ ...result, ...it, nextMs: onTick(nextMs) });
      if (!isWatched) continue;
      batch.watched.set(it.from.host, watchEveryMs(policy, forMs));
      linked.push(...linkedHostsOf(it, nowMs));
    }
  }
  batch.figures = comparisonHosts.flatMap((it) => comparisonFigures(it, shortestMs));
  linked.push(...(await measureServices(db, scope.row, batch.results, new Date(nowMs))));
  if (batch.watched.size > 0)
    for (const host of [...comparisonHosts.map((it) => it.host), ...linked])
      batch.watched.set(host, batch.watched.get(host) ?? reportEveryMs(policy));
  return batch;
}

type Known = { delivered: Batch["delivered"]; knownTo: (it: Prepared) => KnownServices & Pick<HostFacts, "untested"> };

/** What the rollout's other hosts have shown. */
async function loadServices(db: Db, { row, nowMs }: Scope, prepared: readonly Prepared[]): Promise<Known> {
  const open = (await readStreams(db, row)).filter(({ isTested }) => !isTested);
  const [untested, moved] = [open.map(({ key }) => key), open.flatMap(({ key, hasMoved }) => (hasMoved ? key : []))];
  const counting = prepared.flatMap(({ baseline, change }) => (baseline.services === undefined ? [] : change));
  const lastSeen = await updateLastSeen(db, row, counting, nowMs);
  const quiet = Object.entries(lastSeen ?? {}).flatMap(([key, it]) => (it.quietMs > 0 ? key : []));
  const delivered = await readDeliveredServices(db, row, [...new Set([...prepared.flatMap(serviceKeysOf), ...quiet])]);
  const missing = prepared.filter(({ baseline, from }) => mayHaveMoved({ baseline, check: from.check }));
  const offeredMs = Math.max(...missing.map(({ from }) => from.offeredAt.getTime()));
  const arrived = missing.length === 0 ? undefined : await readArrivals(db, row, offeredMs);
  return {
    delivered,
    knownTo: (it) => ({
      untested,
      moved,
      lastSeen,
      arrived: missing.includes(it) ? arrived : undefined,
      isProved: (key) => (delivered.get(key) ?? it.from.host) !== it.from.host,
    }),
  };
}

const serviceKeysOf = ({ baseline, from }: Prepared): string[] => [
  ...(baseline.services?.groups.flatMap(({ signal, services }) =>
    services.map(({ name }) => serviceKey({ signal, name })),
  ) ?? []),
  ...(from.check.services?.filter((it) => it.goneMs !== undefined).map(serviceKey) ?? []),
];

const servicesOf = (results: readonly CheckResult[], fits: (it: ServiceResult) => boolean): Delivery[] =>
  results.flatMap(
    ({ from: { host }, check }) => check.services?.filter(fits).map((it) => ({ host, key: serviceKey(it) })) ?? [],
  );

function factsOf(it: Prepared, reports: Reports, scope: Scope): Omit<HostFacts, "comparisonHosts"> {
  const [{ from, baseline, change }, { row, policy, nowMs }, { accepted }] = [it, scope, it.from.check];
  const hold = row.holds.data_flow;
  return {
    check: from.check,
    baseline,
    change,
    wave: from.wave,
    heldMs: hold && Date.parse(hold.at),
    obstacle: obstacleOnHost(from.returnTarget, row.kind === "catch_up"),
    offeredMs: from.offeredAt.getTime(),
    changedMs: from.since.getTime(),
    dueMs: from.dueAt.getTime(),
    samples: withSharers(reports.get(from.host) ?? [], sharersOf(it, reports)),
    isWaived: accepted?.isWaived === true || waveOf(scope, from)?.waivedGates.includes("data_flow") === true,
    policy: { ...policy, allowances: [...policy.allowances, ...(accepted?.allowances ?? [])] },
    nowMs,
  };
}

/** Peers are used only if no other comparison host has traffic. */
function comparisonHostsFor(host: string, all: readonly Loaded[]): Loaded[] {
  const others = all.filter((it) => it.host !== host);
  return others.some((it) => it.isPeer !== true && hadTraffic(it.baseline))
    ? others.filter(({ isPeer }) => isPeer !== true)
    : others;
}

const onTick = (atMs: number): number => Math.ceil(atMs / TICK_MS) * TICK_MS;

function stageOf(due: DueCheck, scope: Scope): "over" | "waiting" | "running" {
  const [{ check, phase, direction, isMember }, { row }] = [due, scope];
  // A check never delays a rollback or a successor. After an abort it still protects the hosts in flight.
  if (row.ending === "rollback" || row.ending === "supersede" || direction === "back" || !isMember) return "over";
  if (phase === "pending" || (isFinalPhase(phase) && phase !== "succeeded")) return "over";
  if (phase === "succeeded" && (row.ending !== null || row.finishedAt !== null)) return "over";
  // A catch-up never ends, so it watches a host only while its verdict is open and nothing else has changed it.
  if (phase === "succeeded" && row.kind === "catch_up" && (isSettled(check.state) || due.isOvertaken)) return "over";
  // After a retry, its wave has to start again.
  if (phase === "succeeded" && !["running", "baking", "ended"].includes(waveOf(scope, due)?.state ?? ""))
    return "waiting";
  // A regression stays due until its revert has begun.
  return check.state !== "regressed" && (phase === "health_wait" || phase === "succeeded") ? "running" : "waiting";
}

type Loaded = ComparisonSamples & ComparisonHost;

/** They cover the same time as the figures of the updated hosts, beside which they are shown. */
function comparisonFigures({ host, samples, fromMs, isPeer }: Loaded, forMs: number): ComparisonFigures[] {
  const recent = samples.filter(({ atMs, windowMs }) => isPeer !== true && atMs - windowMs / 2 > fromMs);
  const after = figuresOf(periodsOf(recent, forMs, 1).flat());
  return after === null ? [] : [{ host, after, atMs: recent.at(-1)?.atMs ?? 0 }];
}

async function loadComparisonHosts(db: Db, { row, nowMs }: Scope, forMs: number): Promise<Loaded[]> {
  const load = async (hosts: readonly ComparisonHost[]): Promise<Loaded[]> => {
    const samples = await readFlowSamples(
      db,
      hosts.map(({ host }) => host),
      nowMs - forMs,
    );
    return hosts.map((it) => ({ ...it, samples: samples.get(it.host) ?? [] }));
  };
  const comparisonHosts = await load(await readComparisonHosts(db, row));
  const isReporting = ({ samples }: Loaded): boolean => nowMs - (samples.at(-1)?.atMs ?? 0) <= FLOW_TIMING.staleAfterMs;
  const reporting = comparisonHosts.filter(isReporting);
  // If the only comparison host with traffic has itself been updated, its own check needs peers.
  const busy = reporting.filter(({ baseline }) => hadTraffic(baseline));
  const isEnough = busy.length > 1 || busy[0]?.isChanged === false;
  return isEnough ? reporting : [...reporting, ...(await load(await readPeers(db, row, MAX_COMPARISON_HOSTS)))];
}

async function write(
  pool: Pool,
  name: RolloutRow,
  { results, figures, delivered }: Batch,
  hasNews: boolean,
  now: Date,
): Promise<{ changed: string[]; hasTested: boolean }> {
  const changed: string[] = [];
  let hasTested = false;
  const sound = results.filter(
    ({ check, nextMs }) => isSettled(check.state) && check.waitsFromMs === null && nextMs !== null,
  );
  const added = servicesOf(sound, (it) => it.state === "delivered").filter(({ key }) => !delivered.has(key));
  const ended = servicesOf(sound, (it) => it.state === "ended");
  const tested = [
    ...sound.flatMap(({ check }) => check.delivered ?? []),
    ...[...added, ...ended].map(({ key }) => key),
  ];
  await transaction(pool, (tx) =>
    changeRollout(tx, name, now, async (row) => {
      changed.push(...(await writeChecks(tx, row, results, now)));
      await writeComparisonFigures(tx, row, figures);
      hasTested = await markTested(tx, row, [...new Set(tested)]);
      await markMoved(
        tx,
        row,
        servicesOf(results, (it) => it.state === "moved").map(({ key }) => key),
      );
      await writeDeliveredServices(
        tx,
        row,
        added,
        servicesOf(results, (it) => it.basis !== undefined),
      );
      const regressed = results.filter(({ check, nextMs }) => check.state === "regressed" && nextMs !== null);
      if (row.ending === null)
        changed.push(
          ...(await reopenRegressed(
            tx,
            row,
            regressed.map(({ from }) => from.host),
            now,
          )),
        );
      return (hasNews || hasTested || changed.length > 0) && "steps";
    }),
  );
  return { changed, hasTested };
}
