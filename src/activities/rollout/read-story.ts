/** Reads a rollout for its workflow, with the decisions that its history does not have yet. */
import { instantText } from "../../domain/explain/explain-time.ts";
import { rolloutPath } from "../../domain/notify/describe.ts";
import type { Brief } from "../../domain/problems/brief.ts";
import { describeHolds } from "../../domain/rollout/blockers.ts";
import { isHeld } from "../../domain/rollout/holds.ts";
import { isFinalState } from "../../domain/rollout/phases.ts";
import { maskInText } from "../../domain/secrets/mask.ts";
import type { Story } from "../../domain/story/decisions.ts";
import { describePlan } from "../../domain/story/describe-plan.ts";
import type { ChosenHosts } from "../../domain/story/describe-step.ts";
import { isStoryDue, tellStory } from "../../domain/story/tell-story.ts";
import { readBrief } from "../../store/problems/briefs.ts";
import { readDecisions, readLastDecisionId, readRecordedId, writeRecordedId } from "../../store/rollout/decisions.ts";
import { readGateWatchers } from "../../store/rollout/gate-watchers.ts";
import { readPlanFacts, readRollbackVersions } from "../../store/rollout/plan-facts.ts";
import { readUnheldProblem } from "../../store/rollout/recorded-problems.ts";
import { readView, type RolloutView } from "../../store/rollout/rollout-state.ts";
import { mustView, type RolloutDeps } from "./rollout-deps.ts";

export type RolloutRef = {
  fleet: string;
  n: number;
  /**
   * The last decision in the workflow's history. Absent for workflows of release 0.3.0 or older, which record no
   * decisions.
   */
  recordedId?: number | undefined;
  /** True for the first read of a workflow run. */
  isFirst?: boolean;
};
export type Loaded = RolloutView & {
  story?: Story;
  problem?: Brief;
  /** An earlier run has left `watchGates` unfinished. */
  watchesGates?: boolean;
  /** The versions that hosts return to. Set only during a rollback. */
  rollbackVersions?: string[];
  /** The names of the first few hosts of wave `k`. Set only by the step that has chosen them. */
  chosen?: ChosenHosts | undefined;
};

type Deps = Pick<RolloutDeps, "pool" | "now" | "publicUrl">;

export async function loadRollout(deps: Deps, ref: RolloutRef): Promise<Loaded> {
  const { pool, now } = deps;
  const { fleet, n, recordedId } = ref;
  const view = mustView(await readView(pool, fleet, n, now()), fleet, n);
  if (recordedId === undefined) return view;
  const isRollingBack = view.ending === "rollback" && !isFinalState(view.state);
  const isStopped = view.state === "paused" || view.state === "waiting_approval" || isFinalState(view.state);
  const problem = isStopped ? await readBrief(pool, ref, now()) : await readUnheldProblem(pool, ref);
  return {
    ...view,
    ...(problem && { problem }),
    // Read the story after the view, so that it includes every decision that the view reflects.
    story: withEarlierPause(await readStory(deps, ref, recordedId), ref, view),
    watchesGates: n > 0 && (await readGateWatchers(pool, ref)).length > 0,
    ...(isRollingBack && { rollbackVersions: await readRollbackVersions(pool, ref) }),
  };
}

/** A catch-up's new run does not repeat earlier decisions, so it begins with the pause that still applies. */
function withEarlierPause(story: Story, { n, isFirst }: RolloutRef, { holds, readAt = "" }: RolloutView): Story {
  if (n > 0 || isFirst !== true || !isHeld(holds) || story.events.length > 0) return story;
  return {
    ...story,
    plan: { summary: `from an earlier run: ${maskInText(describeHolds(holds))}`, at: instantText(Date.parse(readAt)) },
  };
}

/** Loads the rollout only if its new decisions are due to be recorded in the history. */
export async function loadIfDue(deps: Deps, ref: RolloutRef): Promise<Loaded | undefined> {
  if (ref.recordedId === undefined) return undefined;
  const stored = await readDecisions(deps.pool, ref, ref.recordedId);
  return isStoryDue(stored, deps.now().getTime()) ? loadRollout(deps, ref) : undefined;
}

async function readStory({ pool, now, publicUrl = "" }: Deps, ref: RolloutRef, recordedId: number): Promise<Story> {
  const { fleet, n, isFirst = false } = ref;
  const link = publicUrl.replace(/\/$/, "") + rolloutPath(ref);
  const afterId = n === 0 && recordedId === 0 ? await readRecordedId(pool, fleet) : recordedId;
  const stored = await readDecisions(pool, ref, afterId);
  // A restored database can be behind the workflow.
  const lastId = stored.at(-1)?.id ?? Math.min(afterId, await readLastDecisionId(pool, ref));
  if (n === 0 && lastId !== afterId) await writeRecordedId(pool, fleet, afterId, lastId);
  const events = tellStory(stored, { link, nowMs: now().getTime(), isNewRun: isFirst && recordedId === 0 });
  const facts = isFirst && n > 0 ? await readPlanFacts(pool, ref) : undefined;
  return {
    events,
    lastId,
    ...(facts && {
      plan: {
        ...describePlan({ ...facts, subject: facts.subject && maskInText(facts.subject) }, link),
        at: instantText(facts.plannedMs),
      },
    }),
  };
}
