/** The worker's loops for commit statuses. No sync or rollout waits for them. */
import { setTimeout as delay } from "node:timers/promises";
import type { Logger } from "pino";
import { checkNextCommit, startPosting } from "../activities/git-host/watch-commits.ts";
import type { ServerSettings } from "../domain/config/server-config.ts";
import { readCommitStatus } from "../store/commit/commit-status.ts";
import { followCommits, stopFollowing } from "../store/git-host/followed-commits.ts";
import type { Shared } from "./load.ts";
import { repeat } from "./repeat.ts";

const EVERY_MS = 2_000;
const START_TIMEOUT_MS = 5_000;
/**
 * After checking a commit, wait this many times as long as the check took. A check renders host configurations on the
 * thread that also runs rollouts, and may use at most a tenth of its time.
 */
const REST_FACTOR = 9;

/** The returned function stops the loops. */
export function keepPostingStatuses(
  { gitops }: ServerSettings,
  { pool, client }: Shared,
  log: Logger,
): () => Promise<void> {
  const warn = (err: unknown): void => log.warn({ err }, "failed to update commit statuses");
  if (gitops.commitStatus === undefined) {
    const stopped = stopFollowing(pool).catch(warn);
    return () => stopped;
  }
  const deps = { pool, now: () => new Date() };
  const check = async (signal: AbortSignal): Promise<void> => {
    for (;;) {
      const startMs = performance.now();
      await followCommits(pool, deps.now());
      if (!(await checkNextCommit(deps, async (commit) => (await readCommitStatus(pool, commit)).state))) return;
      await delay((performance.now() - startMs) * REST_FACTOR, undefined, { signal });
    }
  };
  const start = () => client.withDeadline(Date.now() + START_TIMEOUT_MS, () => startPosting(deps, client));
  const stops = [check, start].map((work) => repeat(EVERY_MS, work, warn));
  return async () => void (await Promise.all(stops.map((stop) => stop())));
}
