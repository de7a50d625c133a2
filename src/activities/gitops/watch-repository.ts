/**
 * Polls the repository inside one activity, so that a poll without news adds nothing to the workflow's history. It
 * stores only polls that confirm the sync state: a cancelled watcher can overlap the next sync, and must not undo it.
 */
import { Context } from "@temporalio/activity";
import type { Logger } from "pino";
import { isFailure } from "../../domain/errors.ts";
import { confirms, isSettled, type SyncEvent } from "../../domain/gitops/sync-state.ts";
import { readHistoryState } from "../../store/commit/git-history.ts";
import { transaction, type Db } from "../../store/database.ts";
import { readGitopsState, readValidated, recordSync, type GitopsState } from "../../store/gitops/gitops.ts";
import { paceHeartbeats } from "../pace-heartbeats.ts";
import { createSuccession } from "../rounds.ts";
import { rulesKeyOf } from "./apply-teams.ts";
import type { HistoryDeps } from "./read-history.ts";

export type WatchRepositoryInput = { pollIntervalMs: number; idleMs: number };
type Deps = HistoryDeps & { log: Pick<Logger, "warn">; pollIntervalMs?: number };

const BEAT_MS = 2_000;

export function createRepositoryWatcher(deps: Deps): (input: WatchRepositoryInput) => Promise<void> {
  const succeed = createSuccession();
  return async ({ pollIntervalMs, idleMs }) => {
    const [context, isReplaced, untilMs] = [Context.current(), succeed(), performance.now() + idleMs];
    const { beat, stop } = paceHeartbeats();
    const timer = setInterval(beat, BEAT_MS);
    try {
      do await context.sleep(deps.pollIntervalMs ?? pollIntervalMs);
      while (!isReplaced() && performance.now() < untilMs && !(await hasNews(deps, context)));
    } finally {
      clearInterval(timer);
      stop();
    }
  };
}

async function hasNews(deps: Deps, context: Context): Promise<boolean> {
  const event = await deps.remote.fetchHead(context.cancellationSignal).then<SyncEvent, SyncEvent>(
    ({ commit }) => ({ kind: "fetched", commit }),
    (error: unknown) => {
      if (context.cancellationSignal.aborted) return context.cancelled;
      if (!isFailure(error)) throw error;
      deps.log.warn({ message: error.message }, "sync failed");
      return { kind: "failed", message: error.message };
    },
  );
  return transaction(deps.pool, async (tx) => {
    const before = await readGitopsState(tx, true);
    if (!confirms(before, event)) return true;
    if (event.kind === "fetched") {
      const { needsHistory } = await readNeeds(tx, deps, before, { commit: event.commit, again: false });
      if (needsHistory || before.deliveryAt !== null) return true;
    }
    await recordSync(tx, before, event, deps.now());
    return false;
  });
}

/** What is left to do for a fetched head. A changed head always needs its history. */
export async function readNeeds(
  tx: Db,
  { ownership }: HistoryDeps,
  before: GitopsState,
  { commit, again }: { commit: string; again: boolean },
): Promise<{ unchanged: boolean; needsHistory: boolean }> {
  const isRejected = commit === before.rejectedCommit;
  const rules = isRejected ? ((await readValidated(tx, commit))?.rules ?? null) : before.rules;
  const unchanged = isSettled(before, commit) && !(again && isRejected) && rules === rulesKeyOf(ownership);
  const { isCurrent, hasUnread } = await readHistoryState(tx);
  return { unchanged, needsHistory: !unchanged || !isCurrent || hasUnread };
}
