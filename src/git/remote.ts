/**
 * Reads the newest commit of one remote branch through a bare clone. The remote's head at fetch time is authoritative,
 * so a force-push is just a new head. Any read error is `sync_failed`, never an empty revision.
 */
import { failure, isFailure, type Failure } from "../domain/errors.ts";
import type { Limits, RepositoryFile } from "../domain/gitops/repository-files.ts";
import { validateBranch, validateGitPath, validateGitUrl } from "../domain/gitops/remote-names.ts";
import { HEAD_REF, openClone } from "./clone.ts";
import { historyOf, type GitHistory } from "./history.ts";
import { hasCommit, readFiles, readHead, type Head } from "./objects.ts";
import { GitFailed } from "./process.ts";
import type { GitRemoteSettings } from "./settings.ts";

export type GitRemote = GitHistory & {
  /** Fetches the branch's head. Throws `sync_failed`. */
  fetchHead(signal?: AbortSignal): Promise<Head>;
  /** A commit's entries under `path`, with content for the files that validation reads. Throws `sync_failed`. */
  readRevision(commit: string, limits: Limits, signal?: AbortSignal): Promise<RepositoryFile[]>;
};

/**
 * Throws `sync_failed` immediately if the branch, URL or path is invalid, for example if git could read it as an
 * option.
 */
export function createGitRemote(settings: GitRemoteSettings): GitRemote {
  for (const [what, problem] of [
    ["gitops.branch", validateBranch(settings.branch)],
    ["gitops.url", validateGitUrl(settings.url)],
    ["gitops.path", validateGitPath(settings.path)],
  ] as const) {
    if (problem !== undefined) throw failure("sync_failed", { message: `${what} ${problem}` });
  }
  const clone = openClone(settings);
  const inTurn = oneAtATime();
  const { timeoutMs, path } = settings;
  /** Runs a read, and deletes the clone after an unexpected error, because the read may succeed in a fresh clone. */
  const reading = <T>(signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> =>
    work().catch(async (error: unknown) => {
      if (!(error instanceof GitFailed) && signal?.aborted !== true) await clone.drop();
      throw error;
    });
  return {
    ...historyOf(clone, settings, inTurn),
    fetchHead: (signal) =>
      inTurn(async () => {
        await clone.fetch(signal);
        return reading(signal, () => readHead(clone.folder, HEAD_REF, { timeoutMs, signal }));
      }),
    readRevision: (commit, limits, signal) =>
      inTurn(async () => {
        const has = async (): Promise<boolean> =>
          (await clone.exists()) &&
          (await reading(signal, () => hasCommit(clone.folder, commit, { timeoutMs, signal })));
        if (!(await has())) {
          await clone.fetch(signal);
          if (!(await has())) throw new GitFailed(`the commit ${commit} is no longer the head of ${settings.branch}`);
        }
        return reading(signal, () => readFiles(clone.folder, commit, path, limits, { timeoutMs, signal }));
      }),
  };
}

/** Runs one git operation at a time in the clone, and reports every error as `sync_failed`. */
function oneAtATime(): <T>(work: () => Promise<T>) => Promise<T> {
  let last: Promise<unknown> = Promise.resolve();
  return (work) => {
    const next = last.then(work).catch((error: unknown) => {
      throw toFailure(error);
    });
    last = next.catch(() => undefined);
    return next;
  };
}

const toFailure = (error: unknown): Failure => {
  if (isFailure(error)) return error;
  const message = error instanceof Error ? (error.message.split("\n")[0] ?? "") : "unknown";
  return failure("sync_failed", { message }, error);
};
