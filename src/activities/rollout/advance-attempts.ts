/**
 * Evaluates attempts in flight against their hosts' reports, writes the result, and stops the rollout as soon as too many
 * have failed.
 */
import { describeThreshold } from "../../domain/rollout/threshold.ts";
import { evaluateAttempt } from "../../domain/rollout/attempt/evaluate-attempt.ts";
import type { Evidence } from "../../domain/rollout/attempt/attempt-facts.ts";
import { nextEvaluationMs } from "../../domain/rollout/attempt/next-evaluation.ts";
import { isFailedPhase, isFinalState, isInFlight } from "../../domain/rollout/phases.ts";
import { applyMoves, hostsInFlight, readInFlight, type InFlight, type Move } from "../../store/rollout/attempts.ts";
import { appendAudit } from "../../store/auth/audit.ts";
import { batchTransaction, type Db, type Pool } from "../../store/database.ts";
import { noteFailedReturns, noteThreshold } from "../../store/notify/notify-rollout.ts";
import { recordHosts } from "../../store/rollout/decisions.ts";
import { readHeadline } from "../../store/rollout/headline.ts";
import { updateWatches } from "../../store/rollout/host-watches.ts";
import { changeRollout, evaluateTallies } from "../../store/rollout/rollout-state.ts";
import { readRollout, type RolloutRow } from "../../store/rollout/rollouts.ts";
import { checkDataFlow } from "./check-data-flow.ts";
import { applyEvent } from "../../store/rollout/write-lifecycle.ts";
import { blocker } from "../../domain/rollout/blockers.ts";
import { withdrawUnsentOffers } from "../../store/offer/withdraw-offers.ts";
import { isAwaitingStop } from "../../store/stops/api-processes.ts";

export type Advanced = {
  /** Whether any attempt was written. */
  hasMoved: boolean;
  /** When each host must be evaluated again unless it reports. Null for a host with no attempt in flight. */
  nextMs: Map<string, number | null>;
};

/** Hosts per transaction. A pause waits for at most one such transaction. */
const CHUNK = 200;

/** Evaluates every attempt in flight. For a rollout without a watcher. */
export async function advanceAttempts(pool: Pool, fleet: string, n: number, now: Date): Promise<void> {
  const row = await readRollout(pool, fleet, n);
  if (row === undefined) return;
  await checkDataFlow(pool, row, now);
  await advanceHosts(pool, row, await hostsInFlight(pool, fleet, n), () => now);
}

/** Evaluates the attempts of these hosts. */
export async function advanceHosts(
  pool: Pool,
  row: RolloutRow,
  hosts: readonly string[],
  clock: () => Date,
): Promise<Advanced> {
  const advanced: Advanced = { hasMoved: false, nextMs: new Map(hosts.map((host) => [host, null])) };
  for (let at = 0; at < hosts.length; at += CHUNK) {
    const now = clock();
    const moves: Move[] = [];
    for (const from of await readInFlight(pool, row.fleet, row.n, hosts.slice(at, at + CHUNK))) {
      const evidence = evidenceOf(from, row, now);
      const to = evaluateAttempt(evidence);
      if (to !== undefined) moves.push({ from, to });
      // If the move is not applied below, its row changed concurrently, so evaluate the host again at once.
      advanced.nextMs.set(from.host, to === undefined ? nextEvaluationMs(evidence) : now.getTime());
    }
    if (moves.length === 0) continue;
    advanced.hasMoved = true;
    for (const { from, to } of await batchTransaction(pool, (tx) => writeMoves(tx, row, moves, now)))
      advanced.nextMs.set(from.host, nextEvaluationMs(evidenceOf(from, row, now), to));
  }
  return advanced;
}

function evidenceOf(
  { target, facts, offer, collector, updater, past, isStepBack }: InFlight,
  row: RolloutRow,
  now: Date,
): Evidence {
  // A step back needs no health wait: the host has run that version before, and leaves it again immediately.
  const timing = isStepBack ? { ...row.policy, healthWaitMs: 0 } : row.policy;
  return { target, attempt: facts, offer, collector, updater, past, timing, nowMs: now.getTime() };
}

async function writeMoves(tx: Db, name: RolloutRow, moves: readonly Move[], now: Date): Promise<Move[]> {
  let applied: Move[] = [];
  await changeRollout(tx, name, now, async (row) => {
    // A host does not fail because its offer waited for a stop. It becomes pending, so its move no longer applies.
    const isWithheld = moves.some(isUnsentAtDeadline) && (await isAwaitingStop(tx));
    if (isWithheld) await withdrawUnsentOffers(tx, row, [blocker("lost_stop", "installation")], now);
    applied = await applyMoves(tx, row.fleet, row.n, moves, now);
    const failing = applied.flatMap((move) => (isNewFailure(move) ? move.from.host : []));
    await recordHosts(tx, row, "failure", failing, now);
    const failed = applied.filter(({ to }) => isFailedPhase(to.phase));
    // The rollback itself has ended, and a catch-up does not count these failures.
    const late =
      row.kind === "catch_up"
        ? applied.filter((move) => move.from.isReturn && !move.from.isStepBack && isNewFailure(move))
        : [];
    await noteFailedReturns(
      tx,
      row,
      late.map(({ from }) => from.host),
      now,
    );
    if (await checkThreshold(tx, row, new Set(failed.map(({ from }) => from.wave)), now)) return true;
    if (isWithheld) return true;
    if (applied.some(({ to }) => to.close !== undefined || !isInFlight(to.phase))) return "attempts";
    return applied.some(({ from, to }) => to.phase !== from.facts.phase || to.progress === true) && "steps";
  });
  return applied;
}

const isUnsentAtDeadline = ({ from: { offer }, to }: Move): boolean =>
  offer?.sent === false &&
  (to.failureClass === "timeout" || (to.phase === "failed" && offer.handover?.state === "waiting"));

/** A revert is reported when it begins, and again only if it fails. A withdrawn offer is not a failure. */
function isNewFailure({ from: { facts }, to }: Move): boolean {
  if ((to.failureClass ?? facts.failureClass) === "withdrawn") return false;
  if (to.phase === "rolling_back") return facts.phase !== "rolling_back" && to.open !== undefined;
  return to.phase === "failed" || (to.phase === "rolled_back" && facts.failureClass === null);
}

/** Counts updated hosts that became unhealthy. Returns whether that stopped the rollout, which the caller has locked. */
export async function checkRegressions(
  tx: Db,
  row: RolloutRow,
  now: Date,
  hosts?: readonly string[],
): Promise<boolean> {
  if (row.kind === "catch_up" || row.ending !== null) return false;
  return checkThreshold(tx, row, await updateWatches(tx, row, now, hosts), now);
}

/** Holds or ends the rollout if one of `waves`, or the rollout overall, has more failures than its policy allows. */
async function checkThreshold(tx: Db, row: RolloutRow, waves: ReadonlySet<number | null>, now: Date): Promise<boolean> {
  if (isFinalState(row.state) || row.ending === "abort" || row.holds.threshold !== undefined) return false;
  for (const k of waves) {
    const verdict = await evaluateTallies(tx, row, k);
    if (!verdict.broken) continue;
    const headline = await readHeadline(tx, row);
    await stopFor(tx, row, [headline ?? [], describeThreshold(verdict)].flat().join("; "), now, headline !== undefined);
    return true;
  }
  return false;
}

/** Applies the policy's `onThreshold`. */
export async function stopFor(tx: Db, row: RolloutRow, reason: string, now: Date, namesCause = false): Promise<void> {
  // A rollback, a revert and a catch-up have nothing to return to, and a superseded rollout leaves the decision to its successor.
  const action = row.ending !== null || row.kind === "catch_up" || row.isRevert ? "pause" : row.policy.onThreshold;
  const entry = { at: now.toISOString(), by: "system", reason };
  const held = { is: "held", entry: { ...entry, kind: "threshold", ...(namesCause && { namesCause }) } } as const;
  await applyEvent(tx, row, action === "pause" ? held : { is: "stopped", ending: action, entry }, now);
  const object = `rollout/${row.fleet}/${row.n}`;
  const detail = { reason, action };
  await appendAudit(tx, { principal: "system", action: "rollout.threshold", object, outcome: "accepted", detail }, now);
  await noteThreshold(tx, row, { reason, action, ...(namesCause && { namesCause }) }, now);
}
