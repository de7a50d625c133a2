/**
 * Watches a wave. It wakes on reports and deadlines, advances attempts, and returns only when the workflow must decide,
 * so ten thousand hosts cost a few hundred history events.
 */
import { CHANNELS } from "../../domain/channels.ts";
import { heldBy, type Holds } from "../../domain/rollout/holds.ts";
import { hasInFlight, isFinalState, type Direction, type Phase } from "../../domain/rollout/phases.ts";
import type { WindowGate } from "../../domain/rollout/window/window-gate.ts";
import { announceDue } from "../../store/rollout/announce.ts";
import { transaction, type Db } from "../../store/database.ts";
import { lastOfferAt } from "../../store/rollout/last-offer.ts";
import { evaluateArtifacts, noteArtifacts } from "../../store/rollout/needed-artifacts.ts";
import { changeRollout, endRound, readSlots } from "../../store/rollout/rollout-state.ts";
import { openBackAttempts } from "../../store/rollout/rollback-targets.ts";
import { readRollout, type RolloutRow } from "../../store/rollout/rollouts.ts";
import { countWave, type WaveCounts } from "../../store/rollout/targets.ts";
import { readWindowGate } from "../../store/rollout/window-gate.ts";
import { mayOffer } from "./open-offers.ts";
import type { RolloutDeps } from "./rollout-deps.ts";
import { advanceAttempts } from "./advance-attempts.ts";
import { createChangeWaiter } from "../wait-for-change.ts";
import { advanceWave, holdForOffline, readDecision, type Decided } from "./wave-decisions.ts";

export type WatchInput = {
  fleet: string;
  n: number;
  /** Null: the whole rollout, for going back and for draining. */
  k: number | null;
  direction: Direction;
  /** Holds that the workflow knows; it is told when they are others. */
  holds: string;
  /** Return after this time in any case. */
  quantumMs: number;
};
export type Seen = {
  /**
   * `slots_free`: offers can be opened. `done`: nothing of it is left to do. `ending`: the rollout ends otherwise.
   * `holds`: a hold came or went. `quantum`: nothing happened for long.
   */
  reason: "slots_free" | "done" | "ending" | "holds" | "quantum";
  holds: string;
  counts: Partial<Record<Phase, number>>;
};

export const holdsText = (holds: Holds): string => heldBy(holds).join(",");

export async function watchWave(deps: RolloutDeps, input: WatchInput): Promise<Seen> {
  const { pool, now } = deps;
  const startedMs = now().getTime();
  let notedMs = Number.NEGATIVE_INFINITY;
  const alarm = createChangeWaiter(deps, {
    [CHANNELS.agents]: () => true,
    // Other rollouts of the fleet share its slots and its hosts.
    [CHANNELS.rollouts]: (payload) => payload.startsWith(`${input.fleet}/`),
  });
  try {
    for (;;) {
      const at = now();
      const settled = await advanceAttempts(pool, input.fleet, input.n, at);
      if (at.getTime() - notedMs >= NOTE_MS) {
        await noteCopies(deps, input, at);
        notedMs = at.getTime();
      }
      await transaction(pool, announceDue);
      const look = await lookAt(deps, input, at);
      if (look.seen !== undefined) return look.seen;
      if (at.getTime() - startedMs >= input.quantumMs)
        return { reason: "quantum", holds: input.holds, counts: look.counts };
      await alarm.wait(at.getTime(), soonest(settled?.nextMs ?? null, look.nextMs));
    }
  } finally {
    alarm.close();
  }
}

/** How often a wave looks at the copies of its artifacts. */
const NOTE_MS = 5_000;

/** What becomes of its artifacts while a wave runs stands in the rollout; offers look for themselves. */
async function noteCopies({ pool, minCopies }: RolloutDeps, { fleet, n }: WatchInput, now: Date): Promise<void> {
  const row = await readRollout(pool, fleet, n);
  if (row === undefined || isFinalState(row.state)) return;
  const note = await evaluateArtifacts(pool, row, minCopies);
  await transaction(pool, (tx) => noteArtifacts(tx, row, note, now));
}

const soonest = (...moments: (number | null)[]): number | null => {
  const known = moments.filter((moment) => moment !== null);
  return known.length === 0 ? null : Math.min(...known);
};

type Look = { seen?: Seen; counts: WaveCounts["phases"]; nextMs: number | null };

async function lookAt({ pool }: RolloutDeps, input: WatchInput, now: Date): Promise<Look> {
  const { fleet, n, k, direction } = input;
  const row = await readRollout(pool, fleet, n);
  const over = (reason: Seen["reason"], counts: Seen["counts"]): Look => ({
    seen: { reason, holds: row === undefined ? "" : holdsText(row.holds), counts },
    counts,
    nextMs: null,
  });
  if (row === undefined || isFinalState(row.state)) return over("ending", {});
  if (direction === "back" && row.ending === "rollback")
    await transaction(pool, (tx) => openBackAttempts(tx, fleet, n, now));
  const counts = await countWave(pool, { fleet, n, k, direction, now });
  if (await isEnding(pool, row, direction)) return over("ending", counts.phases);
  if (holdsText(row.holds) !== input.holds) return over("holds", counts.phases);
  const decided = await readDecision(pool, row, k, counts, now);
  const { decision } = decided;
  if (decision.do === "wait") return { counts: counts.phases, nextMs: decision.untilMs };
  if (decision.do !== "offer") {
    const isDone = await carryOut(pool, row, decided, now);
    return isDone
      ? over("done", counts.phases)
      : { counts: counts.phases, nextMs: decided.wave ? now.getTime() : null };
  }
  const gate = await readWindowGate(pool, row, now);
  await noteWindow(pool, row, gate, counts.phases.pending ?? 0, now);
  const free = await freeSlots(pool, row, direction, counts, gate, now);
  if (free.can) return over("slots_free", counts.phases);
  return { counts: counts.phases, nextMs: soonest(free.nextMs, decision.untilMs, counts.nextBeforeMs) };
}

/** The direction that is watched has come to its end, for another reason than being done. */
async function isEnding(db: Db, row: RolloutRow, direction: Direction): Promise<boolean> {
  if (row.ending === null) return direction === "back";
  if (row.ending === "supersede") return !(await hasForwardInFlight(db, row));
  return direction === "back" ? row.ending === "abort" : true;
}

async function hasForwardInFlight(db: Db, { fleet, n }: RolloutRow): Promise<boolean> {
  const { phases } = await countWave(db, { fleet, n, k: null, direction: "forward", now: new Date(0) });
  return hasInFlight(phases);
}

/** Returns whether nothing is left to watch. */
async function carryOut(pool: RolloutDeps["pool"], row: RolloutRow, decided: Decided, now: Date): Promise<boolean> {
  const { decision, wave, facts } = decided;
  if (wave !== undefined) return advanceWave(pool, row, wave.k, now);
  if (decision.do === "hold_offline") {
    await transaction(pool, (tx) =>
      changeRollout(tx, row, now, (locked) => holdForOffline(tx, locked, facts.offline, now)),
    );
    return false;
  }
  // A rollback also returns the hosts that are still on their way forward.
  if (row.kind === "change") return row.ending !== "rollback" || !(await hasForwardInFlight(pool, row));
  await endRound(pool, row, now);
  // No host that can get an offer still needs an archive.
  await transaction(pool, (tx) => noteArtifacts(tx, row, null, now));
  return true;
}

/** A window that opened or closed while the wave ran shows in the state, and that none is long enough for who waits. */
async function noteWindow(
  pool: RolloutDeps["pool"],
  row: RolloutRow,
  gate: WindowGate,
  waiting: number,
  now: Date,
): Promise<void> {
  if (row.ending !== null || heldBy(row.holds).length > 0) return;
  const isShown = (row.state === "waiting_window") === !gate.open;
  if (!gate.open && gate.why === "never_fits" ? waiting === 0 : isShown) return;
  await transaction(pool, (tx) => changeRollout(tx, row, now));
}

type Free = { can: boolean; nextMs: number | null };

/** A tenth of the cap free is worth a batch; single slots of a large cap wait for company, so that history stays short. */
async function freeSlots(
  db: Db,
  row: RolloutRow,
  direction: Direction,
  counts: WaveCounts,
  gate: WindowGate,
  now: Date,
): Promise<Free> {
  const ready = { all: counts.ready, first_configs: counts.readyFirst, none: 0 }[mayOffer(row, direction, gate)];
  if (ready === 0) return { can: false, nextMs: gate.open ? gate.untilMs : gate.opensMs };
  const { cap, inFlight } = await readSlots(db, row);
  if (row.policy.spacingMs > 0) {
    const last = await lastOfferAt(db, row.fleet, row.n);
    const nextMs = last === null ? 0 : last.getTime() + row.policy.spacingMs;
    if (now.getTime() < nextMs) return { can: false, nextMs };
    return { can: cap > inFlight, nextMs: null };
  }
  return { can: cap - inFlight >= Math.min(Math.ceil(cap / 10), ready), nextMs: null };
}
