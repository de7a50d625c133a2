/** Reads what `decideWave` needs and carries out its decision. */
import { countHosts, describeHosts } from "../../domain/explain/rollout-status.ts";
import { plural } from "../../domain/plural.ts";
import { describeHolds } from "../../domain/rollout/blockers.ts";
import { decideWave, hasWork, type WaveDecision, type WaveFacts } from "../../domain/rollout/decide-wave.ts";
import { describeCanary } from "../../domain/data-flow/gate/forecasts.ts";
import { summarizeWaveFlow, withoutError } from "../../domain/data-flow/gate/wave-flow.ts";
import {
  causeOfNoEvidence,
  type Hold,
  type FlowCause,
  type Lack,
  type Pause,
  type WaveGate,
} from "../../domain/rollout/holds.ts";
import { ROLLBACK_WAIT_MS } from "../../domain/rollout/host-watch.ts";
import { countInFlight, hasInFlight, isFinalState } from "../../domain/rollout/phases.ts";
import { appendAudit } from "../../store/auth/audit.ts";
import { transaction, type Db, type Pool } from "../../store/database.ts";
import { readCatchUpFlowGate } from "../../store/data-flow/catch-up-flow.ts";
import { readForecastResults } from "../../store/data-flow/forecasts.ts";
import { readWaveFlows } from "../../store/data-flow/wave-flow.ts";
import { recordDecision, recordOfflineHosts } from "../../store/rollout/decisions.ts";
import { beginGrace, endGrace, extendBake, readEvidence } from "../../store/rollout/evidence.ts";
import { readRefusal } from "../../store/rollout/headline.ts";
import { notePaused } from "../../store/notify/notify-rollout.ts";
import { readTurnover, refillWave } from "../../store/rollout/refill-wave.ts";
import { changeRollout, setWave } from "../../store/rollout/rollout-state.ts";
import { readWaves, type RolloutRow, type WaveRow } from "../../store/rollout/rollouts.ts";
import type { RolloutName } from "../../store/rollout/rollout-name.ts";
import { countWave, type WaveCounts } from "../../store/rollout/targets.ts";
import { checkRegressions } from "./advance-attempts.ts";
import { readGates, readOneWayGate, readQueueGate, type GateContext } from "./wave-gates.ts";
import { applyEvent } from "../../store/rollout/write-lifecycle.ts";

export type Decided = { decision: WaveDecision; facts: WaveFacts; wave: WaveRow | undefined };

/** Decides for wave `k`, or for the entire rollout if `k` is null. */
export async function readDecision(
  db: Db,
  row: RolloutRow,
  k: number | null,
  { phases, offline }: WaveCounts,
  now: Date,
): Promise<Decided> {
  const isCatchUp = row.kind === "catch_up";
  const waves = k === null || isCatchUp ? [] : await readWaves(db, row.fleet, row.n);
  const wave = waves.find((one) => one.k === k);
  const isBusy = hasInFlight(phases);
  const evidence = wave === undefined || isBusy ? { healthy: 0, isLost: false } : await readEvidence(db, row, wave.k);
  const isWorking = hasWork({ phases, offline });
  const turnover =
    wave !== undefined && (row.isEphemeral || evidence.healthy === 0) && !isWorking && needsEvidence(row, wave)
      ? await readTurnover(db, row, wave, now)
      : undefined;
  const context = { row, waves, wave, working: (phases.pending ?? 0) - offline + countInFlight(phases), now };
  const facts: WaveFacts = {
    turnover,
    ...evidence,
    wave:
      wave === undefined
        ? null
        : {
            ...wave,
            bakeUntilMs: wave.bakeUntil?.getTime() ?? null,
            graceSinceMs: wave.graceSince?.getTime() ?? null,
            needsEvidence: needsEvidence(row, wave) && turnover?.isCovered !== true,
          },
    isCatchUp,
    phases,
    offline,
    holds: row.holds,
    ...(wave === undefined
      ? { gates: isCatchUp ? await readCatchUpGates(db, context) : {} }
      : await readGates(db, context)),
    policy: offlinePolicyOf(row),
    startedMs: ((wave === undefined ? row.failuresFrom : wave.waitsFrom) ?? now).getTime(),
    nowMs: now.getTime(),
  };
  return { decision: decideWave(facts), facts, wave };
}

const readCatchUpGates = async (db: Db, context: GateContext): Promise<WaveFacts["gates"]> => ({
  data_flow: await readQueueGate(db, context, await readCatchUpFlowGate(db, context.row)),
  no_rollback: await readOneWayGate(db, context),
});

/**
 * A revert or rollback skips offline hosts, so that they do not delay the next change. Catch-up restores them when they
 * reconnect.
 */
function offlinePolicyOf({ isRevert, ending, policy: { offline } }: RolloutRow): WaveFacts["policy"] {
  if (ending === "rollback")
    return { action: "skip", afterMs: Math.min(offline.afterMs ?? Infinity, ROLLBACK_WAIT_MS) };
  return isRevert ? { action: "skip", afterMs: 0 } : offline;
}

export const needsEvidence = (row: RolloutRow, wave: WaveRow): boolean => !row.isRevert && !wave.isEvidenceWaived;

/**
 * Decides again under the rollout's lock, because a retry or a joining host may have changed the wave. Returns whether
 * the wave has ended.
 */
export async function advanceWave(pool: Pool, name: RolloutName, k: number, now: Date): Promise<boolean> {
  let hasEnded = false;
  await transaction(pool, (tx) =>
    changeRollout(tx, name, now, async (row) => {
      if (isFinalState(row.state) || row.ending !== null || (await checkRegressions(tx, row, now))) return;
      const counts = await countWave(tx, { ...name, k, direction: "forward" });
      const decided = await readDecision(tx, row, k, counts, now);
      // A catch-up's wave never ends. Its next check ends the round.
      if (decided.wave === undefined && decided.decision.do === "end") return;
      await carryOut(tx, row, k, decided, now);
      hasEnded = decided.decision.do === "end";
    }),
  );
  return hasEnded;
}

async function carryOut(tx: Db, row: RolloutRow, k: number, { decision, facts }: Decided, now: Date) {
  const { fleet, n } = row;
  if (decision.do === "begin_grace") await beginGrace(tx, row, k, now);
  if (["end_grace", "hold_no_evidence", "refill", "end"].includes(decision.do)) await endGrace(tx, row, k, now);
  if (decision.do === "hold_offline") await holdForOffline(tx, row, facts.offline, now);
  if (decision.do === "bake" || decision.do === "end") {
    await setWave(tx, fleet, n, k, decision.do === "end" ? "ended" : "baking", now);
    await recordVerdict(tx, row, k, facts, decision.do, now);
  }
  if (decision.do === "lift_no_evidence") await lift(tx, row, k, "no_evidence", now);
  if (decision.do === "refill" && facts.turnover !== undefined) await refillWave(tx, row, k, facts.turnover, now);
  if (decision.do === "lift_gate") await lift(tx, row, k, decision.gate, now);
  if (decision.do === "hold_gate")
    await hold(tx, row, decision.gate, decision.reason, now, decision.flow && { flow: decision.flow });
  if (decision.do === "hold_no_evidence") {
    const { reason, lacks } = decision;
    const refusal = lacks === "update" && (facts.phases.cancelled ?? 0) > 0 ? await readRefusal(tx, row) : undefined;
    await hold(tx, row, "no_evidence", refusal === undefined ? reason : `${reason}; ${refusal}`, now, { lacks });
  }
}

/** Records the host counts and data flow figures with which a wave began its bake or ended. */
async function recordVerdict(
  tx: Db,
  row: RolloutRow,
  k: number,
  { wave, phases }: WaveFacts,
  step: "bake" | "end",
  now: Date,
): Promise<void> {
  if (wave === null) return;
  if (wave.state === "running" && phases.pending !== undefined) await recordOfflineHosts(tx, row, k, now);
  const flow = (await readWaveFlows(tx, row)).get(k);
  const hosts = countHosts({ counts: phases });
  const verdict = {
    wave: wave.name,
    hosts: describeHosts(hosts, true),
    hasFailed: hosts.failed > 0 && hosts.succeeded === 0,
    isClean: Object.entries(phases).every(([phase, count]) => phase === "succeeded" || count === 0),
    bakeMs: step === "bake" ? wave.bakeMs : null,
    flow:
      flow === undefined
        ? []
        : [...summarizeWaveFlow(withoutError(flow)), ...describeCanary(await readForecastResults(tx, row), k)],
  };
  await recordDecision(tx, row, { kind: "verdict", ...verdict }, now);
}

/** Sets a hold, with a notification and an audit entry. If the hold is already set, only its reason is updated. */
export async function hold(
  tx: Db,
  row: RolloutRow,
  kind: WaveGate | "no_evidence",
  reason: string,
  now: Date,
  cause?: { lacks: Lack } | { flow: FlowCause },
): Promise<void> {
  const { fleet, n, holds } = row;
  const held = { at: holds[kind]?.at ?? now.toISOString(), by: "system", reason, ...cause };
  await applyEvent(tx, row, { is: "held", entry: { ...held, kind } }, now);
  if (holds[kind] !== undefined) return;
  // Users were already notified of a threshold hold, and of a hold with the same cause.
  const isRepeat = kind === "no_evidence" && causeOfNoEvidence({ ...holds, no_evidence: held }) !== undefined;
  if (holds.threshold === undefined && !isRepeat)
    await notePaused(tx, row, describeHolds({ [kind]: { at: "", by: "system", reason } }), now);
  const entry = { principal: "system", action: `rollout.${kind}`, object: `rollout/${fleet}/${n}` };
  await appendAudit(tx, { ...entry, outcome: "accepted", detail: { reason } }, now);
}

async function lift(tx: Db, row: RolloutRow, k: number, kind: Hold, now: Date): Promise<void> {
  await extendBake(tx, row, k, new Date(row.holds[kind]?.at ?? now), now);
  await applyEvent(tx, row, { is: "lifted", hold: kind }, now);
}

async function holdForOffline(tx: Db, row: RolloutRow, offline: number, now: Date): Promise<void> {
  const entry: Pause = {
    kind: "offline",
    cause: "offline",
    at: now.toISOString(),
    by: "system",
    reason: `${plural(offline, "offline host")} did not reconnect in time`,
  };
  await applyEvent(tx, row, { is: "held", entry }, now);
}
