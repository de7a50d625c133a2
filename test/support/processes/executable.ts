/** The updater's executable for tests. A build takes many seconds, and several tiers need the same one. */
import { hash } from "node:crypto";
import { globSync, readFileSync } from "node:fs";
import { constants, copyFile, mkdir, readdir, rm, stat, utimes } from "node:fs/promises";
import { join, relative } from "node:path";
import { buildExecutable } from "../../../scripts/build-executable.ts";
import { ROOT } from "../../../scripts/packaging/bundle.ts";
import { cacheFolder } from "../../../src/embedded/tool-folders.mjs";
import { cached } from "../cache.ts";
import { FAULTY_UPDATER, type UpdaterPrograms } from "./updater-scripts.ts";

/** The timeout of a hook that may have to build. */
export const BUILD_MS = 600_000;
const NAME = "updater-executable";
/** A superset of the executable's sources. Hashing all of them is faster than bundling to find the exact set. */
const INPUTS = [
  "src/**/*.{ts,js,mjs,json}",
  "test/support/**/*.ts",
  "scripts/{build-executable,packaging/bundle,packaging/inject,packaging/licenses}.ts",
  "{package.json,package-lock.json,tsconfig.json,LICENSE}",
];
/** Unused builds are deleted after this time, because every source change adds 130 MB to the cache. */
const KEEP_UNUSED_MS = 2 * 3_600_000;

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
  const files = globSync(INPUTS, { cwd: ROOT }).filter((path) => !path.endsWith(".test.ts"));
  const sources = files.toSorted().map((path) => [path, hash("sha256", readFileSync(join(ROOT, path)))]);
  const folder = await cached(NAME, [entry && relative(ROOT, entry), sources, process.version], async (path) => {
    await removeUnused();
    await buildExecutable(path, entry);
  });
  await utimes(folder, new Date(), new Date());
  const [name = ""] = await readdir(folder);
  return { name, path: join(folder, name) };
}

async function removeUnused(): Promise<void> {
  for (const name of await readdir(cacheFolder())) {
    const path = join(cacheFolder(), name);
    const found = name.startsWith(`${NAME}-`) ? await stat(path).catch(() => undefined) : undefined;
    if (found !== undefined && Date.now() - found.mtimeMs > KEEP_UNUSED_MS)
      await rm(path, { recursive: true, force: true });
  }
}
