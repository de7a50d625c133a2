/** The fetch command, shared by the server's clone and `myrctl`. */
import { isAccessDenied } from "../domain/gitops/git-failure.ts";
import { redactGitText } from "../domain/gitops/remote-names.ts";
import { gitAccess } from "./environment.ts";
import type { GitPeer } from "./settings.ts";
import { GitFailed, runGit } from "./process.ts";

export type GitFetch = {
  /** Git refspecs. The caller has validated their names. */
  refspecs: readonly string[];
  /** Fetches only the newest commit of each ref. */
  shallow: boolean;
  /** With `shallow`: this many commits instead of one. */
  depth?: number;
  signal?: AbortSignal | undefined;
};

/** Fetches into the bare repository at `cwd`. Throws GitFailed, with no secret in its message or cause. */
export async function fetchRefs(cwd: string, peer: GitPeer, fetch: GitFetch): Promise<void> {
  const { refspecs, shallow, signal } = fetch;
  const { env, config, secrets } = await gitAccess(peer);
  const depth = shallow ? [`--depth=${fetch.depth ?? 1}`] : [];
  const options = ["--quiet", "--no-tags", "--no-write-fetch-head", "--no-recurse-submodules", ...depth];
  // Without --git-dir, git would pass over a damaged repository, and fetch into one in a parent folder.
  const args = ["--git-dir=.", ...config, "fetch", ...options, "--", peer.url, ...refspecs];
  await runGit(args, { cwd, env, timeoutMs: peer.timeoutMs, signal }).catch((error: unknown) => {
    if (!(error instanceof GitFailed)) throw error;
    if (isAccessDenied(error.message)) peer.credentials?.forgetToken?.();
    throw new GitFailed(redactGitText(error.message, secrets), { cause: error.cause });
  });
}
