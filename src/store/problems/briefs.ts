/** The entry that the list of problems has for one rollout or incident. Only its own fleet is read, so it names no other team's. */
import { rolloutOf, type TracedLoss } from "../../domain/data-flow/delivery/incident.ts";
import { mayOf } from "../../domain/explain/advise-controls.ts";
import { briefOf, type Brief } from "../../domain/problems/brief.ts";
import { problemOfIncident, problemsOfFleets } from "../../domain/problems/list.ts";
import type { StoppedRollout } from "../../domain/problems/stopped-rollout.ts";
import type { Problem } from "../../domain/problems/problem.ts";
import { describeHolds } from "../../domain/rollout/blockers.ts";
import { isHeld } from "../../domain/rollout/holds.ts";
import { isFinalState } from "../../domain/rollout/phases.ts";
import type { Db } from "../database.ts";
import type { RolloutName } from "../rollout/rollout-name.ts";
import { getRollout, type RolloutDetail } from "../rollout/rollouts.ts";
import { readRolloutProblems, totalsOf } from "./fleet-problems.ts";
import { readSymptoms } from "./read-symptoms.ts";
import { needsUser, readStopped } from "./stopped-rollouts.ts";
import { findAwaitedHosts, readFleetSizes } from "./troubled-hosts.ts";

/** The transaction that sets a hold or asks for an approval derives the state only at its end. */
function withDerivedState(it: RolloutDetail): RolloutDetail {
  if (isFinalState(it.state) || it.state === "paused" || it.ending !== null) return it;
  const state = isHeld(it.holds) ? "paused" : it.control.waiting === null ? it.state : "waiting_approval";
  return { ...it, state, reason: describeHolds(it.holds), control: { ...it.control, state } };
}

async function readIfStopped(db: Db, { fleet, n }: RolloutName): Promise<StoppedRollout | undefined> {
  const it = await getRollout(db, fleet, n);
  const stopped = it && (await readStopped(db, withDerivedState(it)));
  return stopped && (await needsUser(db, stopped)) ? stopped : undefined;
}

export async function readProblem(db: Db, name: RolloutName, now: Date): Promise<Problem | undefined> {
  const stopped = await readIfStopped(db, name);
  return stopped && (await readRolloutProblems(db, stopped, now))[0];
}

/** Undefined unless something is wrong with the rollout. */
export async function readBrief(db: Db, name: RolloutName, now: Date): Promise<Brief | undefined> {
  const problem = await readProblem(db, name, now);
  return problem === undefined || problem.severity === "waiting" ? undefined : briefOf(problem);
}

/** A running rollout has no entry of its own. The entry of the offline hosts that it waits for names it. */
export async function readWaitBrief(db: Db, name: RolloutName, now: Date): Promise<Brief | undefined> {
  const symptoms = await readSymptoms(db, [name.fleet], now, await findAwaitedHosts(db, name));
  if (symptoms.length === 0) return undefined;
  const sizes = totalsOf(await readFleetSizes(db, [name.fleet], now));
  const problem = problemsOfFleets({ symptoms, sizes, rollouts: [], incidents: [] }).find((it) => it.rollout !== null);
  return problem && briefOf(problem);
}

export async function readIncidentBrief(
  db: Db,
  fleet: string,
  losses: readonly TracedLoss[],
  now: Date,
): Promise<Brief | undefined> {
  const n = rolloutOf(losses);
  const origin = n === null ? undefined : await getRollout(db, fleet, n);
  const stopped = origin && (await readIfStopped(db, origin));
  const problem = problemOfIncident(
    { fleet, losses, rollout: origin !== undefined && mayOf(origin.control)("rollback") ? n : null },
    {
      symptoms: await readSymptoms(db, [fleet], now),
      sizes: totalsOf(await readFleetSizes(db, [fleet], now)),
      rollouts: stopped === undefined ? [] : [stopped],
    },
  );
  return problem && briefOf(problem);
}
