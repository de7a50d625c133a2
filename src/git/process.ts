/**
 * Runs each git command that talks to a remote in its own process group, so that a timeout or cancellation also kills
 * its helpers (ssh, git-remote-https). simple-git would interrupt only git, and leave an ssh that waits for a silent
 * server. If this process is killed, a guard sees its pipe close and kills the group.
 */
import { spawn, type ChildProcess } from "node:child_process";

export type GitRun = {
  cwd: string;
  env: NodeJS.ProcessEnv;
  timeoutMs: number;
  signal?: AbortSignal | undefined;
};
export class GitFailed extends Error {
  override readonly name = "GitFailed";
}

const MAX_TEXT = 4_000;
/**
 * Arguments are never parsed by the shell. A background job has no standard input, so the guard reads the pipe as
 * descriptor 3.
 */
const GUARDED = `exec 3<&0
(exec 2>/dev/null; cat <&3 >/dev/null; kill -9 0) &
exec git "$@" 3<&- </dev/null`;

/** Resolves if git exits with 0, and otherwise rejects with GitFailed. Either way, its process group is killed. */
export async function runGit(args: readonly string[], { cwd, env, timeoutMs, signal }: GitRun): Promise<void> {
  const child = spawn("/bin/sh", ["-c", GUARDED, "git", ...args], {
    cwd,
    env,
    detached: true,
    stdio: ["pipe", "ignore", "pipe"],
  });
  let text = "";
  child.stderr.setEncoding("utf8").on("data", (chunk: string) => {
    text = (text + chunk).slice(-MAX_TEXT);
  });
  let ended: string | undefined;
  const end = (why: string): void => {
    ended ??= why;
    killGroup(child);
  };
  const timer = setTimeout(() => end(`no answer within ${Math.round(timeoutMs / 1000)} s`), timeoutMs);
  const abort = (): void => end("cancelled");
  signal?.addEventListener("abort", abort, { once: true });
  if (signal?.aborted === true) abort();
  try {
    const code = await exitOf(child);
    if (ended !== undefined) throw new GitFailed(`git ${args.find(isCommand) ?? ""}: ${ended}`);
    if (code === NOT_FOUND) throw new GitFailed("git cannot be started: there is no git on the PATH");
    if (code !== 0) throw new GitFailed(summary(text) || `git exited with code ${code}`);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", abort);
    // Kill any helper processes that outlived git.
    killGroup(child);
  }
}

const NOT_FOUND = 127;
const isCommand = (arg: string): boolean => /^(?:fetch|init|gc)$/.test(arg);

/**
 * Waits for "close" instead of "exit", because a helper may still write to standard error. Killing the group closes
 * that pipe too.
 */
const exitOf = (child: ChildProcess): Promise<number | string | null> =>
  new Promise((resolve, reject) => {
    child.once("error", (error) => reject(new GitFailed(`git cannot be started: ${error.message}`, { cause: error })));
    child.once("close", (code, signal) => resolve(code ?? signal));
  });

function killGroup(child: ChildProcess): void {
  if (child.pid === undefined) return;
  try {
    process.kill(-child.pid, "SIGKILL");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}

/** The output without progress and boilerplate. Lines from helpers stay, because often only ssh names the cause. */
function summary(text: string): string {
  const lines = text
    .split(/[\r\n]+/)
    .map((line) => line.replaceAll(/^@+|@+$/g, "").trim())
    .filter((line) => line !== "" && !SAYS_NOTHING.test(line));
  return lines.slice(0, MAX_LINES).join("; ").slice(0, MAX_SUMMARY);
}
const MAX_LINES = 8;
const MAX_SUMMARY = 500;
const SAYS_NOTHING =
  /^(?:hint:|warning: ?$|remote: (?:Enumerating|Counting|Compressing|Total)|Please make sure you have the correct|and the repository exists\.|IT IS POSSIBLE THAT SOMEONE|Someone could be eavesdropping)/;
