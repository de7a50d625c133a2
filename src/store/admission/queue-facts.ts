/** Reads the facts about a rollout and its fleet that can delay any host's next offer, such as slots and spacing. */
import type { QueueFacts } from "../../domain/rollout/admission/admit.ts";
import { blocker, blockersOf } from "../../domain/rollout/blockers.ts";
import type { GateVerdict } from "../../domain/rollout/verdict.ts";
import type { Holds } from "../../domain/rollout/holds.ts";
import { NEW_HOST_INTENTS, type Slots } from "../../domain/rollout/offer-queues.ts";
import type { Direction, Ending } from "../../domain/rollout/phases.ts";
import { hasUnseenEffect } from "../../domain/data-flow/gate/touched-streams.ts";
import { pendingRemovals } from "../../domain/data-flow/gate/carriers.ts";
import type { Db } from "../database.ts";
import { readCatchUpFlowGate } from "../data-flow/catch-up-flow.ts";
import { readClosedEndpoints } from "../data-flow/closed-endpoints.ts";
import { readKept, readStreams } from "../data-flow/flow-streams.ts";
import { IN_FLIGHT_PHASES } from "../rollout/counts.ts";
import { lastOfferAt } from "../rollout/last-offer.ts";
import type { RolloutRow } from "../rollout/rollouts.ts";
import { isOfEarlierFleet } from "../rollout/slots.ts";
import { checkUpdatedHosts } from "../rollout/updated-hosts-check.ts";

const PASS: GateVerdict = { is: "pass" };
const NO_TRAFFIC = { awaitsConfirmation: false, kept: [] };

/** Queries only for what the rollout's policy and direction need. */
export async function readQueueFacts(
  db: Db,
  row: RolloutRow,
  direction: Direction,
  slots: Slots,
  now: Date,
): Promise<QueueFacts> {
  const { spacingMs, failureDomain } = row.policy;
  const last = spacingMs > 0 ? await lastOfferAt(db, row.fleet, row.n) : null;
  const isChange = row.kind === "change" && direction === "forward";
  return {
    slots,
    spacedMs: last == null ? 0 : last.getTime() + spacingMs,
    busyDomains: failureDomain === undefined ? [] : await readBusyDomains(db, row, direction),
    evidence: direction === "back" || row.isRevert ? PASS : await readEvidence(db, row, now),
    ...(isChange ? await readCatchUp(db, row) : { catchUpBlockers: [], hasFirstTrial: false }),
    ...(isChange ? await readTrafficFacts(db, row) : NO_TRAFFIC),
    hasClosedEndpoint: isChange && (await readClosedEndpoints(db, row)).length > 0,
    returningWave: direction === "back" ? await readReturningWave(db, row) : null,
  };
}

async function readEvidence(db: Db, row: RolloutRow, now: Date): Promise<GateVerdict> {
  if (row.kind === "change") return checkUpdatedHosts(db, row, now);
  const verdict = await readCatchUpFlowGate(db, row);
  // Only a hold stops offers here. A data flow check that is still running already occupies a slot, as in a wave.
  return verdict.is === "hold" ? verdict : PASS;
}

async function readTrafficFacts(db: Db, row: RolloutRow): Promise<Pick<QueueFacts, keyof typeof NO_TRAFFIC>> {
  const streams = await readStreams(db, row);
  const open = streams.filter((it) => !it.isTested || it.removal !== undefined || hasUnseenEffect(it));
  if (row.policy.dataFlow === undefined || open.length === 0) return NO_TRAFFIC;
  return {
    awaitsConfirmation: pendingRemovals(open, row.policy.dataFlow).length > 0,
    kept: (await readKept(db, row)).map(({ host }) => host),
  };
}

/** The failure domains with an attempt in flight. A rollback ignores forward attempts, which may be stuck. */
async function readBusyDomains(db: Db, { fleet, n }: RolloutRow, direction: Direction): Promise<string[]> {
  const { rows } = await db.query<{ domain: string }>(
    `select distinct coalesce((select failure_domain from wanted where host = a.host), '') as domain from attempts a
      where a.fleet = $1 and a.finished_at is null and a.phase in ${IN_FLIGHT_PHASES} and a.code is distinct from 'moved'
        and coalesce(a.intent, '') <> all($3) and ($2 = 'forward' or a.direction = 'back')
        and ${isOfEarlierFleet("a.n")} = ${isOfEarlierFleet("$4")}`,
    [fleet, direction, NEW_HOST_INTENTS, n],
  );
  return rows.map(({ domain }) => domain);
}

async function readCatchUp(
  db: Db,
  { fleet }: RolloutRow,
): Promise<Pick<QueueFacts, "catchUpBlockers" | "hasFirstTrial">> {
  const { rows } = await db.query<{ holds: Holds; ending: Ending | null; hasFirstTrial: boolean }>(
    `select holds, ending, exists (select from wanted w join agents c on c.uid = w.host
          where w.fleet = $1 and w.left_code = 'awaiting_first_host' and c.connected) as "hasFirstTrial"
       from rollouts where fleet = $1 and n = 0 and finished_at is null`,
    [fleet],
  );
  const [catchUp] = rows;
  return catchUp === undefined
    ? { catchUpBlockers: [blocker("abort", "rollout")], hasFirstTrial: false }
    : { catchUpBlockers: blockersOf({ ...catchUp, kind: "catch_up" }), hasFirstTrial: catchUp.hasFirstTrial };
}

/** The latest wave with a connected host that is rolling back or ready to. Null if there is none. */
async function readReturningWave(db: Db, { fleet, n }: RolloutRow): Promise<number | null> {
  const { rows } = await db.query<{ wave: number }>(
    `select wave from (select wave from attempt_counts
          where fleet = $1 and n = $2 and direction = 'back' and wave is not null and (phase = 'pending' or phase in ${IN_FLIGHT_PHASES})
          group by 1 having sum(count) > 0 order by 1 desc) w
      where (select true from attempts a
          where (a.fleet, a.n, a.wave) = ($1, $2, w.wave) and a.finished_at is null and a.direction = 'back'
            and (select connected from agents where uid = a.host)
            and (a.phase <> 'pending' or a.not_before is null and (select true from offers where host = a.host and closed_at is null) is null)
          limit 1)
      order by wave desc limit 1`,
    [fleet, n],
  );
  return rows[0]?.wave ?? null;
}
