/**
 * Fetches the trusted root from a Sigstore TUF repository when no trusted root file is set. The cache is used until
 * its metadata expires, so the repository may be unreachable until then. Cached files are verified at each use,
 * except `root.json`, the trust anchor. That is why only this account may write to the folder.
 */
import { chmod, mkdir, stat } from "node:fs/promises";
import { DEFAULT_MIRROR_URL, getTrustedRoot, TUFError } from "@sigstore/tuf";
import type { TrustedRoot } from "@sigstore/protobuf-specs";
import type { TrustMaterial } from "@sigstore/verify";
import { failure, isFailure } from "../domain/errors.ts";
import { proxyErrorIn } from "../net/proxy-error.ts";
import { hasProxy } from "../net/proxy-settings.ts";
import { trustOf } from "./policy.ts";

export const PUBLIC_TUF_MIRROR = DEFAULT_MIRROR_URL;

export type TufSource = {
  /** Base URL of the repository, without a trailing slash. */
  mirrorUrl: string;
  /**
   * The repository's initial `root.json`. If absent, the built-in one is used, which fits only the public repository.
   */
  rootFile?: string | undefined;
  cacheFolder: string;
  /** The timeout of each request. */
  timeoutMs?: number;
};

const TIMEOUT_MS = 10_000;
const RETRY = { retries: 1, minTimeout: 500 };

/**
 * The root from the cache or the repository. Throws `trusted_root_unreadable`, with advice, when the repository is
 * unreachable and the cache is not enough, the metadata has expired, the cache is unusable, or the initial root is
 * missing.
 */
export async function fetchTrustedRoot(source: TufSource): Promise<TrustMaterial> {
  try {
    await prepareCache(source.cacheFolder);
    // The library calls the global `fetch`. Without a proxy, the idle updater does not load undici for it.
    if (hasProxy()) (await import("../net/dispatcher.ts")).routeGlobalFetch();
    return trustOf(await fromTuf(source));
  } catch (error) {
    if (isFailure(error)) throw error;
    throw failure("trusted_root_unreadable", { message: explain(error, source) }, error);
  }
}

/** The library repairs any cached file except `root.json`, which needs a fresh initialization. */
async function fromTuf({ mirrorUrl, rootFile, cacheFolder, timeoutMs = TIMEOUT_MS }: TufSource): Promise<TrustedRoot> {
  const ask = (forceInit: boolean) =>
    getTrustedRoot({
      mirrorURL: mirrorUrl,
      ...(rootFile === undefined ? {} : { rootPath: rootFile }),
      cachePath: cacheFolder,
      forceCache: true,
      forceInit,
      timeout: timeoutMs,
      retry: RETRY,
    });
  try {
    return await ask(false);
  } catch (error) {
    if (error instanceof TUFError || codeOf(error) !== undefined) throw error;
    return await ask(true);
  }
}

async function prepareCache(folder: string): Promise<void> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  if (process.platform === "win32") return; // the installer sets the ACLs
  const { uid, mode } = await stat(folder);
  if (uid !== process.getuid?.() || (mode & 0o022) !== 0)
    throw failure("trusted_root_unreadable", {
      message: `the TUF cache ${folder} is writable by another account; remove it, and it will be recreated`,
    });
  if ((mode & 0o077) !== 0) await chmod(folder, 0o700);
}

const codeOf = (error: unknown): string | undefined => {
  const code = (error as NodeJS.ErrnoException | null)?.code;
  return typeof code === "string" && /^E[A-Z0-9]+$/.test(code) ? code : undefined;
};

/** Joins the name, code and message of each cause. The library reports some causes only in a message. */
function chainOf(error: unknown): string {
  const parts: string[] = [];
  for (let at = error; at instanceof Error && parts.length < 8; at = at.cause)
    parts.push(`${at.name} ${codeOf(at) ?? ""} ${at.message}`);
  return parts.join("; ");
}

const FOLDER_TROUBLE = /\b(EACCES|EPERM|EROFS|ENOTDIR|EISDIR|EEXIST|ENOSPC|EDQUOT|EMFILE)\b/;

function explain(error: unknown, { mirrorUrl, rootFile, cacheFolder }: TufSource): string {
  const { path, code } = error as NodeJS.ErrnoException;
  if (rootFile !== undefined && path === rootFile) return `the initial TUF root ${rootFile} cannot be read (${code})`;
  const fromProxy = proxyErrorIn(error);
  if (fromProxy !== undefined) return `${mirrorUrl} cannot be reached: ${fromProxy.message}`;
  const chain = chainOf(error);
  const trouble = FOLDER_TROUBLE.exec(chain)?.[1];
  if (trouble !== undefined)
    return `the TUF cache ${cacheFolder} cannot be used (${trouble}); it must be a directory that this account can write to`;
  if (error instanceof TUFError && error.code === "TUF_INIT_CACHE_ERROR")
    return `no initial TUF root is known for ${mirrorUrl}; set tufRootFile to its root.json`;
  if (/expired/i.test(chain)) return `the TUF metadata from ${mirrorUrl} has expired; check this host's clock`;
  if (error instanceof TUFError && /fetch failed|Failed to download|Timeout|aborted/i.test(chain))
    return `${mirrorUrl} cannot be reached and the cache is empty or outdated; allow access to it, or set trustedRootFile`;
  if (error instanceof TUFError) return `${mirrorUrl} serves a repository that does not match the initial TUF root`;
  return `the initial TUF root for ${mirrorUrl} is invalid; it must be the repository's root.json`;
}

const REFRESH_MS = 24 * 3_600_000;

export type KeeperDeps = {
  /** Rejects when the signal is aborted. */
  clock: { sleep(ms: number, signal?: AbortSignal): Promise<void> };
  log: { warn(fields: object, message: string): void };
};

/** Keeps the last good root in memory, even if a refresh fails. */
export type RootKeeper = {
  /** Returns the last good root, or fetches one if there is none. Throws like `fetchTrustedRoot`. */
  trust(): Promise<TrustMaterial>;
  /** Refreshes at once and every 24 hours until the signal is aborted. Logs failures and never throws. */
  keepFresh(signal: AbortSignal): Promise<void>;
};

export function createRootKeeper(source: TufSource, { clock, log }: KeeperDeps): RootKeeper {
  let last: TrustMaterial | undefined;
  let running: Promise<TrustMaterial> | undefined;
  /** Concurrent callers share one refresh, because parallel ones would write to the same cache. */
  const refresh = (): Promise<TrustMaterial> => {
    running ??= fetchTrustedRoot(source)
      .then((trust) => (last = trust))
      .finally(() => (running = undefined));
    return running;
  };
  return {
    trust: async () => last ?? (await refresh()),
    keepFresh: async (signal) => {
      while (!signal.aborted) {
        try {
          await refresh();
        } catch (error) {
          const kept =
            last === undefined ? "signed archives are rejected until a refresh succeeds" : "keeping the previous one";
          log.warn({ reason: (error as Error).message }, `cannot refresh the trusted root; ${kept}`);
        }
        try {
          await clock.sleep(REFRESH_MS, signal);
        } catch (error) {
          if (!signal.aborted) throw error;
        }
      }
    },
  };
}
