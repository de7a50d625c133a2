/**
 * The planner's activities: render what every agent should have, plan each fleet in one transaction, and make sure that
 * every open rollout has its workflow. Only `reconcile` calls them.
 */
import { Context } from "@temporalio/activity";
import { CHANNELS } from "../../domain/channels.ts";
import type { Snapshot } from "../../domain/gitops/snapshot.ts";
import { announceDue } from "../../store/rollout/announce.ts";
import { appendAudit } from "../../store/auth/audit.ts";
import { transaction, type Db } from "../../store/database.ts";
import { rolloutsWithRegressions } from "../../store/rollout/evidence.ts";
import { readSnapshot } from "../../store/gitops/gitops.ts";
import { closeWithdrawals } from "../../store/offer/offers.ts";
import { openRollouts, stragglers } from "../../store/rollout/open-rollouts.ts";
import { changeRollout } from "../../store/rollout/rollout-state.ts";
import { planFingerprint } from "../../store/fleet/desired-state.ts";
import { createFirstInstalls } from "../first-install/first-installs.ts";
import { followFreezes } from "../freeze/follow-freezes.ts";
import { planAll, type PlanReport } from "./plan-fleets.ts";
import { createProvenSnapshots, type ProvenSnapshots } from "./plan-input.ts";
import { fetchForWaiting } from "../rollout/prepare-artifacts.ts";
import type { RolloutDeps } from "../rollout/rollout-deps.ts";
import { checkRegressions, advanceAttempts } from "../rollout/advance-attempts.ts";
import { startRollout, tellChanged, wakeCatchUp } from "../start-workflows.ts";
import { timingsOf } from "../rollout/timings.ts";
import { createChangeWaiter } from "../wait-for-change.ts";

/** A catch-up is woken no more often: one signal for each round of the planner would fill its history. */
const WAKE_MS = 60_000;

/** What a plan of ten thousand hosts costs is a core for seconds: while they report, one plan would follow on the other. */
const REST_PER_PLAN = 5;
const LONGEST_REST_MS = 30_000;

export type Watched = { reason: "changed" | "quantum"; fingerprint: string };

export function createPlanActivities(deps: RolloutDeps) {
  const { pool, now, log } = deps;
  const { fingerprintMs, coalesceMs } = timingsOf(deps);
  const proven = createProvenSnapshots();
  const readInForce = createInForce(pool, proven);
  const isWoken = createWakes();
  const firstInstalls = createFirstInstalls(deps);
  return {
    /**
     * Plans every fleet. Afterwards `wanted` says what each agent should have, and each new change has its rollout.
     * `restMs`: how long `watchFleets` leaves it at that, five times what this plan took and 30 s at most.
     */
    async planFleets(): Promise<PlanReport & { fingerprint: string; restMs: number; coalesceMs?: number }> {
      const startedMs = now().getTime();
      const restMs = (): number => Math.min(LONGEST_REST_MS, REST_PER_PLAN * (now().getTime() - startedMs));
      const fingerprint = await planFingerprint(pool);
      const snapshot = await readInForce();
      if (snapshot === undefined)
        return { commit: null, agents: 0, created: [], superseded: [], fingerprint, restMs: restMs(), coalesceMs };
      const report = await planAll(deps, snapshot, () => Context.current().heartbeat(), proven);
      if (report.created.length + report.superseded.length > 0) log.info(report, "planned");
      return { ...report, fingerprint, restMs: restMs(), coalesceMs };
    },

    /**
     * Starts the workflow of every open rollout that Temporal does not have, wakes those that are to end while they
     * wait, and starts fetches that late hosts need.
     */
    ensureWorkflows: () => ensureWorkflows(deps, isWoken),

    /**
     * Waits until planning could come to another result. Meanwhile it records hosts to their end whose rollout has ended
     * before them (aborted past the stop), counts regressions of updated hosts, closes withdrawals that are over,
     * advances first installs, follows freezes, and tells pages what is owed to them. Heartbeats.
     * What agents did within `restMs` is planned afterwards; a poke (Git, a version choice) waits for nothing.
     */
    async watchFleets(input: { fingerprint: string; quantumMs: number; restMs?: number }): Promise<Watched> {
      const startedMs = now().getTime();
      const alarm = createChangeWaiter(deps, { [CHANNELS.agents]: () => true, [CHANNELS.rollouts]: () => true });
      let sweepMs = startedMs;
      let lookMs = startedMs + (input.restMs ?? 0);
      try {
        for (;;) {
          const at = now();
          await settleStragglers(deps, at);
          if (at.getTime() >= sweepMs) {
            sweepMs = at.getTime() + fingerprintMs;
            await sweepRegressions(deps, at);
          }
          await closeWithdrawals(pool, at);
          await followFreezes(deps, () => Context.current().heartbeat());
          await firstInstalls.advanceIfDue();
          await transaction(pool, announceDue);
          if (at.getTime() >= lookMs) {
            lookMs = at.getTime() + fingerprintMs;
            const fingerprint = await planFingerprint(pool);
            if (fingerprint !== input.fingerprint) return { reason: "changed", fingerprint };
          }
          if (at.getTime() - startedMs >= input.quantumMs) return { reason: "quantum", fingerprint: input.fingerprint };
          await alarm.wait(at.getTime(), at.getTime() + fingerprintMs);
        }
      } finally {
        alarm.close();
      }
    },
  };
}

async function ensureWorkflows(
  deps: RolloutDeps,
  isWoken: ReturnType<typeof createWakes>,
): Promise<{ started: string[]; fetches: number }> {
  const { pool, client, now } = deps;
  const started: string[] = [];
  for (const rollout of await openRollouts(pool, now())) {
    const { fleet, n, kind } = rollout;
    if (kind === "catch_up" && !isWoken(fleet, now().getTime())) await wakeCatchUp(client, fleet);
    else if (await startRollout(client, rollout)) {
      started.push(`${fleet}/${n}`);
      if (rollout.isBegun) await auditRestart(deps, `rollout/${fleet}/${n}`);
    } else if (rollout.isOver) await tellChanged(client, rollout, "ending");
    else if (rollout.isDue) await tellChanged(client, rollout, "window");
    Context.current().heartbeat();
  }
  return { started, fetches: await fetchForWaiting(deps) };
}

/** Rendering caches by object identity, so the applied and last known good revisions keep their objects. */
function createInForce(db: Db, proven: ProvenSnapshots): () => Promise<Snapshot | undefined> {
  let kept: Snapshot | undefined;
  return async () => {
    const read = await readSnapshot(db);
    if (read?.commit !== kept?.commit) kept = read && { ...read, ...(await proven(db, read.commit)) };
    return kept;
  };
}

/** Whether a fleet's catch-up was woken a short while ago; who asks when it was not wakes it. */
function createWakes(): (fleet: string, atMs: number) => boolean {
  const wokenMs = new Map<string, number>();
  return (fleet, atMs) => {
    if (atMs - (wokenMs.get(fleet) ?? Number.NEGATIVE_INFINITY) < WAKE_MS) return true;
    wokenMs.set(fleet, atMs);
    return false;
  };
}

/** Audits the restart of a workflow that was terminated or deleted. Temporal does not say by whom. */
async function auditRestart({ pool, now }: RolloutDeps, object: string): Promise<void> {
  const detail = { because: "its workflow was not running in Temporal" };
  const entry = { principal: "system", action: "rollout.restart", object, outcome: "accepted", detail } as const;
  await transaction(pool, (tx) => appendAudit(tx, entry, now()));
}

async function settleStragglers({ pool }: RolloutDeps, at: Date): Promise<void> {
  for (const { fleet, n } of await stragglers(pool)) await advanceAttempts(pool, fleet, n, at);
}

/** A rollout that waits for an approval, a window or a person watches no host itself. */
async function sweepRegressions({ pool, client }: RolloutDeps, at: Date): Promise<void> {
  for (const name of await rolloutsWithRegressions(pool)) {
    await transaction(pool, (tx) => changeRollout(tx, name, at, (row) => checkRegressions(tx, row, at)));
    await tellChanged(client, { ...name, kind: "change" }, "regression");
  }
}
