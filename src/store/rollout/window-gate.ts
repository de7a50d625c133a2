/**
 * Evaluates a rollout's windows with its hosts' measured durations, and pauses a rollout whose hosts take longer than
 * any window. This runs wherever the state is derived, so no cause is missed.
 */
import { allows, gateBlockers, intentOf } from "../../domain/rollout/blockers.ts";
import { expectedHostMs, NOTHING_MEASURED, type Measured } from "../../domain/rollout/plan/estimate-host.ts";
import { lengthText } from "../../domain/explain/explain-time.ts";
import type { Frozen } from "../../domain/rollout/freeze.ts";
import { holdsOf, isHeld, type Pause, type Holds } from "../../domain/rollout/holds.ts";
import { isFinalState } from "../../domain/rollout/phases.ts";
import { frozenGate, evaluateWindow, type WindowGate } from "../../domain/rollout/window/window-gate.ts";
import { neverFitsText } from "../../domain/rollout/window/window-text.ts";
import { appendAudit } from "../auth/audit.ts";
import type { Db } from "../database.ts";
import { readFrozen } from "../freeze/freezes.ts";
import type { RolloutRow } from "./rollouts.ts";
import { applyEvent } from "./write-lifecycle.ts";

type Row = Pick<RolloutRow, "fleet" | "n" | "policy">;

/** Only the most recent hosts are measured, because a catch-up can exist for years. */
const MEASURED_HOSTS = 1_000;

/** Measures the time from offer to any outcome. Skips attempts that were withdrawn or never started. */
export async function readMeasured(db: Db, { fleet, n, policy }: Row): Promise<Measured> {
  if (policy.finishInWindow !== true || policy.windows.length === 0) return NOTHING_MEASURED;
  const { rows } = await db.query<Measured>(
    `select count(*)::int as hosts, percentile_disc(0.9) within group (order by ms) as "p90Ms"
       from (select (extract(epoch from a.finished_at - a.offered_at) * 1000)::float8 as ms
               from attempts a join rollouts r using (fleet, n)
              where a.fleet = $1 and a.n = $2 and a.direction = 'forward' and a.phase <> 'cancelled'
                and a.offered_at is not null and a.finished_at > coalesce(r.measured_from, '-infinity')
              order by a.finished_at desc limit $3) ended`,
    [fleet, n, MEASURED_HOSTS],
  );
  return rows[0] ?? NOTHING_MEASURED;
}

const OPEN: WindowGate = { open: true, untilMs: null };

/** Closed by a freeze of the fleet, or by the rollout's windows unless it skips them. Neither stops a revert. */
export async function readWindowGate(db: Db, row: RolloutRow, now: Date): Promise<WindowGate> {
  const frozen = await readFrozen(db, row, now);
  if (frozen === null && row.windowSkip !== null) return OPEN;
  const gate = frozen ? frozenGate(frozen) : evaluateWindow(row.policy, await readMeasured(db, row), now.getTime());
  return !gate.open && allows(gateBlockers(gate), intentOf(row, { direction: "forward" })) ? OPEN : gate;
}

/** The freeze that stops this rollout's new offers. Null if there is none, or if the rollout has ended or is ending. */
export async function readRolloutFreeze(db: Db, row: RolloutRow, now: Date): Promise<Frozen | null> {
  if (isFinalState(row.state) || row.ending !== null) return null;
  const gate = await readWindowGate(db, row, now);
  return !gate.open && gate.why === "frozen" ? gate.frozen : null;
}

/**
 * Pauses a rollout if no window is long enough for its remaining hosts, which would otherwise wait forever. Returns the
 * resulting holds. Call it with the rollout's row locked.
 */
export async function holdWhenNothingFits(tx: Db, row: RolloutRow, gate: WindowGate, now: Date): Promise<Holds> {
  const isFree = !isFinalState(row.state) && row.ending === null && row.preparedAt !== null && !isHeld(row.holds);
  if (gate.open || gate.why !== "never_fits" || !isFree || !(await hasWaiting(tx, row))) return row.holds;
  const { fleet, n } = row;
  const first = lengthText(expectedHostMs(row.policy));
  const reason = `${neverFitsText(gate)}; resume the rollout to reset the estimate to ${first} per host`;
  const pause: Pause = { kind: "short_window", at: now.toISOString(), by: "system", reason, cause: "window" };
  await applyEvent(tx, row, { is: "held", entry: pause }, now);
  const object = `rollout/${fleet}/${n}`;
  const entry = { principal: "system", action: "rollout.window_too_short", object, detail: { reason } };
  await appendAudit(tx, { ...entry, outcome: "accepted" }, now);
  return { ...row.holds, ...holdsOf(pause) };
}

async function hasWaiting(tx: Db, { fleet, n }: RolloutRow): Promise<boolean> {
  const { rows } = await tx.query<{ waits: boolean }>(
    `select exists (select from attempts where fleet = $1 and n = $2 and direction = 'forward' and phase = 'pending'
        and finished_at is null) as waits`,
    [fleet, n],
  );
  return rows[0]?.waits === true;
}

/**
 * Discards the measured durations when the hold from `holdWhenNothingFits` is lifted, so that the initial estimate
 * applies again.
 */
export async function measureAnew(tx: Db, { fleet, n, holds }: RolloutRow, now: Date): Promise<void> {
  if (holds.operator?.cause !== "window") return;
  await tx.query("update rollouts set measured_from = $3 where fleet = $1 and n = $2", [fleet, n, now]);
}
