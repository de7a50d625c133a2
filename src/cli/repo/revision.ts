/**
 * Reads the revision that a command works on: a folder on disk, a ref of a Git remote, or a commit of the repository
 * that contains a folder.
 */
import { existsSync, statSync } from "node:fs";
import { dirname, join, relative, resolve, sep } from "node:path";
import type { Command } from "commander";
import { readSecretText } from "../../files/read.ts";
import { borrowRevisions, fetchRevisions, type Revisions } from "../../git/revisions.ts";
import { GitFailed } from "../../git/process.ts";
import { listWorkTree } from "../../git/reader/list-work-tree.ts";
import { readFolder } from "../../git/reader/read-folder.ts";
import { validateGitPath, redactGitText } from "../../domain/gitops/remote-names.ts";
import {
  besidesIgnored,
  DEFAULT_LIMITS,
  selectFiles,
  type Limits,
  type RepositoryFile,
} from "../../domain/gitops/repository-files.ts";
import { UsageError } from "../usage-error.ts";
import { adviceFor } from "./git-advice.ts";

export type RemoteOptions = {
  git?: string;
  /** `gitops.path` inside of the folder or repository. */
  path?: string;
  gitTokenFile?: string;
  gitSshKeyFile?: string;
  gitKnownHostsFile?: string;
};
export type ReadRevision = {
  /** The name in messages, such as `demo` for a folder or `main (1a2b3c4)` for a commit. */
  label: string;
  files: readonly RepositoryFile[];
  limits: Limits;
  /** A file's path for display. */
  shown: (file: string) => string;
  /** A file's path relative to the root of the Git repository, with forward slashes. */
  rooted: (file: string) => string;
  /** The reason, if Git could not list a work tree and it was read as a plain folder. */
  withoutGit?: string;
  git?: { url?: string; ref: string; commit: string };
};
/** An open repository from which several revisions can be read. */
export type Source = {
  /** Reads a branch, tag or commit. */
  at: (revision: string) => Promise<ReadRevision>;
  /** Reads the folder as it is on disk. Absent with `--git`. */
  onDisk?: () => Promise<ReadRevision>;
  remove: () => Promise<void>;
};

/** The revision could not be read; the message says why and what to do. Exit code 2. */
export class CannotRun extends Error {
  override readonly name = "CannotRun";
}

export const GIT_TIMEOUT_MS = 120_000;

/** Options of every command that reads a repository. */
export function addRemoteOptions(command: Command, which: "ref" | "revisions"): Command {
  command.option("--git <url>", "Read this Git remote instead of a folder");
  if (which === "ref") command.option("--ref <ref>", "With --git: branch, tag or commit (default: the remote's HEAD)");
  return command
    .option("--path <folder>", "Read only this subfolder, like gitops.path")
    .option("--git-token-file <file>", "Token for an HTTPS remote (gitops.credentials.tokenFile)")
    .option("--git-ssh-key-file <file>", "Private key for an SSH remote (gitops.credentials.sshKeyFile)")
    .option("--git-known-hosts-file <file>", "Host keys for an SSH remote (gitops.credentials.knownHostsFile)");
}

/** Reads the folder on disk or, with `--git`, the remote's `ref`. Throws UsageError and CannotRun. */
export async function readRevision(
  folder: string | undefined,
  options: RemoteOptions & { ref?: string },
  signal: AbortSignal,
): Promise<ReadRevision> {
  const path = checkedPath(options.path);
  if (options.git === undefined) {
    if (options.ref !== undefined) throw new UsageError("--ref requires --git URL; a folder is read as it is on disk");
    return readOnDisk(folder ?? ".", path);
  }
  if (folder !== undefined)
    throw new UsageError("pass a folder or --git URL, not both; use --path for a folder in the remote");
  const { git, ref = "" } = options;
  return reading(git, async () => {
    const revisions = await fetchRevisions(remoteOf(git, options, signal), { kind: "ref", ref });
    try {
      return await readCommit(revisions, ref || "HEAD", path, git);
    } finally {
      await revisions.remove();
    }
  });
}

/** Opens the remote, or the repository that contains the folder. The caller must remove the source. */
export async function openSource(
  folder: string | undefined,
  options: RemoteOptions,
  signal: AbortSignal,
): Promise<Source> {
  const path = checkedPath(options.path);
  const { git } = options;
  if (git !== undefined) {
    if (folder !== undefined)
      throw new UsageError("pass a folder or --git URL, not both; use --path for a folder in the remote");
    const remote = remoteOf(git, options, signal);
    const revisions = await reading(git, () => fetchRevisions(remote, { kind: "history" }));
    return {
      at: (revision) => reading(git, () => readCommit(revisions, revision, path, git)),
      remove: () => revisions.remove(),
    };
  }
  const there = folder ?? ".";
  checkFolder(there);
  const { revisions, prefix } = await reading(there, () =>
    borrowRevisions(there, { timeoutMs: GIT_TIMEOUT_MS, signal }),
  );
  const inside = [prefix, path].filter((part) => part !== "").join("/");
  return {
    at: (revision) => reading(there, () => readCommit(revisions, revision, inside)),
    onDisk: () => readOnDisk(there, path),
    remove: () => revisions.remove(),
  };
}

async function readOnDisk(folder: string, path: string): Promise<ReadRevision> {
  const root = join(folder, path);
  checkFolder(root);
  const limits = { ...DEFAULT_LIMITS, base: path };
  const top = topOf(folder);
  const listed = existsSync(join(top, ".git")) ? await reading(root, () => listWorkTree(folder, path)) : undefined;
  const files = await readFolder(root, limits, Array.isArray(listed) ? listed : undefined);
  const selection = selectFiles(files, limits);
  if (selection.objects.length === 0 && selection.issues.length === 0) {
    throw new CannotRun(
      `${root} contains no YAML files${besidesIgnored(files)}. Pass the folder that gitops.path points to, or create a repository with: myrctl init ${folder}`,
    );
  }
  return {
    ...(listed !== undefined && "reason" in listed && { withoutGit: listed.reason }),
    label: root,
    files,
    limits,
    shown: (file) => (file === "" ? root : join(folder, file)),
    rooted: (file) => slashed(relative(top, resolve(folder, file === "" ? path : file))) || ".",
  };
}

function checkFolder(folder: string): void {
  const found = statSync(folder, { throwIfNoEntry: false });
  if (found === undefined)
    throw new CannotRun(`folder ${folder} does not exist. Pass the folder that gitops.path points to.`);
  if (!found.isDirectory()) throw new CannotRun(`${folder} is not a folder. Pass the folder that contains it.`);
}

const slashed = (path: string): string => path.split(sep).join("/");

/**
 * The root of the Git repository that contains `folder`. Without one, the working directory if it contains `folder`, or
 * else `folder` itself.
 */
function topOf(folder: string): string {
  for (let at = resolve(folder); ; at = dirname(at)) {
    if (existsSync(join(at, ".git"))) return at;
    if (dirname(at) === at) break;
  }
  const isBelow = !relative(process.cwd(), folder).startsWith("..");
  return isBelow ? process.cwd() : resolve(folder);
}

async function readCommit(revisions: Revisions, ref: string, path: string, url?: string): Promise<ReadRevision> {
  const commit = await revisions.commitOf(ref);
  const limits = { ...DEFAULT_LIMITS, base: path };
  const files = await revisions.read(commit, path, limits);
  const short = commit.slice(0, 7);
  return {
    label: url === undefined ? `${ref} (${short})` : `${redactGitText(url, [])} ${ref} (${short})`,
    files,
    limits,
    shown: (file) => file || path || ".",
    rooted: (file) => file || path || ".",
    git: { ...(url === undefined ? {} : { url: redactGitText(url, []) }), ref, commit },
  };
}

function remoteOf(url: string, options: RemoteOptions, signal: AbortSignal): Parameters<typeof fetchRevisions>[0] {
  const { gitTokenFile, gitSshKeyFile, gitKnownHostsFile } = options;
  for (const file of [gitTokenFile, gitSshKeyFile, gitKnownHostsFile]) {
    if (file !== undefined && !existsSync(file)) throw new CannotRun(`file ${file} does not exist`);
  }
  const absolute = (file: string | undefined): string | undefined => (file === undefined ? undefined : resolve(file));
  return {
    // Git runs in another folder, so a local path must be absolute.
    url: existsSync(url) ? resolve(url) : url,
    timeoutMs: GIT_TIMEOUT_MS,
    signal,
    credentials: {
      ...(gitTokenFile !== undefined && { token: () => readSecretText(gitTokenFile) }),
      sshKeyFile: absolute(gitSshKeyFile),
      knownHostsFile: absolute(gitKnownHostsFile),
    },
  };
}

function checkedPath(path = ""): string {
  const trimmed = path.replace(/^\.\/|\/$/g, "");
  const problem = validateGitPath(trimmed === "." ? "" : trimmed);
  if (problem !== undefined) throw new UsageError(`--path ${problem}`);
  return trimmed === "." ? "" : trimmed;
}

/** Adds advice to git's errors. */
async function reading<T>(from: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof GitFailed)) throw error;
    const said = error.message.replace(/^fatal: /, "").replace(/\.$/, "");
    const advice = adviceFor(error.message);
    throw new CannotRun(`cannot read ${redactGitText(from, [])}: ${said}.${advice && ` ${advice}`}`, { cause: error });
  }
}
