/** Lists what `git add --all` would commit from a folder: uncommitted edits and submodules, but no ignored files. */
import { execFile } from "node:child_process";
import { lstatSync, type Stats } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { isObjectFile, isSampleFile, type RepositoryEntry } from "../../domain/gitops/repository-files.ts";
import { IGNORE_FILE } from "../../domain/gitops/parse/ignore-file.ts";
import { localEnvironment } from "../environment.ts";
import { GitFailed } from "../process.ts";

const [FILE, LINK, SUBMODULE] = ["100644", "120000", "160000"];
const TIMEOUT_MS = 120_000;
/**
 * `safe.directory` is set because a checkout in a container often has another owner. `core.fsmonitor` is the one
 * setting that would make `ls-files` run a program.
 */
const SETTINGS = ["-c", "safe.directory=*", "-c", "core.fsmonitor="];
/** `TAG MODE OID STAGE\tPATH` of a tracked entry, or `? PATH`. */
const ENTRY = /^(?:\? |(\S) (\d+) \S+ \d\t)(.*)$/s;

/** Git could not list the work tree, for example because it is not installed. */
export type Unlisted = { reason: string };

/**
 * The entries below `path` in `folder`. Undefined if Git lists nothing in `folder`, which then does not belong to the
 * enclosing repository. Throws GitFailed if a sparse checkout lacks a file that the server would read.
 */
export async function listWorkTree(folder: string, path: string): Promise<RepositoryEntry[] | Unlisted | undefined> {
  const listed = await git(folder, ["ls-files", "-z", "-t", "--stage", "--cached", "--others", "--exclude-standard"]);
  if (typeof listed !== "string") return listed;
  const hasLinks = (await git(folder, ["config", "--type=bool", "--default=true", "core.symlinks"])) !== "false\n";
  const lines = listed.split("\0").filter((line) => line !== "");
  if (lines.length === 0) return undefined;
  const prefix = path === "" ? "" : `${path}/`;
  // Keyed by path, because a file with a merge conflict is listed once for each side.
  const entries = new Map<string, RepositoryEntry>();
  for (const line of lines) {
    const [, tag, staged = "", name = ""] = ENTRY.exec(line) ?? [];
    if (!name.startsWith(prefix) || name === prefix) continue;
    const own = name.slice(prefix.length).replace(/\/$/, "");
    const found = statOf(join(folder, name));
    if (found === undefined && tag === "S" && (isObjectFile(own) || isSampleFile(own) || own === IGNORE_FILE))
      throw new GitFailed(`the sparse checkout lacks ${name}, which the server reads; check it out, or use --git`);
    // Git lists an untracked folder only if it is a repository, and would add it as a submodule.
    const isSubmodule = staged === SUBMODULE || name.endsWith("/");
    const isHiddenLink = staged === LINK && (found === undefined ? tag === "S" : !hasLinks);
    const mode = isSubmodule ? SUBMODULE : isHiddenLink ? LINK : modeOf(found);
    if (mode !== undefined) entries.set(own, { path: own, mode, size: found?.size ?? 0 });
  }
  return [...entries.values()];
}

/** Undefined for a file that was deleted, or replaced by a folder whose files are listed themselves. */
function modeOf(found: Stats | undefined): string | undefined {
  if (found === undefined || found.isDirectory()) return undefined;
  return found.isFile() ? FILE : found.isSymbolicLink() ? LINK : "other";
}

function statOf(path: string): Stats | undefined {
  try {
    return lstatSync(path, { throwIfNoEntry: false });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOTDIR") return undefined;
    throw error;
  }
}

async function git(cwd: string, args: readonly string[]): Promise<string | Unlisted> {
  // Keep the user's Git configuration, because its global ignore rules also keep files out of commits.
  const { HOME, XDG_CONFIG_HOME } = process.env;
  const env = { ...localEnvironment(), HOME, XDG_CONFIG_HOME };
  try {
    const options = { cwd, env, timeout: TIMEOUT_MS, maxBuffer: 512 * 1024 * 1024 };
    return (await promisify(execFile)("git", [...SETTINGS, ...args], options)).stdout;
  } catch (error) {
    const { code, stderr, message } = error as NodeJS.ErrnoException & { stderr?: string };
    return { reason: code === "ENOENT" ? "git is not installed" : ((stderr || message).split("\n")[0] ?? "") };
  }
}
