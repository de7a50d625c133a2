/** Reads the ancestors of a commit. The clone is shallow, so it is deepened when an ancestor is needed. */
import type { HistoryEntry } from "../domain/commit/ancestry.ts";
import { HEAD_REF, type Clone } from "./clone.ts";
import { fetchRefs } from "./fetch.ts";
import { hasCommit, readLog, readTreeId } from "./objects.ts";
import type { GitRemoteSettings } from "./settings.ts";

export type GitHistory = {
  /** `head` and its ancestors, newest first, fetched to `depth`. Empty if the remote no longer has `head`. */
  readHistory(head: string, depth: number, signal?: AbortSignal): Promise<HistoryEntry[]>;
  /**
   * The ID of the tree at `path`. Null if the commit has no such folder, and undefined if the commit is not within
   * `depth`.
   */
  readTree(commit: string, depth: number, signal?: AbortSignal): Promise<string | null | undefined>;
};

export function historyOf(
  clone: Clone,
  settings: GitRemoteSettings,
  inTurn: <T>(work: () => Promise<T>) => Promise<T>,
): GitHistory {
  const { timeoutMs, branch, path } = settings;
  const has = async (commit: string, signal?: AbortSignal): Promise<boolean> =>
    (await clone.exists()) && hasCommit(clone.folder, commit, { timeoutMs, signal });
  const deepen = async (commit: string, depth: number, signal?: AbortSignal): Promise<boolean> => {
    if (!(await clone.exists())) await clone.fetch(signal);
    const refspecs = [`+refs/heads/${branch}:${HEAD_REF}`];
    await fetchRefs(clone.folder, settings, { refspecs, shallow: true, depth, signal });
    return has(commit, signal);
  };
  return {
    readHistory: (head, depth, signal) =>
      inTurn(async () =>
        (depth === 1 && (await has(head, signal))) || (await deepen(head, depth, signal))
          ? readLog(clone.folder, head, { timeoutMs, signal })
          : [],
      ),
    readTree: (commit, depth, signal) =>
      inTurn(async () =>
        (await has(commit, signal)) || (await deepen(commit, depth, signal))
          ? readTreeId(clone.folder, commit, path, { timeoutMs, signal })
          : undefined,
      ),
  };
}
