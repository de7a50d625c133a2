/**
 * Applies one control in one transaction: checks it against the locked row, applies, audits and announces it, and stores
 * the result under the idempotency key. The API and the worker both call this, so a pause works without a worker.
 */
import { acceptsOneWay, describeHolds } from "../../domain/rollout/blockers.ts";
import { checkOrder, isRecorded, isStop, pauseKeptBy, stopTimeMs } from "../../domain/rollout/control-order.ts";
import { hasWork } from "../../domain/rollout/decide-wave.ts";
import { pauseOf, type Attribution, type Holds, type Pause } from "../../domain/rollout/holds.ts";
import {
  countedApprovals,
  checkControl,
  retriesRollback,
  type ApprovalEntry,
  type ControlName,
  type ControlView,
  type RefusalCode,
  type Verdict,
} from "../../domain/rollout/check-control.ts";
import { isFinalPhase, isFinalState, type Phase, type RolloutState } from "../../domain/rollout/phases.ts";
import { shownState } from "../../domain/explain/rollout-status.ts";
import { overridden } from "../../domain/promotion/promotion.ts";
import type { ControlDecision } from "../../domain/story/decisions.ts";
import { waiveFlowGate } from "../data-flow/wave-flow.ts";
import { setPromotion } from "../promotion/promotions.ts";
import { acceptOneWay } from "../admission/one-way-hosts.ts";
import { appendAudit } from "../auth/audit.ts";
import { transaction, type Db, type Pool } from "../database.ts";
import { beginRollback, lockForRollback } from "../rollback/begin-rollback.ts";
import { mayRepeatRollback } from "../rollback/failed-returns.ts";
import { overrideHoldingChecks, refreshChecks, resetChecks } from "./analysis.ts";
import { recordControl } from "./decisions.ts";
import { readEvidence, waiveEvidence } from "./evidence.ts";
import { acceptDrops, readDrops, refreshFlowPolicy } from "../data-flow/accept-drops.ts";
import { resetWindows } from "./follow-windows.ts";
import { jsonb } from "../jsonb.ts";
import { acceptOfflineHosts } from "./host-watches.ts";
import { readTurnover, refillWave } from "./refill-wave.ts";
import { reopen, replanRetries, retryTargets } from "./retry.ts";
import { answerKey, requestIdOf, type ControlCall, readNewestRequestMs } from "./rollout-requests.ts";
import { changeRollout } from "./rollout-state.ts";
import { getRollout, lockFleet, readControlView, readRollout, readWaves, type RolloutRow } from "./rollouts.ts";
import { readStopTimes, recordStopTime } from "./stop-times.ts";
import { recordStuckHosts } from "./stuck-hosts.ts";
import { countWave } from "./targets.ts";
import { lockFleetDelivery } from "../offer/offers-delivery.ts";
import { measureAnew } from "./window-gate.ts";
import { applyEvent } from "./write-lifecycle.ts";
import { acceptLosses, markAnswered } from "../data-flow/flow-losses.ts";
import { whyUnaccepted } from "../../domain/data-flow/services/impact.ts";
import { servicesIn } from "../../domain/data-flow/services/result.ts";

export type Applied =
  | { outcome: "applied"; changed: boolean; state: RolloutState; message: string; reopened: boolean }
  | { outcome: "refused"; code: RefusalCode | "not_found"; because: string };

/** Applies `call` at most once. A refusal is audited too and changes nothing. */
export async function applyControl(pool: Pool, call: ControlCall, now: Date): Promise<Applied> {
  return transaction(pool, async (tx) => {
    const { fleet, n, control } = call;
    const before = await recall(tx, call);
    if (before !== undefined) return before;
    if (control === "pause" || control === "abort") await lockFleetDelivery(tx, fleet);
    // Lock in the same order as the planner and `endRolloutRow`: fleet, then rollout.
    if (control === "rollback") await lockForRollback(tx, call);
    if (control === "retry") {
      if (await mayRepeatRollback(tx, call)) await lockForRollback(tx, call);
      await lockFleet(tx, fleet);
      // Reopening changes the catch-up too, and offer delivery locks a fleet's rollouts in the order of their numbers.
      await readRollout(tx, fleet, 0, "update");
    }
    const row = await readRollout(tx, fleet, n, "update");
    if (row === undefined) return refuse(tx, call, "not_found", `rollout ${fleet}/${n} does not exist`, now);
    const waves = await readWaves(tx, fleet, n);
    const view = await readControlView(tx, row, waves);
    const stops = await readStopTimes(tx, row);
    const newestMs = isStop(control) && call.sentMs === undefined ? await readNewestRequestMs(tx, row) : undefined;
    const sentAt = new Date(call.sentMs ?? stopTimeMs(now.getTime(), newestMs));
    const sent = { control, sentAt: sentAt.toISOString() };
    const verdict: Verdict =
      call.unreadable === undefined
        ? (checkOrder(row, stops, sent) ?? (await checkCall(tx, row, view, call)))
        : { do: "refuse", code: "control_conflict", because: call.unreadable };
    if (verdict.do === "refuse") {
      await recordControl(tx, row, { ...decisionOf(call), refused: verdict.because }, now);
      return refuse(tx, call, verdict.code, verdict.because, now);
    }
    if (isStop(control) && isRecorded(control, verdict)) await recordStopTime(tx, row, control, sentAt);
    const reopened = verdict.do === "apply" && isFinalState(row.state);
    const effect = EFFECTS[retriesRollback(view, call) ? "rollback" : control];
    const wave = control === "approve" ? (view.waiting?.name ?? call.wave) : undefined;
    if (verdict.do === "apply" && (control === "abort" || control === "rollback")) await recordStuckHosts(tx, row, now);
    if (verdict.do === "apply")
      await recordControl(tx, row, decisionOf({ ...call, wave }), now, () =>
        changeRollout(tx, row, now, () => effect(tx, row, call, now, pauseKeptBy(row, stops, sent))),
      );
    const after = (await readRollout(tx, fleet, n)) ?? row;
    const changed = verdict.do === "apply";
    const message = verdict.do === "nothing" ? verdict.message : describe(control, row.holds, after);
    const state = shownState((after.state === "rolled_back" ? await getRollout(tx, fleet, n) : undefined) ?? after);
    const applied: Applied = { outcome: "applied", changed, state, message, reopened };
    await appendAudit(tx, { ...auditOf(call), outcome: "accepted", detail: { ...detailOf(call), changed } }, now);
    await tx.query("insert into idempotency (key, principal, action, answer, at) values ($1, $2, $3, $4, $5)", [
      keyOf(call),
      call.principal,
      actionOf(call),
      jsonb(applied),
      now,
    ]);
    return applied;
  });
}

/** Like `checkControl`, and a resume must also name each service that it would give up. */
export async function checkCall(db: Db, row: RolloutRow, view: ControlView, call: ControlCall): Promise<Verdict> {
  const verdict = checkControl(view, call);
  if (call.control !== "resume" || verdict.do !== "apply") return verdict;
  const because = whyUnaccepted(servicesIn((await readDrops(db, row)).allowances), call.acceptLoss);
  return because === undefined ? verdict : { do: "refuse", code: "service_loss_not_accepted", because };
}

const actionOf = ({ control }: ControlCall): string => `rollout.${control}`;
/** Idempotency keys are scoped to the user and the action. */
const keyOf = (call: ControlCall): string => answerKey(call, requestIdOf(call));
/** The legacy key format, without the principal. */
const oldKeyOf = (call: ControlCall): string => answerKey(call, call.key);
const detailOf = ({ wave, reason, via, extraKeys, acceptLoss, reapply }: ControlCall): Record<string, unknown> => ({
  via,
  ...(extraKeys === undefined ? {} : { extraKeys }),
  ...(acceptLoss === undefined ? {} : { acceptLoss }),
  ...(reapply === true && { reapply }),
  ...(wave === undefined ? {} : { wave }),
  ...(reason === undefined || reason === "" ? {} : { reason }),
});
const decisionOf = ({ control, via, principal, claimed, reason = "", wave }: ControlCall): ControlDecision => ({
  kind: "control",
  control,
  via,
  principal,
  claimed,
  reason,
  wave,
});
const auditOf = (call: ControlCall) => ({
  principal: call.principal,
  token: call.token,
  claimed: call.claimed,
  action: actionOf(call),
  object: `rollout/${call.fleet}/${call.n}`,
});

/** The stored response to an earlier identical call, if any. */
export async function recallControl(db: Db, call: ControlCall): Promise<Applied | undefined> {
  const { rows } = await db.query<{ answer: Applied }>(
    "select answer from idempotency where key = $1 or (key = $2 and principal = $3)",
    [keyOf(call), oldKeyOf(call), call.principal],
  );
  return rows[0]?.answer;
}

async function recall(tx: Db, call: ControlCall): Promise<Applied | undefined> {
  await tx.query("select pg_advisory_xact_lock(hashtextextended($1, 7))", [keyOf(call)]);
  return recallControl(tx, call);
}

async function refuse(
  tx: Db,
  call: ControlCall,
  code: RefusalCode | "not_found",
  because: string,
  now: Date,
): Promise<Applied> {
  await appendAudit(tx, { ...auditOf(call), outcome: "refused", code, detail: { ...detailOf(call), because } }, now);
  return { outcome: "refused", code, because };
}

function describe(control: ControlName, holds: Holds, after: RolloutRow): string {
  if (control === "resume")
    return `resumed (was: ${describeHolds(holds)})${(after.holds.promotion ?? after.holds.no_rollback) === undefined ? "" : `; still ${after.reason}`}`;
  if (control === "approve" && after.state === "waiting_approval")
    return `your approval is recorded; ${after.reason} by a second person`;
  return after.next === null ? after.reason : `${after.reason}; next: ${after.next.what}`;
}

type Effect = (tx: Db, row: RolloutRow, call: ControlCall, now: Date, keptPause?: Pause) => Promise<void>;
const EFFECTS: Record<ControlName, Effect> = {
  pause: async (tx, row, call, now) => {
    await applyEvent(tx, row, { is: "held", entry: { ...entryOf(call, now), kind: "operator" } }, now);
  },
  resume: async (tx, row, call, now) => {
    if (row.ending !== "rollback") await liftStops(tx, row);
    // Hosts that were reverted for an intended drop get the change again, and are then the wave's evidence.
    const { hosts: reverted, allowances } = await acceptDrops(tx, row, entryOf(call, now).by, now);
    if (row.holds.data_flow !== undefined) await markAnswered(tx, row);
    if (reverted.length > 0) await retryTargets(tx, row, now, reverted);
    else await acceptMissingEvidence(tx, row, now);
    await waiveGates(tx, row, allowances.length > 0);
    if (row.holds.no_evidence !== undefined) await acceptOfflineHosts(tx, row);
    // Restart the analysis, which has not measured the retried hosts with the change.
    if (reverted.length > 0 && row.holds.analysis === undefined) await resetChecks(tx, row, now);
    if (acceptsOneWay(row.holds)) await acceptOneWay(tx, row);
    await measureAnew(tx, row, now);
    await applyEvent(tx, row, { is: "resumed" }, now);
    const pause = pauseOf(row.holds);
    if (pause?.cause !== undefined || pause?.kind === "deleted_workflow")
      await tx.query("update waves set resumed_at = $3 where fleet = $1 and n = $2 and state = 'running'", [
        row.fleet,
        row.n,
        now,
      ]);
    if (row.holds.approval_timeout !== undefined)
      await tx.query("update waves set asked_at = $3 where fleet = $1 and n = $2 and state = 'waiting_approval'", [
        row.fleet,
        row.n,
        now,
      ]);
  },
  abort: async (tx, row, call, now) => {
    await applyEvent(tx, row, { is: "stopped", ending: "abort", entry: entryOf(call, now) }, now);
  },
  approve: async (tx, row, call, now) => {
    const waves = await readWaves(tx, row.fleet, row.n);
    const wave = waves.find(({ state }) => state === "waiting_approval");
    if (wave === undefined) return;
    const entry: ApprovalEntry = { principal: call.principal, at: now.toISOString(), reason: call.reason ?? "" };
    if (call.signIn?.isOidc === true) entry.isOidc = true;
    if (call.signIn?.account !== undefined) entry.account = call.signIn.account;
    const earlier = countedApprovals(wave.approval, row.approvals[String(wave.k)] ?? [], call.signIn);
    const approvals = { ...row.approvals, [wave.k]: [...earlier, entry] };
    await tx.query("update rollouts set approvals = $3 where fleet = $1 and n = $2", [
      row.fleet,
      row.n,
      jsonb(approvals),
    ]);
  },
  retry: async (tx, row, _call, now) => {
    await measureAnew(tx, row, now);
    await liftStops(tx, row);
    await applyEvent(tx, row, { is: "retried" }, now);
    if (isFinalState(row.state)) {
      await reopen(tx, row, now);
      await resetWindows(tx, row, now);
    }
    await markAnswered(tx, row);
    await refreshFlowPolicy(tx, row);
    await refreshChecks(tx, row);
    await retryTargets(tx, row, now);
    if (row.kind === "catch_up") await replanRetries(tx, row, now);
    await resetChecks(tx, row, now);
  },
  rollback: async (tx, row, call, now, pause) => {
    await applyEvent(tx, row, { is: "rollback_requested", pause }, now);
    // A retry keeps who asked for the rollback, and why.
    const first = call.control === "retry" && row.ending === "rollback" ? row.endedBy : null;
    await beginRollback(tx, row, first ?? entryOf(call, now), now);
  },
  promote: async (tx, row, call, now) => {
    const promotion = row.promotion && overridden(row.promotion, entryOf(call, now));
    if (promotion !== null) await setPromotion(tx, row, promotion, { now, isDue: false });
  },
  "skip-window": async (tx, { fleet, n }, call, now) => {
    const skip = jsonb(entryOf(call, now));
    await tx.query("update rollouts set window_skip = $3 where fleet = $1 and n = $2", [fleet, n, skip]);
  },
};

/** Continuing a rollout that carries a stopped change lifts that stop for later rollouts too. A loss stays. */
const liftStops = (tx: Db, { fleet, n }: RolloutRow): Promise<unknown> =>
  tx.query(
    `update rollouts set earlier_stops = jsonb_path_query_array(earlier_stops, '$[*] ? (@.isCarried == false || exists(@.losses))')
      where fleet = $1 and n = $2 and earlier_stops <> '[]'`,
    [fleet, n],
  );

/** One resume with a reason overrides both a threshold and the lack of a healthy host that the same failures caused. */
async function acceptMissingEvidence(tx: Db, row: RolloutRow, now: Date): Promise<void> {
  if (row.kind === "catch_up" || row.ending !== null) return;
  if (row.holds.threshold === undefined && row.holds.no_evidence === undefined) return;
  const waves = await readWaves(tx, row.fleet, row.n);
  const wave =
    waves.find(({ state }) => state === "running" || state === "baking") ??
    waves.findLast(({ state }) => state === "ended");
  if (wave === undefined) return;
  const { phases, offline } = await countWave(tx, { ...row, k: wave.k, direction: "forward" });
  const isOpen =
    row.holds.no_evidence === undefined
      ? (Object.keys(phases) as Phase[]).some((phase) => !isFinalPhase(phase))
      : hasWork({ phases, offline });
  if ((isOpen && wave.state === "running") || (await readEvidence(tx, row, wave.k)).healthy > 0) return;
  // A wave whose hosts have left gets its evidence from their replacements.
  const turnover = await readTurnover(tx, row, wave, now);
  if (row.attrition !== null && turnover?.remaining === 0) return;
  if (!row.isEphemeral && turnover !== undefined && turnover.replacements.length > 0)
    return wave.state === "ended" ? undefined : refillWave(tx, row, wave.k, turnover, now);
  await waiveEvidence(tx, row, wave.k);
}

/** Overrides the gates in the waves where they hold the rollout. Other waves are still checked. */
async function waiveGates(tx: Db, row: RolloutRow, hasAcceptedDrops: boolean): Promise<void> {
  // Analysis is overridden check by check.
  if (row.holds.analysis !== undefined) await overrideHoldingChecks(tx, row);
  if (row.holds.data_flow?.flow === "loss") await acceptLosses(tx, row);
  if (row.holds.data_flow !== undefined) await waiveFlowGate(tx, row, hasAcceptedDrops);
}

const entryOf = (call: ControlCall, now: Date): Attribution => ({
  at: now.toISOString(),
  by: call.claimed === undefined ? call.principal : `${call.principal} (says ${call.claimed})`,
  reason: call.reason ?? "",
});
