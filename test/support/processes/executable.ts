/** The updater's executable for tests. A build takes many seconds, and several tiers need the same one. */
import { constants, copyFile, mkdir, mkdtemp, readdir, readFile, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buildExecutable, bundleUpdater } from "../../../scripts/build-executable.ts";
import { ROOT } from "../../../scripts/packaging/bundle.ts";
import { cacheFolder } from "../../../src/embedded/tool-folders.ts";
import { cached } from "../cache.ts";
import { FAULTY_UPDATER, type UpdaterPrograms } from "./updater-scripts.ts";

/** The timeout of a hook that may have to build. */
export const BUILD_MS = 600_000;
const NAME = "updater-executable";
/** What decides the executable's content, apart from the bundled script and Node.js. */
const INPUTS = [
  "scripts/build-executable.ts",
  "scripts/packaging/licenses.ts",
  "package.json",
  "package-lock.json",
  "LICENSE",
];
/** Every change to the updater leaves another 130 MB in the cache. */
const KEEP_MS = 24 * 3_600_000;

/** Like `buildExecutable`, but copies the result of an earlier build from the same sources. */
export async function cachedExecutable(folder: string, entry?: string): Promise<string> {
  const { name, path } = await inCache(entry);
  await mkdir(folder, { recursive: true });
  await copyFile(path, join(folder, name), constants.COPYFILE_FICLONE);
  return join(folder, name);
}

/** The path of the executable in the cache, which callers may only read and run. */
export const sharedExecutable = async (entry?: string): Promise<string> => (await inCache(entry)).path;

/** Hosts run the executable, and it starts with a fraction of the CPU time that the sources take. */
export const executablePrograms = async (): Promise<UpdaterPrograms> => ({
  released: [await sharedExecutable()],
  faulty: [await sharedExecutable(FAULTY_UPDATER)],
});

async function inCache(entry: string | undefined): Promise<{ name: string; path: string }> {
  const inputs = await Promise.all(INPUTS.map((path) => readFile(join(ROOT, path), "utf8")));
  // With the day in the recipe, a build that is in use is never old enough to be removed.
  const recipe = [await scriptOf(entry), inputs, process.version, Math.floor(Date.now() / KEEP_MS)];
  const folder = await cached(NAME, recipe, async (path) => {
    await removeOldBuilds();
    await buildExecutable(path, entry);
  });
  const [name = ""] = await readdir(folder);
  return { name, path: join(folder, name) };
}

async function scriptOf(entry: string | undefined): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), `${NAME}-`));
  try {
    await bundleUpdater(join(folder, "updater.cjs"), entry);
    return await readFile(join(folder, "updater.cjs"), "utf8");
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function removeOldBuilds(): Promise<void> {
  for (const name of await readdir(cacheFolder())) {
    const path = join(cacheFolder(), name);
    const found = name.startsWith(`${NAME}-`) ? await stat(path).catch(() => undefined) : undefined;
    if (found !== undefined && Date.now() - found.mtimeMs > 2 * KEEP_MS)
      await rm(path, { recursive: true, force: true });
  }
}
