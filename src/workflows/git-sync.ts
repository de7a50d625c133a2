/**
 * The Git sync loop: fetch, validate the whole revision, apply it or keep the previous one, and wake the planner
 * (docs/internals/architecture.md#git-sync). One workflow per installation. It polls, and a webhook wakes it early.
 */
import {
  ActivityCancellationType,
  ActivityFailure,
  CancellationScope,
  condition,
  continueAsNew,
  getExternalWorkflowHandle,
  isCancellation,
  log,
  patched,
  proxyActivities,
  setCurrentDetails,
  setHandler,
  workflowInfo,
} from "@temporalio/workflow";
import { defineSearchAttributeKey } from "@temporalio/common";
import type { Applied, Fetched, GitopsActivities, Judgement } from "../activities/gitops/gitops.ts";
import { escapeMarkdown } from "../domain/escape-markdown.ts";
import { poke, progress, QUEUES, WORKFLOW_IDS } from "../temporal/messages.ts";
import { hadParking, pollParked } from "./legacy/parking.ts";
import { setSearchAttributes } from "./search-attributes.ts";

export type GitSyncInput = {
  pollIntervalMs: number;
  /** Set by continue-as-new: a wake signal arrived while the previous run was ending. */
  poked?: boolean;
  /** The workflow continues as new after this many syncs. */
  pollsPerRun?: number;
  /** Set by continue-as-new, so that the first round does not validate a rejected head again. */
  continued?: boolean;
};
export type SyncOutcome =
  | { state: "unchanged"; commit: string }
  | { state: "rejected"; commit: string; errors: number; first: string | null }
  | { state: "overtaken"; commit: string; because: string | null }
  | { state: "applied"; commit: string; change: Pick<Applied, "added" | "changed" | "removed"> }
  | { state: "failed"; message: string };

/** A sync without a commit adds about twelve events. */
const POLLS_PER_RUN = 200;
const IDLE_MS = 6 * 3_600_000;
const FETCH_MS = 10 * 60_000;

const git = proxyActivities<GitopsActivities>({
  taskQueue: QUEUES.io,
  startToCloseTimeout: FETCH_MS,
  heartbeatTimeout: "20s",
  // Only database errors are retried. A repository error waits for the next poll.
  retry: { maximumInterval: "10s" },
});

export async function gitSync(input: GitSyncInput): Promise<void> {
  let isPoked = input.poked ?? false;
  let { pollIntervalMs } = input;
  let last: SyncOutcome | undefined;
  setHandler(poke, () => void (isPoked = true));
  setHandler(progress, () => ({ last, isPoked }));
  const maxPolls = input.pollsPerRun ?? POLLS_PER_RUN;
  for (let polls = 0; polls < maxPolls && !workflowInfo().continueAsNewSuggested; polls += 1) {
    const isForced = isPoked || (polls === 0 && input.continued !== true);
    isPoked = false;
    let fetched: Fetched | undefined;
    const outcome = await syncOnce(isForced, (revision) => {
      fetched = revision;
      pollIntervalMs = revision.pollIntervalMs ?? pollIntervalMs;
    }).catch(recordFailure);
    show(outcome, last);
    last = outcome;
    if (!(await recordHistory(fetched))) continue;
    if (fetched?.unchanged === true && fetched.mayPark === true && hadParking())
      await pollParked(git.parkPolling, pollIntervalMs, () => isPoked);
    else if (patched("poll-in-activity")) await untilNews(pollIntervalMs, () => isPoked);
    else await condition(() => isPoked, pollIntervalMs, { summary: "wait for the next poll or a webhook" });
  }
  await continueAsNew<typeof gitSync>({ ...input, pollIntervalMs, poked: isPoked, continued: true });
}

/** Returns when a poll has found work, or on a wake signal. */
async function untilNews(pollIntervalMs: number, isPoked: () => boolean): Promise<void> {
  if (isPoked()) return;
  const { watchRepository } = proxyActivities<GitopsActivities>({
    summary: "poll until the branch changes",
    taskQueue: QUEUES.observe,
    startToCloseTimeout: IDLE_MS + pollIntervalMs + FETCH_MS,
    // The death of a worker delays the next poll by at most this long.
    heartbeatTimeout: Math.min(60_000, Math.max(12_000, 2 * pollIntervalMs)),
    cancellationType: ActivityCancellationType.TRY_CANCEL,
    // A worker of an older release lacks this activity, and would fail every retry while nothing polls.
    retry: { maximumAttempts: 1 },
  });
  const [scope, dueMs] = [new CancellationScope(), Date.now() + pollIntervalMs];
  const watch: { end?: "returned" | "failed" } = {};
  scope
    .run(() => watchRepository({ pollIntervalMs, idleMs: IDLE_MS }))
    .then(
      () => (watch.end = "returned"),
      () => (watch.end = "failed"),
    );
  await condition(() => watch.end !== undefined || isPoked());
  if (watch.end === undefined) scope.cancel();
  else if (watch.end === "failed" && Date.now() < dueMs) await condition(isPoked, dueMs - Date.now());
}

/** Handles one push, from the fetch to the planner. */
async function syncOnce(again: boolean, onFetched: (revision: Fetched) => void): Promise<SyncOutcome> {
  const revision = await fetchRevision(again);
  onFetched(revision);
  if (revision.unchanged) return { state: "unchanged", commit: revision.commit };
  const validation = await validateRevision(revision);
  if (!validation.valid) return rejected(revision, validation);
  const change = await applyRevision(revision);
  if (!change.applied) return { state: "overtaken", commit: revision.commit, because: change.because };
  await wakePlanner(revision);
  return { state: "applied", commit: revision.commit, change };
}

const short = ({ commit }: { commit: string }): string => commit.slice(0, 12);

const fetchRevision = (again: boolean): Promise<Fetched> =>
  git.fetchRevision.executeWithOptions({ summary: "fetch the branch head" }, [{ again }]);

const validateRevision = (revision: Fetched): Promise<Judgement> =>
  git.validateRevision.executeWithOptions({ summary: `validate ${short(revision)}` }, [revision]);

const applyRevision = (revision: Fetched): Promise<Applied> =>
  git.applyRevision.executeWithOptions(
    { summary: `apply ${short(revision)}: ${escapeMarkdown(revision.subject.slice(0, 80))}` },
    [revision],
  );

/**
 * Records the commit history last, so that it delays no rollout. Returns false if more commits must be read, and the
 * next poll then starts at once.
 */
async function recordHistory(revision: Fetched | undefined): Promise<boolean> {
  if (revision?.needsHistory !== true || !patched("record-history")) return true;
  const options = { summary: `read the history of ${short(revision)}`, retry: { maximumAttempts: 3 } };
  try {
    return await git.recordHistory.executeWithOptions(options, [{ commit: revision.commit }]);
  } catch (error) {
    if (isCancellation(error) || !(error instanceof ActivityFailure)) throw error;
    log.warn("the history of the branch could not be read; the next poll tries again", { cause: error.cause?.message });
    return true;
  }
}

const rejected = ({ commit }: Fetched, { errors, first }: Judgement): SyncOutcome => ({
  state: "rejected",
  commit,
  errors,
  first,
});

/** The planner's watcher also finds the new snapshot. The signal only saves time. */
async function wakePlanner({ commit }: Fetched): Promise<void> {
  try {
    await getExternalWorkflowHandle(WORKFLOW_IDS.reconcile).signal(poke, {
      cause: `snapshot ${commit}`,
      isCommit: true,
    });
  } catch (error) {
    if (isCancellation(error)) throw error;
    log.warn("the planner is not running yet", { commit });
  }
}

async function recordFailure(error: unknown): Promise<SyncOutcome> {
  if (isCancellation(error) || !(error instanceof ActivityFailure)) throw error;
  const message = error.cause?.message ?? error.message;
  await git.recordSyncFailure.executeWithOptions({ summary: "record the sync failure" }, [{ message }]);
  return { state: "failed", message };
}

const STATE = defineSearchAttributeKey("MyriarchState", "KEYWORD");
const COMMIT = defineSearchAttributeKey("MyriarchCommit", "KEYWORD");

/** Sets search attributes only when they change, because each upsert adds an event. */
function show(outcome: SyncOutcome, before: SyncOutcome | undefined): void {
  setCurrentDetails(detailsOf(outcome));
  if (before?.state !== outcome.state) setSearchAttributes([{ key: STATE, value: outcome.state }]);
  if (outcome.state === "applied") setSearchAttributes([{ key: COMMIT, value: outcome.commit }]);
}

function detailsOf(outcome: SyncOutcome): string {
  switch (outcome.state) {
    case "unchanged":
      return `No new commits. The head is \`${short(outcome)}\`.`;
    case "rejected":
      return `**Rejected** \`${short(outcome)}\`: ${outcome.errors} errors; the first is: ${escapeMarkdown(outcome.first ?? "")}. The previous snapshot stays applied.`;
    case "overtaken":
      return `\`${short(outcome)}\` was not applied: ${escapeMarkdown(outcome.because ?? "")}.`;
    case "applied":
      return `Applied \`${short(outcome)}\`: ${outcome.change.added} objects added, ${outcome.change.changed} changed, ${outcome.change.removed} removed.`;
    case "failed":
    default:
      return `**The repository could not be read**: ${escapeMarkdown(outcome.message)}. The previous snapshot stays applied; the next poll tries again.`;
  }
}
