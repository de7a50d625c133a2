/** Loads a revision's content. Shared by the readers of commits and of folders. */
import {
  isIgnoreFile,
  selectFiles,
  type Limits,
  type RepositoryEntry,
  type RepositoryFile,
  type Selection,
} from "../../domain/gitops/repository-files.ts";

/** Returns all entries, with content for the files that validation needs. `read` returns contents by path. */
export async function readSelected<Entry extends RepositoryEntry>(
  entries: readonly Entry[],
  limits: Limits,
  read: (wanted: readonly Entry[]) => Promise<Map<string, Uint8Array | undefined>>,
): Promise<{ files: RepositoryFile[]; selection: Selection }> {
  const load = async (files: readonly Entry[], isWanted: (entry: Entry) => boolean): Promise<Entry[]> => {
    const contents = await read(files.filter(isWanted));
    return files.map((file) => (contents.has(file.path) ? { ...file, bytes: contents.get(file.path) } : file));
  };
  const listed = await load(entries, isIgnoreFile);
  const selection = selectFiles(listed, limits);
  const wanted = new Set([...selection.objects, ...selection.samples, ...selection.skipped]);
  return { files: await load(listed, ({ path }) => wanted.has(path)), selection };
}
