/** Writes each rollout notification once, in the transaction that causes it. */
import { hasReports } from "../../domain/data-flow/delivery/rollout-delivery.ts";
import { adviseControls } from "../../domain/explain/advise-controls.ts";
import type { Advised, NotificationData } from "../../domain/notify/kinds.ts";
import type { FinalState } from "../../domain/rollout/phases.ts";
import type { Db } from "../database.ts";
import { readRolloutDelivery } from "../delivery/rollout-delivery.ts";
import { readForecastResults } from "../data-flow/forecasts.ts";
import { readLatestWaveFlow } from "../data-flow/wave-flow.ts";
import { briefOf } from "../../domain/problems/brief.ts";
import { readBrief, readProblem } from "../problems/briefs.ts";
import { noteNotification } from "./notifications.ts";
import {
  readControlView,
  readRollout,
  type BlockedChange,
  type RolloutRow,
  type RolloutSummary,
  type WaveRow,
} from "../rollout/rollouts.ts";

type Name = Pick<RolloutRow, "fleet" | "n">;
const nameOf = ({ fleet, n }: Name): string => `${fleet}/${n}`;

/** Reads the row again, because the caller has just changed it. */
async function readAdvice(tx: Db, fleet: string, n: number | null, at: Date): Promise<Advised> {
  const row = n === null ? undefined : await readRollout(tx, fleet, n);
  if (row === undefined) return { advice: [] };
  const problem = await readBrief(tx, row, at);
  return { advice: adviseControls(await readControlView(tx, row)), ...(problem && { problem }) };
}

/** Notifies that a wave needs approval, once per approval request. */
export async function noteApprovalNeeded(
  tx: Db,
  row: Name & { policy: Pick<RolloutRow["policy"], "approvalTimeoutMs" | "dataFlow"> },
  wave: Pick<WaveRow, "k" | "name" | "approval" | "askedAt">,
  at: Date,
): Promise<void> {
  const askedAt = wave.askedAt ?? at;
  const { approvalTimeoutMs } = row.policy;
  const dataFlow = await readLatestWaveFlow(tx, row);
  const forecasts = await readForecastResults(tx, row);
  const delivery = await readRolloutDelivery(tx, row);
  const problem = await readProblem(tx, row, at);
  const isHarmful = problem?.action.control === "rollback";
  await noteNotification(tx, {
    key: `approval_needed:${nameOf(row)}/${wave.k}:${askedAt.toISOString()}`,
    kind: "approval_needed",
    at,
    data: {
      fleet: row.fleet,
      n: row.n,
      wave: wave.name,
      people: wave.approval === "two_person" ? 2 : 1,
      until: approvalTimeoutMs === null ? null : new Date(askedAt.getTime() + approvalTimeoutMs).toISOString(),
      ...(dataFlow !== undefined && { dataFlow }),
      ...(forecasts.length > 0 && { forecasts }),
      ...(delivery !== undefined && { delivery }),
      ...(isHarmful && { problem: briefOf(problem) }),
      ...(problem?.action.control === null && { firstStep: problem.action }),
    },
  });
}

/** Notifies each time a rollout stops because it exceeded its failure threshold. */
export async function noteThreshold(
  tx: Db,
  row: Name,
  stop: Omit<NotificationData["threshold_reached"], keyof Name>,
  at: Date,
): Promise<void> {
  const key = `threshold_reached:${nameOf(row)}:${at.toISOString()}`;
  const data = { fleet: row.fleet, n: row.n, ...stop, ...(await readAdvice(tx, row.fleet, row.n, at)) };
  await noteNotification(tx, { key, kind: "threshold_reached", at, data });
}

/** Notifies that a rollout needs an operator, for a reason other than a manual pause or a threshold. */
export async function notePaused(tx: Db, { fleet, n }: Name, reason: string, at: Date): Promise<void> {
  const key = `rollout_paused:${nameOf({ fleet, n })}:${at.toISOString()}`;
  await noteNotification(tx, {
    key,
    kind: "rollout_paused",
    at,
    data: { fleet, n, reason, ...(await readAdvice(tx, fleet, n, at)) },
  });
}

/**
 * Notifies that a promotion is overdue because newer changes keep restarting the wait. Sent once for the entire wait,
 * which can span many rollouts.
 */
export async function noteOverdue(tx: Db, { fleet, n }: Name, why: string, sinceMs: number, at: Date): Promise<void> {
  const data = { fleet, n, reason: `waiting for promotion: ${why}` };
  await noteNotification(tx, { key: `promotion_overdue:${fleet}:${sinceMs}`, kind: "rollout_paused", at, data });
}

const MAX_NAMED = 10;

/** Notifies that catch-up could not roll these hosts back. Sent at most once a minute for each fleet. */
export async function noteFailedReturns(tx: Db, { fleet, n }: Name, hosts: readonly string[], at: Date): Promise<void> {
  if (hosts.length === 0) return;
  const { rows } = await tx.query<{ name: string }>(
    "select host_name as name from targets where fleet = $1 and n = $2 and host = any($3::uuid[]) order by host_name",
    [fleet, n, hosts.slice(0, MAX_NAMED)],
  );
  const data = { fleet, hosts: hosts.length, hostNames: rows.map(({ name }) => name) };
  const key = `rollback_failed:${fleet}:${Math.floor(at.getTime() / 60_000)}`;
  await noteNotification(tx, { key, kind: "rollback_failed", at, data });
}

/** A superseded rollout sends no notification; its successor does. */
const ENDS = {
  succeeded: "rollout_succeeded",
  failed: "rollout_failed",
  rolled_back: "rollout_rolled_back",
  aborted: "rollout_aborted",
  superseded: null,
} as const satisfies Record<FinalState, string | null>;

type Ended = Pick<RolloutSummary, "kind" | "fleet" | "n" | "run" | "version" | "commit" | "notRolledBack">;

/** Notifies of a change rollout's end, once per run, so a retried rollout notifies again. */
export async function noteRolloutEnd(
  tx: Db,
  { kind, fleet, n, run, version, commit, notRolledBack }: Ended,
  outcome: FinalState,
  reason: string,
  at: Date,
): Promise<void> {
  const told = ENDS[outcome];
  if (kind !== "change" || told === null) return;
  const more =
    outcome === "succeeded" ? await readReportedDelivery(tx, { fleet, n }) : await readAdvice(tx, fleet, n, at);
  const data = { fleet, n, version, commit, reason, ...more, ...(notRolledBack > 0 && { notRolledBack }) };
  await noteNotification(tx, { key: `rollout_end:${nameOf({ fleet, n })}:${run}`, kind: told, at, data });
}

async function readReportedDelivery(
  tx: Db,
  name: Name,
): Promise<Pick<NotificationData["rollout_succeeded"], "delivery">> {
  const delivery = await readRolloutDelivery(tx, name);
  return hasReports(delivery) ? { delivery } : {};
}

/** Notifies that a change is blocked until an operator retries or replaces it. */
export async function noteBlocked(tx: Db, fleet: string, { n, because, at }: BlockedChange): Promise<void> {
  const key = `change_held:${fleet}/${n ?? "none"}:${at}`;
  await noteNotification(tx, {
    key,
    kind: "change_held",
    at: new Date(at),
    data: { fleet, n, because, ...(await readAdvice(tx, fleet, n, new Date(at))) },
  });
}
