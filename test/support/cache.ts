/** Expensive test inputs, built once and kept in the user's cache folder under a name made from their recipe. */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { lock } from "../../src/embedded/lock-file.mjs";
import { cacheFolder } from "../../src/embedded/tool-folders.mjs";

/**
 * The path of the file or folder that `make` writes at the path it is given. `recipe` is everything that decides its
 * content. It appears complete or not at all, and concurrent callers build it once.
 */
export async function cached(name: string, recipe: unknown, make: (path: string) => Promise<unknown>): Promise<string> {
  const key = createHash("sha256").update(JSON.stringify([recipe, process.platform, process.arch]));
  const path = join(cacheFolder(), `${name}-${key.digest("hex").slice(0, 12)}`);
  if (existsSync(path)) return path;
  await mkdir(cacheFolder(), { recursive: true });
  const held = await lock(`${path}.lock`, `building ${name}`);
  try {
    if (existsSync(path)) return path;
    await rm(`${path}.building`, { recursive: true, force: true });
    await make(`${path}.building`);
    await rename(`${path}.building`, path);
    return path;
  } finally {
    held.release();
  }
}
