/**
 * A process's private bare clone. It is created under a temporary name and renamed when complete. Stale locks are
 * removed, and a corrupt clone is deleted and recreated at the next poll.
 */
import { mkdir, readdir, rename, rm, stat, utimes } from "node:fs/promises";
import { join } from "node:path";
import { explainGitFailure } from "../domain/gitops/git-failure.ts";
import { gitAccess } from "./environment.ts";
import { cloneFolderOf, removeAbandoned, type CloneFolder } from "./clone-folder.ts";
import { fetchRefs } from "./fetch.ts";
import { GitFailed, runGit } from "./process.ts";
import type { GitRemoteSettings } from "./settings.ts";

/** The ref under which the clone stores the fetched branch head. */
export const HEAD_REF = "refs/myriarch/head";
/** Each shallow fetch adds a pack. Above this number, the clone is repacked. */
const MAX_PACKS = 50;
export type Clone = {
  folder: string;
  /** Fetches the remote branch's head into the clone. Throws GitFailed. */
  fetch(signal?: AbortSignal): Promise<void>;
  exists(): Promise<boolean>;
  drop(): Promise<void>;
};

export function openClone(settings: GitRemoteSettings): Clone {
  const own = cloneFolderOf(settings.cloneDir, settings.url);
  const { folder } = own;
  const exists = (): Promise<boolean> => isThere(folder);
  const drop = (): Promise<void> => rm(folder, { recursive: true, force: true });
  return {
    folder,
    exists,
    drop,
    fetch: async (signal) => {
      if (!(await exists())) return cloneAfresh(own, settings, signal);
      await removeLocks(folder);
      await fetchInto(folder, settings, signal).catch(async (error: unknown) => {
        if (signal?.aborted !== true && isCloneAtFault(error)) await drop();
        throw explained(error);
      });
      await markInUse(folder);
      // If repacking fails, clone again.
      if (!(await packIfMany(folder, settings, signal))) {
        await drop();
        await cloneAfresh(own, settings, signal);
      }
      return undefined;
    },
  };
}

async function cloneAfresh({ folder, part }: CloneFolder, settings: GitRemoteSettings, signal?: AbortSignal) {
  const { cloneDir, timeoutMs } = settings;
  await mkdir(cloneDir, { recursive: true, mode: 0o700 });
  await removeAbandoned(cloneDir, Date.now());
  try {
    await rm(part, { recursive: true, force: true });
    const { env } = await gitAccess(settings);
    await runGit(["init", "--quiet", "--bare", "--template=", part], { cwd: cloneDir, env, timeoutMs, signal });
    await fetchInto(part, settings, signal).catch((error: unknown) => {
      throw explained(error);
    });
    await rm(folder, { recursive: true, force: true });
    await rename(part, folder);
  } finally {
    await rm(part, { recursive: true, force: true });
  }
}

/** Deleting the clone also frees a full disk. An unknown error may be the clone's fault, and a new clone is cheap. */
const isCloneAtFault = (error: unknown): boolean =>
  error instanceof GitFailed && (CLONE_AT_FAULT.test(error.message) || explainGitFailure(error.message) === undefined);
const CLONE_AT_FAULT =
  /fatal: not a git repository|bad object|corrupt|loose object|unable to read|bad config|bad shallow|no space left|quota exceeded/i;

const explained = (error: unknown): unknown =>
  error instanceof GitFailed
    ? new GitFailed(explainGitFailure(error.message) ?? error.message, { cause: error })
    : error;

/** Touches the folder, so that other processes do not consider it abandoned when a fetch changed nothing. */
async function markInUse(folder: string): Promise<void> {
  const now = new Date();
  await utimes(folder, now, now);
}

const fetchInto = (cwd: string, settings: GitRemoteSettings, signal?: AbortSignal): Promise<void> =>
  fetchRefs(cwd, settings, { refspecs: [`+refs/heads/${settings.branch}:${HEAD_REF}`], shallow: true, signal });

/** Returns false if repacking failed. */
async function packIfMany(folder: string, settings: GitRemoteSettings, signal?: AbortSignal): Promise<boolean> {
  const packs = (await readdir(join(folder, "objects", "pack"))).filter((name) => name.endsWith(".pack"));
  if (packs.length <= MAX_PACKS) return true;
  const { env, config } = await gitAccess(settings);
  const args = [...config, "gc", "--quiet", "--prune=now"];
  return runGit(args, { cwd: folder, env, timeoutMs: settings.timeoutMs, signal }).then(
    () => true,
    (error: unknown) => {
      if (!(error instanceof GitFailed) || signal?.aborted === true) throw error;
      return false;
    },
  );
}

/** None of our git processes is running, so every lock is stale. */
async function removeLocks(folder: string): Promise<void> {
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    if (entry.isFile() && entry.name.endsWith(".lock")) await rm(join(entry.parentPath, entry.name), { force: true });
  }
}

const isThere = (path: string): Promise<boolean> =>
  stat(path).then(
    (found) => found.isDirectory(),
    (error: NodeJS.ErrnoException) => {
      if (error.code === "ENOENT") return false;
      throw error;
    },
  );
