/** The end of a rollout: pending targets are closed, the change is blocked or becomes the last known good, and the reason is announced. */
import { BASE_HASHES } from "./base-hashes.ts";
import { CONFIG_STATUS } from "../../domain/rollout/attempt/attempt-facts.ts";
import type { CancelCode } from "../../domain/rollout/attempt/transition.ts";
import { changeAttempts, type CurrentAttempt } from "../attempts/write-attempts.ts";
import { jsonb } from "../jsonb.ts";
import { ITS_TARGET } from "./counts.ts";
import { recordProblem } from "./recorded-problems.ts";
import { readHeadline, readRefusal } from "./headline.ts";
import type { BlockedChange } from "./rollouts.ts";
import { describeOutcome } from "../../domain/explain/describe-outcome.ts";
import { shownState } from "../../domain/explain/rollout-status.ts";
import { holdsTheEnd } from "../../domain/rollout/holds.ts";
import { isOver, type FinalState } from "../../domain/rollout/phases.ts";
import { appendAudit } from "../auth/audit.ts";
import type { Db } from "../database.ts";
import { decideAllHosts } from "../rollback/continue-rollback.ts";
import { announce } from "./announce.ts";
import { noteBlocked, noteRolloutEnd } from "../notify/notify-rollout.ts";
import { getRollout, lockFleet, readRollout, readWaves, type RolloutRow } from "./rollouts.ts";
import { unmarkWorkflow } from "./workflow-marks.ts";
import { applyEvent } from "./write-lifecycle.ts";
import { readAbandoned } from "../data-flow/wave-flow.ts";
import { isAwaitingStop } from "../stops/api-processes.ts";

/**
 * The outcomes that cancel pending targets, with the code to use. After a success or failure, offline targets stay
 * pending and catch-up handles them.
 */
const CANCELS: Partial<Record<FinalState, CancelCode>> = {
  aborted: "aborted",
  superseded: "superseded",
  rolled_back: "rolled_back",
};

/**
 * Ends the rollout. Does nothing if it has already ended, or if a control came first. `because`, if set, replaces the
 * generated reason.
 */
export async function endRolloutRow(
  tx: Db,
  fleet: string,
  n: number,
  outcome: FinalState,
  because: string | null,
  now: Date,
): Promise<void> {
  const owner = await lockFleet(tx, fleet);
  const row = await readRollout(tx, fleet, n, "update");
  if (row === undefined || row.finishedAt !== null) return;
  // An end with a reason of its own, such as that of a restore, does not wait for a hold.
  if (isOvertaken(because === null ? row : { ...row, holds: {} }, outcome)) return;
  const code = CANCELS[outcome];
  // A retry has reopened a wave since this end was decided.
  if (because === null && code === undefined && !(await readWaves(tx, fleet, n)).every(({ state }) => isOver(state)))
    return;
  // A success would release the change to catch-up, and the stop would be refused. The activity is retried.
  if (outcome === "succeeded" && because === null && (await isAwaitingStop(tx)))
    throw new Error(`rollout ${fleet}/${n} cannot succeed while an API process may have a stop that is not stored`);
  await decideAllHosts(tx, row, now);
  if (code !== undefined) await cancelWaiting(tx, row, code, now);
  await tx.query(
    `update waves set state = 'cancelled', finished_at = $3
      where fleet = $1 and n = $2 and state not in ('ended', 'skipped')`,
    [fleet, n, now],
  );
  const ended = await getRollout(tx, fleet, n);
  const headline = outcome === "failed" ? await readHeadline(tx, row) : undefined;
  const warning = outcome === "aborted" ? await readAbandoned(tx, row) : undefined;
  const refusal = outcome === "failed" || outcome === "succeeded" ? await readRefusal(tx, row) : undefined;
  const counted = ended === undefined ? outcome : describeOutcome(ended, outcome);
  // The cause of a failure comes first, because lists truncate the reason.
  const parts = outcome === "failed" ? [headline, refusal, counted] : [warning, counted, refusal];
  const reason = because ?? parts.filter((part) => part !== undefined).join("; ");
  await applyEvent(tx, row, { is: "ended", outcome, reason }, now);
  const notRolledBack = ended?.notRolledBack ?? 0;
  const shown = shownState({ state: outcome, notRolledBack });
  const isCurrent = owner.changeKey === row.wantedKey;
  if (outcome !== "succeeded" && outcome !== "superseded" && isCurrent) await blockChange(tx, row, shown, reason, now);
  if (row.kind === "catch_up" && outcome === "aborted")
    await tx.query("update fleets set catch_up_aborted_key = change_key where name = $1", [fleet]);
  if (row.kind === "catch_up") await unmarkWorkflow(tx, row);
  await proveNewest(tx, fleet);
  const isGood = outcome === "succeeded" && n >= owner.firstN;
  if (isGood && owner.baseline?.hasRun === true && (await hadNoHost(tx, row)))
    await tx.query("update fleets set baseline = $2 where name = $1", [
      fleet,
      jsonb({ ...owner.baseline, hasUnprovenChange: true }),
    ]);
  else if (isGood) await makeBaseline(tx, row);
  const object = `rollout/${fleet}/${n}`;
  await appendAudit(
    tx,
    { principal: "system", action: "rollout.end", object, outcome: "accepted", detail: { outcome: shown, reason } },
    now,
  );
  await noteRolloutEnd(tx, { ...row, notRolledBack }, shown, reason, now);
  await announce(tx, fleet, n, shown);
}

/** An operator paused, aborted or rolled back after this end was decided. Their control wins. */
function isOvertaken({ ending, holds }: RolloutRow, outcome: FinalState): boolean {
  if (outcome === "aborted") return ending === "rollback";
  if (outcome === "rolled_back") return false;
  if (ending === "rollback" || ending === "abort") return true;
  return outcome === "succeeded" && holdsTheEnd(holds);
}

async function cancelWaiting(tx: Db, row: RolloutRow, code: CancelCode, now: Date): Promise<void> {
  const errorOf = ({ direction, error }: CurrentAttempt): string =>
    direction === "back" ? "the rollback ended before it returned this host" : code === "superseded" ? error : "";
  await changeAttempts(tx, row, "open", (it) => ({ is: "cancelled", code, error: errorOf(it), only: "pending" }), now);
}

export const whyBlocked = (n: number, outcome: FinalState, reason: string): string =>
  `rollout ${n} ${outcome === "failed" ? "failed" : `was ${outcome.replace("_", " ")}`} (${reason})`;

/** Blocks this desired state from being planned again until a user acts. The fleet's page shows the block. */
async function blockChange(tx: Db, row: RolloutRow, outcome: FinalState, reason: string, now: Date): Promise<void> {
  const held: BlockedChange = {
    n: row.n,
    wantedKey: row.wantedKey,
    because: whyBlocked(row.n, outcome, reason),
    at: now.toISOString(),
  };
  await tx.query("update fleets set held = $2 where name = $1", [row.fleet, jsonb(held)]);
  await noteBlocked(tx, row.fleet, held);
  await recordProblem(tx, row, reason, now);
}

/** The last known good state is that of the newest rollout that succeeded and was not rolled back, if any. */
export async function proveNewest(tx: Db, fleet: string): Promise<void> {
  await tx.query(
    `update fleets set (proven_version, proven_commit) = (select version, commit from rollouts
         where fleet = $1 and n >= first_n and state = 'succeeded' order by n desc limit 1)
      where name = $1`,
    [fleet],
  );
}

/**
 * Whether no host ran the change. Such a rollout succeeds when it is promoted or resumed, which does not show that the
 * change is good.
 */
async function hadNoHost(db: Db, { fleet, n }: RolloutRow): Promise<boolean> {
  const { rowCount } = await db.query(
    `select where not exists (select from attempts where fleet = $1 and n = $2 and phase = 'succeeded')
        and not exists (select from wanted w join agents c on c.uid = w.host join configs g on g.hash = c.remote_config_hash where w.fleet = $1)`,
    [fleet, n],
  );
  return rowCount === 1;
}

/**
 * Makes the rollout the last known good state. `hasRun` is false if it updated only the version of hosts without a
 * configuration, so that the configuration is untested.
 */
async function makeBaseline(tx: Db, { fleet, n, commit, version }: RolloutRow): Promise<void> {
  await tx.query(
    `update fleets set baseline = $3::jsonb
       || jsonb_strip_nulls(jsonb_build_object('replaced', (select replaced_snapshot from rollouts where fleet = $1 and n = $2)))
       || jsonb_build_object('hasRun',
         exists (select from attempts a ${ITS_TARGET} where a.fleet = $1 and a.n = $2 and a.phase = 'succeeded'
           and (t.to_config_hash is not null or (select c.remote_config_status = ${CONFIG_STATUS.applied} and g.hash not in (${BASE_HASHES})
             from agents c join configs g on g.hash = c.remote_config_hash where c.uid = a.host)))) where name = $1`,
    [fleet, n, jsonb({ fleet, commit, version, renderVersion: version })],
  );
}
