/**
 * The view of a rollout that its workflow keeps, and the code that derives its `state`, `reason` and `next`. Every
 * change is announced (store/rollout/announce).
 */
import { lengthText } from "../../domain/explain/explain-time.ts";
import { countHosts } from "../../domain/explain/rollout-status.ts";
import { blockersOf, type Intent } from "../../domain/rollout/blockers.ts";
import type { DecideView } from "../../domain/rollout/decide.ts";
import { deriveState, type StateFacts } from "../../domain/rollout/derive-state.ts";
import { describeCanary } from "../../domain/data-flow/gate/forecasts.ts";
import { summarizeWaveFlow, withoutError, type WaveFlow } from "../../domain/data-flow/gate/wave-flow.ts";
import { isHeld, type Attribution } from "../../domain/rollout/holds.ts";
import type { ControlView } from "../../domain/rollout/check-control.ts";
import { hasWorkUnderHold } from "../../domain/rollout/offer-queues.ts";
import type { PhaseCounts, RolloutState, WaveState } from "../../domain/rollout/phases.ts";
import type { Gates } from "../../domain/rollout/policy.ts";
import { evaluateReturns, evaluateThreshold, type ThresholdVerdict } from "../../domain/rollout/threshold.ts";
import { startWaitMs } from "../../domain/rollout/waves.ts";
import type { WindowGate } from "../../domain/rollout/window/window-gate.ts";
import { closedReason, openingText } from "../../domain/rollout/window/window-text.ts";
import { announce, type Changed } from "./announce.ts";
import { IN_FLIGHT_PHASES, reachableTargets, regressedTargets } from "./counts.ts";
import type { Db } from "../database.ts";
import { readForecastResults } from "../data-flow/forecasts.ts";
import { readWaveFlows } from "../data-flow/wave-flow.ts";
import { noteApprovalNeeded } from "../notify/notify-rollout.ts";
import { readAwaitedHosts } from "../rollback/awaited-hosts.ts";
import { recordThaws } from "./decisions.ts";
import { recordProblem } from "./recorded-problems.ts";
import { readTroubles } from "./host-watches.ts";
import { WAITING_INTENTS } from "./open-rollouts.ts";
import {
  getRollout,
  readControlView,
  readRollout,
  readWaves,
  type RolloutRow,
  type WaveRow,
  type WaveView,
} from "./rollouts.ts";
import type { RolloutName } from "./rollout-name.ts";
import { withdrawUnsentOffers } from "../offer/withdraw-offers.ts";
import { holdWhenNothingFits, readWindowGate } from "./window-gate.ts";
import { applyEvent } from "./write-lifecycle.ts";

/** What the workflow carries: plain JSON, a few hundred bytes, never a list of hosts. */
export type RolloutView = Omit<DecideView, "waves"> & {
  waves: readonly (DecideView["waves"][number] & {
    size?: number | null;
    counts?: Partial<PhaseCounts>;
    back?: number;
    regressed?: number;
    unconfirmed?: number;
    flow?: string[];
  })[];
  fleet: string;
  n: number;
  kind: "change" | "catch_up";
  commit: string;
  version: string | null;
  run: number;
  /** Increases with each change of the rollout's row. Absent in histories up to 0.3.0, like `hasDataFlow`. */
  rev?: number;
  hasDataFlow?: boolean;
  /** Its length as text. Absent in histories up to 0.4.0. */
  healthWait?: string;
  state: RolloutState;
  reason: string;
  next: { what: string; at: string | null } | null;
  /** Who asked for the ending. Absent in histories of 0.1.0, like `readAt` and the sizes of waves. */
  endedBy?: Attribution | null;
  /** When the rows were read. */
  readAt?: string;
  counts: Partial<PhaseCounts>;
  /** `back`, `regressed` and `notRolledBack` are absent in histories up to 0.3.0. */
  back?: number;
  regressed?: number;
  unconfirmed?: number;
  notRolledBack?: number;
  total: number;
  control: ControlView;
  /** For a held catch-up: whether it has hosts that the hold does not block. Absent in older histories. */
  hasUnblocked?: boolean;
};

/**
 * When the next window opens. Null if one is open, or if none is long enough, because a hold then stops the rollout
 * instead.
 */
const opensMsOf = (gate: WindowGate): number | null =>
  gate.open || gate.why === "never_fits" ? null : (gate.opensMs ?? Number.MAX_SAFE_INTEGER);

/** Undefined when there is no such rollout. */
export async function readView(db: Db, fleet: string, n: number, now: Date): Promise<RolloutView | undefined> {
  const found = await getRollout(db, fleet, n);
  if (found === undefined) return undefined;
  const { counts, waves, total, policy } = found;
  const [flows, forecasts] = [await readWaveFlows(db, found), await readForecastResults(db, found)];
  const asked = waves.find((wave) => wave.state === "waiting_approval")?.askedAt ?? null;
  return {
    fleet,
    n,
    kind: found.kind,
    commit: found.commit,
    version: found.version,
    run: found.run,
    rev: found.rev,
    hasDataFlow: policy.dataFlow !== undefined,
    healthWait: lengthText(policy.healthWaitMs),
    state: found.state,
    reason: found.reason,
    next: found.next === null ? null : { what: found.next.what, at: found.next.at?.toISOString() ?? null },
    holds: found.holds,
    ending: found.ending,
    endedBy: found.endedBy,
    readAt: now.toISOString(),
    prepared: found.preparedAt !== null,
    approvals: found.approvals,
    waves: waves.map((wave) => ({
      ...viewOfWave(wave),
      ...flowLines(flows.get(wave.k), describeCanary(forecasts, wave.k)),
    })),
    counts: withoutZeros(counts),
    back: found.back,
    regressed: found.regressed,
    ...(found.unconfirmed > 0 && { unconfirmed: found.unconfirmed }),
    notRolledBack: found.notRolledBack,
    total,
    inFlight: countHosts(found).inProgress,
    succeeded: counts.succeeded,
    approvalDeadlineMs:
      asked === null || policy.approvalTimeoutMs === null ? null : asked.getTime() + policy.approvalTimeoutMs,
    windowOpensMs: opensMsOf(await readWindowGate(db, found, now)),
    recountMs: waves.find(({ recountAt }) => recountAt !== null && recountAt > now)?.recountAt?.getTime() ?? null,
    control: found.control,
    ...(found.kind === "catch_up" && isHeld(found.holds) && { hasUnblocked: await hasUnblocked(db, found) }),
  };
}

async function hasUnblocked(db: Db, row: RolloutRow): Promise<boolean> {
  const { rows } = await db.query<{ intents: Intent[] }>(
    `select ${WAITING_INTENTS} as intents from rollouts r where r.fleet = $1 and r.n = 0`,
    [row.fleet],
  );
  return hasWorkUnderHold(row, rows[0]?.intents ?? []);
}

const viewOfWave = ({
  k,
  name,
  approval,
  state,
  bakeMs,
  size,
  counts,
  back,
  regressed,
  unconfirmed,
}: WaveView): RolloutView["waves"][number] => ({
  k,
  name,
  approval,
  state,
  bakeMs,
  size,
  counts: withoutZeros(counts),
  ...(back > 0 && { back }),
  ...(regressed > 0 && { regressed }),
  ...(unconfirmed > 0 && { unconfirmed }),
});
const flowLines = (flow: WaveFlow | undefined, more: readonly string[]) =>
  flow && { flow: [...summarizeWaveFlow(withoutError(flow)), ...more] };
const withoutZeros = (counts: PhaseCounts): Partial<PhaseCounts> =>
  Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0));

/**
 * Use this to change a rollout. It locks the row, runs `change`, then recomputes and announces the state. `change` can
 * return false if it changed nothing, or "attempts" or "steps" if it changed only those (see `Changed`). If the fleet
 * must be locked too, lock it first.
 */
export async function changeRollout(
  tx: Db,
  { fleet, n }: RolloutName,
  now: Date,
  change?: (row: RolloutRow) => Promise<unknown>,
): Promise<void> {
  const row = await readRollout(tx, fleet, n, "update");
  if (row === undefined) return;
  const changed = await change?.(row);
  if (changed === false) return;
  // While a wave runs, its attempts do not affect the state, and its watcher notices if a window closes.
  if (changed === "steps" || (changed === "attempts" && row.state === "running"))
    return announce(tx, fleet, n, row.state, changed);
  await refreshState(tx, fleet, n, now, changed === "attempts" ? changed : "anything");
}

async function refreshState(tx: Db, fleet: string, n: number, now: Date, changed: Changed): Promise<void> {
  const row = await readRollout(tx, fleet, n);
  if (row === undefined) return;
  const waves = await readWaves(tx, fleet, n);
  const gate = await readWindowGate(tx, row, now);
  // Any change may be the first to find that a freeze has ended.
  if (row.state === "waiting_window" && n > 0) await recordThaws(tx, row, now);
  const holds = await holdWhenNothingFits(tx, row, gate, now);
  await withdrawUnsentOffers(tx, row, blockersOf({ ...row, holds }, gate), now);
  const derived = deriveState({
    ...row,
    holds,
    prepared: row.preparedAt !== null,
    waves: waves.map(toFacts),
    note: row.artifacts,
    startWaitMs: startWaitMs(row.policy.offline),
    control: isHeld(holds) && row.finishedAt === null ? await readControlView(tx, row, waves) : undefined,
    regressed: holds.no_evidence === undefined ? undefined : await countRegressed(tx, row),
    nowMs: now.getTime(),
    troubles: row.kind === "change" ? await readTroubles(tx, row) : undefined,
    awaited: row.ending === "rollback" && row.finishedAt === null ? await readAwaitedHosts(tx, row) : undefined,
    ...(await limits(tx, row, gate, now)),
  });
  const wave = waves.find(({ state }) => state === "running" || state === "baking" || state === "waiting_approval");
  await applyEvent(tx, row, { is: "derived", derived, wave: wave?.k ?? null }, now);
  if (derived.state === "paused" && (row.state !== "paused" || derived.reason !== row.reason))
    await recordProblem(tx, row, row.state === "paused" ? undefined : derived.reason, now);
  const isAsked = derived.state === "waiting_approval" && row.state !== "waiting_approval";
  if (isAsked && wave !== undefined) await noteApprovalNeeded(tx, row, wave, now);
  await announce(tx, fleet, n, derived.state, derived.state === row.state ? changed : "anything");
}

const toFacts = ({ k, name, approval, state, askedAt, bakeUntil, graceSince, analysis }: WaveRow) => ({
  k,
  name,
  approval,
  state,
  askedMs: askedAt?.getTime() ?? null,
  bakeUntilMs: bakeUntil?.getTime() ?? null,
  graceSinceMs: graceSince?.getTime() ?? null,
  analysis,
});

type Limits = Pick<StateFacts, "approvalTimeoutMs" | "closedUntilMs" | "closedSays">;

async function limits(tx: Db, row: RolloutRow, gate: WindowGate, now: Date): Promise<Limits> {
  const { approvalTimeoutMs, windows } = row.policy;
  if (gate.open || gate.why === "never_fits") return { approvalTimeoutMs };
  const why = closedReason(gate, windows, now.getTime(), await hasInFlight(tx, row));
  const opening = openingText(gate, windows, now.getTime());
  return { approvalTimeoutMs, closedUntilMs: gate.opensMs, closedSays: { why, opening } };
}

async function countRegressed(tx: Db, { fleet, n }: RolloutRow): Promise<number> {
  const { rows } = await tx.query<{ count: number }>(
    `select ${regressedTargets("r")} as count from rollouts r where r.fleet = $1 and r.n = $2`,
    [fleet, n],
  );
  return rows[0]?.count ?? 0;
}

async function hasInFlight(tx: Db, { fleet, n }: RolloutRow): Promise<boolean> {
  const { rows } = await tx.query<{ busy: boolean }>(
    `select exists (select from attempt_counts where fleet = $1 and n = $2 and phase in ${IN_FLIGHT_PHASES}
       having sum(count) > 0) as busy`,
    [fleet, n],
  );
  return rows[0]?.busy === true;
}

/** Marks the artifacts as ready. */
export async function markPrepared(tx: Db, fleet: string, n: number, now: Date): Promise<void> {
  await changeRollout(tx, { fleet, n }, now, () =>
    tx.query("update rollouts set prepared_at = coalesce(prepared_at, $3) where fleet = $1 and n = $2", [
      fleet,
      n,
      now,
    ]),
  );
}

export async function setGates(tx: Db, { fleet, n }: RolloutName, k: number, gates: Gates): Promise<void> {
  await tx.query("update waves set approval = $4, bake_ms = $5 where fleet = $1 and n = $2 and k = $3", [
    fleet,
    n,
    k,
    gates.approval,
    gates.bakeMs,
  ]);
}

export async function setWave(
  tx: Db,
  fleet: string,
  n: number,
  k: number,
  state: WaveState,
  now: Date,
  size?: number,
): Promise<void> {
  await tx.query(
    `update waves set state = $4, size = coalesce($6, size), grace_since = null, recount_at = null,
        asked_at = case when $4 = 'waiting_approval' then coalesce(asked_at, $5) else asked_at end,
        started_at = case when $4 = 'running' then coalesce(started_at, $5) else started_at end,
        bake_until = case when $4 = 'baking' then coalesce(bake_until, $5::timestamptz + bake_ms * interval '1 ms') else bake_until end,
        finished_at = case when $4 in ('ended', 'skipped', 'cancelled') then $5 else null end
      where fleet = $1 and n = $2 and k = $3`,
    [fleet, n, k, state, now, size ?? null],
  );
}

/**
 * SQL: an attempt's failure counts against the change of rollout `$1`/`$2`. A host that fails on a known good state, was
 * unhealthy before, was sent nothing by its catch-up, or could not try a rollback or revert is no reason to stop the
 * others.
 */
export const COUNTS_AGAINST_CHANGE = `coalesce(intent, '') not in ('first_config', 'first_install', 'rollback')
  and failure_class is distinct from 'already_unhealthy'
  and ($2::int = 0 and failure_class in ('unresolved_reference', 'disk_full')) is not true
  and (failure_class in ('policy_refused', 'disk_full')
    and (direction = 'back' or (select is_revert from rollouts where fleet = $1 and n = $2))) is not true`;

/** Checks the failures of a wave and of its rollout against the policy. Call it with the rollout's row locked. */
export async function evaluateTallies(tx: Db, row: RolloutRow, k: number | null): Promise<ThresholdVerdict> {
  const { rows } = await tx.query<{ wave: number; rollout: number; size: number; reachable: number; working: number }>(
    `select count(distinct host) filter (where wave = $3)::int as wave, count(distinct host)::int as rollout,
        least((select size from waves where fleet = $1 and n = $2 and k = $3), ${reachableTargets("wave = $3")}) as size,
        ${reachableTargets("direction = $5")} as reachable,
        (select coalesce(sum(count), 0)::int from attempt_counts where fleet = $1 and n = $2 and direction = $5
           and phase not in ('pending', 'rolling_back', 'failed', 'rolled_back', 'cancelled')) as working
       from attempts
      where fleet = $1 and n = $2 and direction = $5 and (phase in ('failed', 'rolled_back') or regressed_at is not null)
        and coalesce(failure_class, '') <> 'withdrawn' and code is distinct from 'moved' and ${COUNTS_AGAINST_CHANGE} and coalesce(regressed_at, finished_at) > $4`,
    [row.fleet, row.n, k, row.failuresFrom ?? "-infinity", row.ending === "rollback" ? "back" : "forward"],
  );
  const tally = rows[0] ?? { wave: 0, rollout: 0, size: 0, reachable: 0, working: 0 };
  if (row.kind === "catch_up") {
    const round = { size: await sizeOfRound(tx, row), failures: tally.rollout };
    return evaluateThreshold(row.policy.threshold, { wave: round, rollout: round });
  }
  if (row.ending === "rollback" || row.isRevert)
    return evaluateReturns(row.policy.threshold, { ...tally, size: tally.reachable, failures: tally.rollout });
  return evaluateThreshold(row.policy.threshold, {
    wave: { size: tally.size, failures: k === null ? 0 : tally.wave },
    rollout: { size: Math.min(row.size, tally.reachable), failures: tally.rollout },
  });
}

/** Counts the hosts attempted or pending in a catch-up's current round, which is the time between two idle periods. */
async function sizeOfRound(tx: Db, { fleet, n, failuresFrom }: RolloutRow): Promise<number> {
  const { rows } = await tx.query<{ size: number }>(
    `select count(distinct a.host)::int as size from attempts a left join agents c on c.uid = a.host
      where a.fleet = $1 and a.n = $2 and a.offered_at is not null and coalesce(a.finished_at, 'infinity') > $3
        or a.fleet = $1 and a.n = $2 and a.finished_at is null and c.connected`,
    [fleet, n, failuresFrom ?? "-infinity"],
  );
  return rows[0]?.size ?? 0;
}

/** Resets an idle catch-up's failure count, unless its threshold hold is set, which a user must lift. */
export async function endRound(db: Db, { fleet, n }: RolloutRow, now: Date): Promise<void> {
  await db.query("update rollouts set failures_from = $3 where fleet = $1 and n = $2 and not holds ? 'threshold'", [
    fleet,
    n,
    now,
  ]);
}
