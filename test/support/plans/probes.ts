/** Calls of the store whose plans depend on the size of a fleet, for the rows of `seedBusyFleet`. */
import { loadAgents } from "../../../src/store/agent/agents.ts";
import { readAbsences, readExpired, readReturned, recordDepartures } from "../../../src/store/agent/departures.ts";
import { readDownloadables } from "../../../src/store/artifact/downloads.ts";
import type { Db, Pool } from "../../../src/store/database.ts";
import { findFullDisks } from "../../../src/store/diagnostics/full-disks.ts";
import { readOfferReferences } from "../../../src/store/diagnostics/offer-references.ts";
import { readPendingChanges, storeReports } from "../../../src/store/diagnostics/references.ts";
import { retryResolved } from "../../../src/store/diagnostics/retry-resolved.ts";
import { countByCommit } from "../../../src/store/fleet/applied-configs.ts";
import { readAgentsOf } from "../../../src/store/fleet/desired-state.ts";
import { countGaps } from "../../../src/store/fleet/fleet-gaps.ts";
import { readDueChecks, readHostPasts } from "../../../src/store/data-flow/flow-checks.ts";
import { readComparisonHosts } from "../../../src/store/data-flow/comparison-hosts.ts";
import { countStarted } from "../../../src/store/data-flow/linked-hosts.ts";
import { readResultsOfSenders } from "../../../src/store/flow-graph/graph-hosts.ts";
import { readForecastCounts } from "../../../src/store/data-flow/forecasts.ts";
import { readGateFacts, readWaveFlows } from "../../../src/store/data-flow/wave-flow.ts";
import {
  pruneCatchUpAttempts,
  pruneCatchUpTargets,
  pruneForgottenTargets,
} from "../../../src/store/history/prune-catch-ups.ts";
import { pruneRollouts } from "../../../src/store/history/prune-rollouts.ts";
import { withOpenOffers, readUnsentOffers } from "../../../src/store/offer/offers-delivery.ts";
import { closeWithdrawals } from "../../../src/store/offer/offers.ts";
import { withdrawUnsentOffers } from "../../../src/store/offer/withdraw-offers.ts";
import { dataFlow } from "../../../src/domain/gitops/kinds/data-flow.ts";
import { freezeFlowPolicy } from "../../../src/domain/data-flow/gate/flow-policy.ts";
import { blocker } from "../../../src/domain/rollout/blockers.ts";
import { advanceAttempts } from "../../../src/activities/rollout/advance-attempts.ts";
import { offerBatch } from "../../../src/activities/rollout/open-offers.ts";
import { readEarlier } from "../../../src/store/plan/plan-history.ts";
import { readFleetsOfTargets, readRollingHosts } from "../../../src/store/plan/plan-marks.ts";
import { readLateMeasurements, readUpdatedHosts } from "../../../src/store/rollout/analysis.ts";
import { readInFlight } from "../../../src/store/rollout/attempts.ts";
import {
  countDepartures,
  countRemaining,
  dropLostTargets,
  readRolloutsWithDeparted,
  releaseDeparted,
} from "../../../src/store/rollout/departed-targets.ts";
import { readEvidence } from "../../../src/store/rollout/evidence.ts";
import { readDowngrades, readOrigins } from "../../../src/store/rollout/host-history.ts";
import { findOutdatedWatches, readUnwellHosts, updateWatches } from "../../../src/store/rollout/host-watches.ts";
import { readNeeded } from "../../../src/store/rollout/needed-artifacts.ts";
import { openRollouts, endedWithHostsInFlight, unwatchedRollouts } from "../../../src/store/rollout/open-rollouts.ts";
import { readTurnover } from "../../../src/store/rollout/refill-wave.ts";
import { markReversible, readRollbackBuilds } from "../../../src/store/rollout/rollback-archives.ts";
import { endRolloutRow } from "../../../src/store/rollout/rollout-end.ts";
import { readRollout, readWaves, type RolloutRow, type WaveRow } from "../../../src/store/rollout/rollouts.ts";
import { readSlots } from "../../../src/store/rollout/slots.ts";
import { findWaitingHosts, readNextHosts, readWaitingHosts } from "../../../src/store/admission/waiting-hosts.ts";
import { applyControl } from "../../../src/store/rollout/controls.ts";
import { assignWave, readCandidates } from "../../../src/store/rollout/targets.ts";
import { readMembers } from "../../../src/store/rollout/wave-hosts.ts";
import { changeAttempts } from "../../../src/store/attempts/write-attempts.ts";
import { readNextWave } from "../../../src/store/views/next-wave.ts";
import { readDueHosts } from "../../../src/store/views/stalled-hosts.ts";
import { countUntouched } from "../../../src/store/views/untouched-hosts.ts";
import { FLEET, OPEN, REPORT, VERSION } from "./busy-fleet.ts";

/** `batch` and `offers` are a few hosts in flight, and their offers; `waiting` are a few pending hosts. */
type Scene = {
  row: RolloutRow;
  wave: WaveRow;
  all: string[];
  batch: string[];
  offers: string[];
  waiting: string[];
  artifact: string;
  now: Date;
};
/** `pool` stays in one transaction, which is rolled back. */
export type Probe = (pool: Pool, scene: Scene) => Promise<unknown>;

const BATCH = 10;
const WAVE = { fleet: FLEET, n: OPEN, k: 0, direction: "forward" } as const;

export async function readScene(db: Db): Promise<Scene> {
  const [row, [wave]] = [await readRollout(db, FLEET, OPEN), await readWaves(db, FLEET, OPEN)];
  const { rows } = await db.query<Pick<Scene, "all" | "batch" | "offers" | "waiting" | "artifact">>(
    `select array(select host from wanted) as all, array_agg(host) as batch, array_agg(id) as offers, (select id from artifacts) as artifact,
        array(select host from attempts where n = ${OPEN} and phase = 'pending' order by host limit ${BATCH}) as waiting
       from (select host, id from offers where closed_at is null order by host limit ${BATCH}) o`,
  );
  if (row === undefined || wave === undefined || rows[0] === undefined) throw new Error("the fleet is not seeded");
  return { ...rows[0], row, wave, now: new Date() };
}

const tomorrow = (now: Date): Date => new Date(now.getTime() + 86_400_000);

/** These run for each batch of hosts, so their work must not grow with the fleet. */
export const BATCH_PROBES: Record<string, Probe> = {
  loadAgents: (db, { batch }) => loadAgents(db, batch, "replica"),
  recordDepartures: (db, { batch, now }) => recordDepartures(db, batch, now),
  readDownloadables: (db, { batch, artifact }) =>
    readDownloadables(
      db,
      batch.map((agent) => ({ agent, artifact })),
    ),
  findFullDisks: (db, { batch }) => findFullDisks(db, batch),
  readOfferReferences: (db, { offers }) => readOfferReferences(db, offers),
  storeReports: (db, { batch }) => storeReports(db, new Map(batch.map((uid) => [uid, REPORT]))),
  changeAttempts: (db, { row, batch, now }) => changeAttempts(db, row, batch, { is: "offer_withdrawn" }, now),
  readHostPasts: (db, { batch }) => readHostPasts(db, FLEET, batch),
  readComparisonHosts: (db, { row }) => readComparisonHosts(db, row),
  readDueChecks: (db, { row, now }) => readDueChecks(db, row, now, BATCH),
  pruneForgottenTargets: (db, { batch }) => pruneForgottenTargets(db, batch),
  withOpenOffers: (db, { batch }) => withOpenOffers(db, batch),
  closeWithdrawals: (db, { now }) => closeWithdrawals(db, now),
  readRollingHosts: (db, { batch }) => readRollingHosts(db, batch),
  readUnsentOffers: (db, { row, batch }) => readUnsentOffers(db, row, batch),
  readWaitingHosts: (db, { row, waiting, now }) =>
    readWaitingHosts(db, { ...row, policy: { ...row.policy, dataFlow: DATA_FLOW } }, waiting, now),
  readLateMeasurements: (db) => readLateMeasurements(db),
  readInFlight: (db, { batch }) => readInFlight(db, FLEET, OPEN, batch),
  readCandidates: (db, { row, batch }) => readCandidates(db, row, batch),
  findWaitingHosts: (db, { row, now }) =>
    findWaitingHosts(db, row, { ...WAVE, intents: ["forward"], limit: BATCH, isOrdered: false }, now),
  findLikelyHosts: (db, { row, waiting: among, now }) =>
    findWaitingHosts(db, row, { ...WAVE, intents: ["forward"], limit: BATCH, isOrdered: true, among }, now),
  readEvidence: (db, { row }) => readEvidence(db, row, 0),
  readDowngrades: (db, { batch }) => readDowngrades(db, batch),
  readOrigins: (db, { batch }) => readOrigins(db, batch),
  findOutdatedWatches: (db, { batch, now }) => findOutdatedWatches(db, now, batch),
  updateWatches: (db, { row, batch, now }) => updateWatches(db, row, now, batch),
  openRollouts: (db, { now }) => openRollouts(db, now),
  endedWithHostsInFlight: (db) => endedWithHostsInFlight(db),
  unwatchedRollouts: (db, { now }) => unwatchedRollouts(db, now),
};

/** These may read every host a few times. */
export const FLEET_PROBES: Record<string, Probe> = {
  loadAgents: (db, { all }) => loadAgents(db, all, "replica"),
  readAbsences: (db) => readAbsences(db),
  readReturned: (db) => readReturned(db),
  readExpired: (db, { now }) => readExpired(db, tomorrow(now), BATCH),
  readPendingChanges: (db) => readPendingChanges(db, FLEET, OPEN),
  retryResolved: (db, { now }) => retryResolved(db, now),
  countByCommit: (db) => countByCommit(db, FLEET),
  readAgentsOf: (db) => readAgentsOf(db, { fleets: [FLEET] }),
  countGaps: async (db, { now }) => {
    await db.query("update rollouts set finished_at = now() where n > 0");
    return countGaps(db, now);
  },
  readHostPasts: (db, { all }) => readHostPasts(db, FLEET, all),
  readGateFacts: (db) => readGateFacts(db, { fleet: FLEET, n: OPEN, k: 0, bakeUntil: null }),
  readForecastCounts: (db) => readForecastCounts(db, { fleet: FLEET, n: OPEN }),
  readWaveFlows: (db, { row }) => readWaveFlows(db, { ...row, policy: { ...row.policy, dataFlow: DATA_FLOW } }),
  pruneCatchUpAttempts: async (db, { now }) => {
    await db.query("update rollouts set failures_from = $1 where n = 0", [tomorrow(now)]);
    return pruneCatchUpAttempts(db, tomorrow(now), 1_000);
  },
  pruneCatchUpTargets: (db, { now }) => pruneCatchUpTargets(db, tomorrow(now), 1_000),
  pruneRollouts: async (db, { now }) => {
    // Retention can prune the first rollout only after two later ones have succeeded.
    await db.query(`update rollouts set state = 'succeeded', finished_at = now() where n = ${OPEN}`);
    await db.query(
      `insert into rollouts select (jsonb_populate_record(r, '{"n": ${OPEN + 1}}')).* from rollouts r where n = ${OPEN}`,
    );
    return pruneRollouts(db, tomorrow(now), 1);
  },
  withdrawUnsentOffers: (db, { row, now }) => withdrawUnsentOffers(db, row, [blocker("operator", "rollout")], now),
  offerBatch: async (db, { now }) => {
    const tx = await db.connect();
    return offerBatch(tx, WAVE, BATCH, now, async () => null);
  },
  advanceAttempts: (db, { now }) => advanceAttempts(db, FLEET, OPEN, tomorrow(now)),
  countStarted: (db) => countStarted(db, WAVE, 0, 0),
  readResultsOfSenders: (db) => readResultsOfSenders(db, [WAVE.fleet]),
  readNextHosts: (db) => readNextHosts(db, WAVE, BATCH),
  readEarlier: async (db, { row }) => {
    await db.query(`update rollouts set state = 'aborted' where n = ${OPEN}`);
    return readEarlier(db, [row]);
  },
  readFleetsOfTargets: (db) => readFleetsOfTargets(db, [`${FLEET}/${OPEN}`]),
  readRollingHosts: (db, { all }) => readRollingHosts(db, all),
  readUpdatedHosts: (db, { row }) => readUpdatedHosts(db, row, 0),
  readInFlight: (db, { all }) => readInFlight(db, FLEET, OPEN, all),
  countDepartures: (db, { row, batch, now }) => countDepartures(db, row, batch, now),
  countRemaining: (db, { row, all }) => countRemaining(db, row, all.length),
  readRolloutsWithDeparted: (db, { now }) => readRolloutsWithDeparted(db, now),
  releaseDeparted: (db, { row, now }) => releaseDeparted(db, row, now),
  readOrigins: (db, { all }) => readOrigins(db, all),
  findOutdatedWatches: (db, { now }) => findOutdatedWatches(db, now),
  updateWatches: (db, { row, now }) => updateWatches(db, row, now),
  readUnwellHosts: (db, { row, now }) => readUnwellHosts(db, row, now),
  readNeeded: (db, { row }) => readNeeded(db, { ...row, distribution: BUILD.distribution }),
  readTurnover: (db, { row, wave, now }) => readTurnover(db, row, wave, now),
  readRollbackBuilds: async (db) => {
    await db.query("update rollouts set distribution = $1", [BUILD.distribution]);
    return readRollbackBuilds(db, { n: OPEN });
  },
  markReversible: async (db, { now }) => {
    await db.query("update rollouts set distribution = $1", [BUILD.distribution]);
    return markReversible(db, BUILD, now);
  },
  endRolloutRow: (db, { now }) => endRolloutRow(db, FLEET, OPEN, "succeeded", "done", now),
  assignWave: (db, { all }) => assignWave(db, FLEET, OPEN, 0, all),
  rollback: (db, { now }) =>
    applyControl(db, { fleet: FLEET, n: OPEN, control: "rollback", principal: "ada", via: "api", key: "1" }, now),
  readSlots: (db, { row }) => readSlots(db, row),
  readMembers: (db, { row, now }) => readMembers(db, { ...row, isEphemeral: true }, now),
  dropLostTargets: (db, { row }) => dropLostTargets(db, row),
  readNextWave: (db, { row, now }) => readNextWave(db, row, now),
  readDueHosts: (db, { row }) => readDueHosts(db, row, 20),
  countUntouched: (db, { row }) => countUntouched(db, row),
};

const BUILD = { distribution: "otelcol-contrib", version: VERSION, os: "linux", arch: "amd64" };
const DATA_FLOW = freezeFlowPolicy(dataFlow.parse({}));

/** Runs `work` with a pool that is one connection in one transaction, and undoes its changes. */
export async function withRollback<T>(pool: Pool, work: (single: Pool) => Promise<T>): Promise<T> {
  const client = await pool.connect();
  const single = {
    query: (text: string, values?: unknown[]) => client.query(text.replace(/^(begin|commit)\b/, "select"), values),
    connect: async () => single,
    on: () => undefined,
    off: () => undefined,
    release: () => undefined,
  };
  try {
    await client.query("begin");
    return await work(single as unknown as Pool);
  } finally {
    await client.query("rollback");
    client.release();
  }
}

/**
 * Statements that leave PostgreSQL with stale, fresh or no planner statistics. Run them in this order after
 * `seedBusyFleet`.
 */
export const STATISTICS = {
  stale: "select",
  fresh: "analyze",
  missing: `delete from pg_statistic where starelid in (select oid from pg_class where relnamespace = 'public'::regnamespace);
    update pg_class set reltuples = -1, relpages = 0, relallvisible = 0 where relnamespace = 'public'::regnamespace and relkind in ('r', 'i')`,
};
