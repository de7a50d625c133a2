/** Withdraws the offers of a rollout that hosts have not acted on yet. */
import { partsOf } from "../../domain/rollout/attempt/attempt-facts.ts";
import { matchHostAttempt } from "../../domain/rollout/attempt/evaluate-attempt.ts";
import { isWithdrawable } from "../../domain/rollout/attempt/evaluate-handover.ts";
import { blocking, intentOf, type Blocker, type BlockerKind, type Intent } from "../../domain/rollout/blockers.ts";
import { BEFORE_STOP, type Direction, type OfferPart } from "../../domain/rollout/phases.ts";
import { changeAttempts } from "../attempts/write-attempts.ts";
import type { Db } from "../database.ts";
import { applyMoves, hostsInFlight, readInFlight, type Move } from "../rollout/attempts.ts";
import type { RolloutRow } from "../rollout/rollouts.ts";

type Unsent = { id: string; direction: Direction; part: OfferPart; intent: Intent | null };

/** Closes the unsent offers that these blockers stop. Their attempts return to `pending`; a host between two parts continues. */
export async function withdrawUnsentOffers(
  tx: Db,
  row: RolloutRow,
  blockers: readonly Blocker[],
  now: Date,
): Promise<void> {
  if (blockers.length === 0) return;
  const { rows } = await tx.query<Unsent>(
    `select o.id, o.direction, o.kind as part,
        (select a.intent from attempts a where (a.fleet, a.n, a.host, a.attempt) = (o.fleet, o.n, o.host, o.attempt)) as intent
       from offers o
      where o.fleet = $1 and o.n = $2 and o.direction in ('forward', 'back') and o.sent_at is null and o.closed_at is null
        and (select bool_or(e.kind <> o.kind and e.sent_at is not null) from offers e
          where (e.fleet, e.n, e.host, e.attempt) = (o.fleet, o.n, o.host, o.attempt)) is not true`,
    [row.fleet, row.n],
  );
  for (const [kind, offers] of Map.groupBy(rows, (offer) => blocking(blockers, intentOf(row, offer))[0]?.kind)) {
    if (kind === undefined) continue;
    const closed = await tx.query<{ host: string }>(
      `update offers set closed_at = $1, close_reason = $2::text || ' before it was sent'
        where id = any($3::uuid[]) and sent_at is null and closed_at is null returning host`,
      [now, CLOSE_REASONS[kind] ?? "held", offers.map(({ id }) => id)],
    );
    await changeAttempts(
      tx,
      row,
      closed.rows.map(({ host }) => host),
      { is: "offer_withdrawn" },
      now,
    );
  }
}
const CLOSE_REASONS: Partial<Record<BlockerKind, string>> = {
  window: "its window closed",
  freeze: "frozen",
  supersede: "superseded",
};

/**
 * Cancels the updates of hosts that have not stopped their supervisor yet, by offering them their current version.
 * Returns the count.
 */
export async function withdrawBeforeStop(
  tx: Db,
  row: RolloutRow,
  why: string,
  now: Date,
  only?: ReadonlySet<string>,
): Promise<number> {
  const hosts = only === undefined ? await hostsInFlight(tx, row.fleet, row.n) : [...only];
  const moves = (await readInFlight(tx, row.fleet, row.n, hosts))
    .filter(({ facts, offer, target, collector, updater, isReturn }) => {
      // The phase follows the host's steps with a delay.
      const reported = matchHostAttempt({ attempt: facts, target, updater })?.status ?? "offered";
      // A target between its two parts must finish. Withdrawing would leave it in neither the old nor the new state.
      const isFirstPart = facts.part === "package" && partsOf(target, "forward")[0] === "package";
      return (
        isFirstPart &&
        !isReturn &&
        // The updater's steps are stored later than the collector's version.
        collector?.version !== target.toVersion &&
        isWithdrawable(offer?.handover ?? null) &&
        offer?.direction !== "take_back" &&
        facts.direction === "forward" &&
        [facts.phase, reported].every((phase) => BEFORE_STOP.some((before) => before === phase))
      );
    })
    .map((from): Move => ({
      from,
      to: { phase: "cancelled", failureClass: "withdrawn", error: `withdrawn: ${why}`, close: why, withdraw: true },
    }));
  return moves.length === 0 ? 0 : (await applyMoves(tx, row.fleet, row.n, moves, now)).length;
}
