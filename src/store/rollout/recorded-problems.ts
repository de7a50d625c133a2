/** Keeps the latest problem in a rollout's Temporal history the same as its entry in the list of problems. */
import { isNamedIn, type Brief } from "../../domain/problems/brief.ts";
import type { Decision } from "../../domain/story/decisions.ts";
import { transaction, type Db, type Pool } from "../database.ts";
import { readBrief, readWaitBrief } from "../problems/briefs.ts";
import { findAwaitedHosts } from "../problems/troubled-hosts.ts";
import { recordDecision } from "./decisions.ts";
import type { RolloutName } from "./rollout-name.ts";
import { readRollout } from "./rollouts.ts";

type Recorded = Extract<Decision, { kind: "problem" }>;

/** Undefined if there is none, or if it has been resolved. */
async function readRecorded(db: Db, { fleet, n }: RolloutName): Promise<Recorded | undefined> {
  const { rows } = await db.query<{ data: Decision }>(
    "select data from rollout_decisions where fleet = $1 and n = $2 and data->>'kind' in ('problem', 'resolved') order by id desc limit 1",
    [fleet, n],
  );
  const last = rows[0]?.data;
  return last?.kind === "problem" ? last : undefined;
}

export async function readUnheldProblem(db: Db, name: RolloutName): Promise<Brief | undefined> {
  const last = name.n === 0 ? undefined : await readRecorded(db, name);
  return last?.isUnheld && last.problem;
}

const isSame = (last: Recorded | undefined, { headline, action }: Brief): boolean =>
  last?.problem.headline === headline && last.problem.action.text === action.text;

/**
 * Records the cause and the advised action of a stopped rollout. `reason`: that of a stop that has just happened.
 * Without it, only a new cause or action is recorded.
 */
export async function recordProblem(tx: Db, name: RolloutName, reason: string | undefined, now: Date): Promise<void> {
  const problem = await readBrief(tx, name, now);
  if (problem !== undefined && (reason !== undefined || !isSame(await readRecorded(tx, name), problem)))
    await recordDecision(tx, name, { kind: "problem", problem, isNamed: isNamedIn(reason ?? "", problem) }, now);
}

/**
 * Records the start or the end of a problem that sets no hold, such as an offline host.
 * The rollout's row must be locked.
 */
async function recordUnheldProblem(tx: Db, name: RolloutName, now: Date): Promise<void> {
  const problem = (await readBrief(tx, name, now)) ?? (await readWaitBrief(tx, name, now));
  const last = await readRecorded(tx, name);
  if (problem !== undefined && !isSame(last, problem))
    await recordDecision(tx, name, { kind: "problem", problem, isNamed: false, isUnheld: true }, now);
  else if (problem === undefined && last?.isUnheld)
    await recordDecision(tx, name, { kind: "resolved", headline: last.problem.headline }, now);
}

/** For a running wave. It takes no lock while all is well. */
export async function followAwaitedHosts(pool: Pool, name: RolloutName, now: Date): Promise<void> {
  if ((await findAwaitedHosts(pool, name)).length === 0 && (await readUnheldProblem(pool, name)) === undefined) return;
  await transaction(pool, async (tx) => {
    const row = await readRollout(tx, name.fleet, name.n, "update");
    if (row?.state === "running") await recordUnheldProblem(tx, name, now);
  });
}
