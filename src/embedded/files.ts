/** Writes the files of a data folder so that a power cut leaves the old or the new content. */
import { randomBytes } from "node:crypto";
import { chmod, mkdir, open, readdir, readFile, rename, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { stringify } from "yaml";

export async function writeFileWhole(path: string, text: string, mode = 0o644): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o755 });
  await writeFile(`${path}.tmp`, text, { mode, flush: true });
  await chmod(`${path}.tmp`, mode);
  await renameDurably(`${path}.tmp`, path);
}

export async function renameDurably(from: string, to: string): Promise<void> {
  await rename(from, to);
  await syncPath(dirname(to));
}

export async function syncTree(folder: string): Promise<void> {
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true }))
    if (entry.isFile() || entry.isDirectory()) await syncPath(join(entry.parentPath, entry.name));
  await syncPath(folder);
}

export async function syncPath(path: string): Promise<void> {
  const handle = await open(path);
  try {
    await handle.sync();
  } catch (error) {
    // Some network file systems cannot sync a folder.
    if ((error as NodeJS.ErrnoException).code !== "EINVAL") throw error;
  } finally {
    await handle.close();
  }
}

export const writeYaml = (path: string, value: unknown, mode = 0o600): Promise<void> =>
  writeFileWhole(path, stringify(value, { lineWidth: 0 }), mode);

export function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT") throw error;
}

/** Undefined if the file is missing. Leaves out NUL bytes, with which some file systems fill unwritten blocks. */
export const readKept = async (path: string): Promise<string | undefined> =>
  (await readFile(path, "utf8").catch(ignoreMissing))?.replaceAll("\0", "");

/** Reads a JSON object that can be rebuilt. A missing or damaged file has no fields. */
export async function readRebuildable(path: string): Promise<Record<string, unknown>> {
  const text = (await readKept(path)) ?? "";
  try {
    return { ...(JSON.parse(text) as object) };
  } catch {
    return {};
  }
}

/** Reads the secret in `path`. If the file is missing or empty, `make` creates it (default: 256 random bits). */
export async function keptSecret(
  path: string,
  make: () => Promise<string> | string = () => randomBytes(32).toString("base64url"),
): Promise<string> {
  const kept = (await readKept(path))?.trim();
  if (kept) return kept;
  const secret = await make();
  await writeFileWhole(path, `${secret}\n`, 0o600);
  return secret;
}
