/** Installs programs from conda-forge with micromamba, once per machine and account. */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { readdir, readFile, realpath, rm, stat, symlink, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { promisify } from "node:util";
import { makeFolder } from "../files/make-folder.ts";
import { condaLink, findOnPath } from "./tool-folders.mjs";
import { lock } from "./lock-file.mjs";

const run = promisify(execFile);

export type InstallContext = { log: (line: string) => void; env: NodeJS.ProcessEnv; signal?: AbortSignal | undefined };

/** Without network access, micromamba retries for a long time. Do not make every start wait for that. */
const RETRY_AFTER_MS = 24 * 3_600_000;
const INSTALL_MS = 15 * 60_000;

/** The `bin` folder of `name=version`. Undefined without micromamba, or if the installation fails. */
export async function ensureCondaPackage(
  name: string,
  version: string,
  { log, env, signal }: InstallContext,
): Promise<string | undefined> {
  const link = condaLink(name, version, env);
  const tools = dirname(link);
  const bin = async (): Promise<string> => join(await realpath(link), "bin");
  if (existsSync(link)) return await bin();
  const [micromamba] = findOnPath("micromamba", env);
  if (micromamba === undefined) return undefined;
  try {
    await makeFolder(tools, 0o755);
    // One lock for all packages, because they share micromamba's package cache.
    const held = await lock(join(tools, "conda.lock"), `installing ${name}`);
    try {
      signal?.throwIfAborted();
      if (!existsSync(link)) await install(micromamba, `${name}=${version}`, link, { log, env, signal });
    } finally {
      held.release();
    }
    return await bin();
  } catch (error) {
    signal?.throwIfAborted();
    log(`conda-forge's ${name} ${version} is not available: ${(error as Error).message}`);
    return undefined;
  }
}

/**
 * A conda environment contains its own path and cannot be renamed. So `link` is created last, and marks the
 * installation as complete.
 */
async function install(micromamba: string, spec: string, link: string, context: InstallContext): Promise<void> {
  const { log, env, signal } = context;
  const failed = `${link}.failed`;
  if (existsSync(failed) && Date.now() - (await stat(failed)).mtimeMs < RETRY_AFTER_MS)
    throw new Error(`${await readFile(failed, "utf8")} (delete ${failed} to try again now)`);
  await removeIncomplete(link);
  const prefix = `${link}.${process.pid}`;
  log(`installing ${spec} from conda-forge into ${prefix} …`);
  try {
    const args = ["create", "--yes", "--quiet", "--prefix", prefix, "--override-channels", "-c", "conda-forge", spec];
    await run(micromamba, args, { env, signal, timeout: INSTALL_MS, maxBuffer: 16 * 1024 ** 2 });
    await run("chmod", ["-R", "a+rX,go-w", prefix]);
  } catch (error) {
    await rm(prefix, { recursive: true, force: true });
    signal?.throwIfAborted();
    const { stderr = "", message } = error as Error & { stderr?: string };
    const cause = `micromamba failed: ${stderr.trim().split("\n").at(-1) || message}`;
    await writeFile(failed, cause);
    throw new Error(cause, { cause: error });
  }
  await symlink(basename(prefix), link);
}

async function removeIncomplete(link: string): Promise<void> {
  const tools = join(link, "..");
  for (const name of await readdir(tools))
    if (`${name}.`.startsWith(`${basename(link)}.`)) await rm(join(tools, name), { recursive: true, force: true });
}
