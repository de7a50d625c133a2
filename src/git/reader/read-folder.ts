/** Reads a directory as a revision, so that `myrctl validate` can check uncommitted files. */
import { lstat, readdir, readFile } from "node:fs/promises";
import { join, relative, sep } from "node:path";
import type { Limits, RepositoryEntry, RepositoryFile } from "../../domain/gitops/repository-files.ts";
import { readSelected } from "./read-selected.ts";

/**
 * Returns the `listed` entries, or by default all entries below `folder`, with content for the files that validation
 * reads. Skips `.git` and does not follow symbolic links. Rejects if a file cannot be read.
 */
export async function readFolder(
  folder: string,
  limits: Limits,
  listed?: readonly RepositoryEntry[],
): Promise<RepositoryFile[]> {
  const { files } = await readSelected(listed ?? (await listFolder(folder, folder)), limits, async (wanted) => {
    const contents = new Map<string, Uint8Array>();
    for (const { path } of wanted) contents.set(path, await readFile(join(folder, path)));
    return contents;
  });
  return files;
}

async function listFolder(root: string, folder: string): Promise<RepositoryEntry[]> {
  const entries: RepositoryEntry[] = [];
  for (const entry of await readdir(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.name === ".git") continue;
    if (entry.isDirectory()) {
      entries.push(...(await listFolder(root, path)));
      continue;
    }
    const { size } = await lstat(path);
    const mode = entry.isFile() ? "100644" : entry.isSymbolicLink() ? "120000" : "other";
    entries.push({ path: relative(root, path).split(sep).join("/"), mode, size });
  }
  return entries;
}
