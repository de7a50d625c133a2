import { chmod, mkdir, stat } from "node:fs/promises";
import { dirname, resolve } from "node:path";

/** Creates a folder and its missing parents with `mode`, whatever the umask. Existing folders keep theirs. */
export async function makeFolder(path: string, mode: number): Promise<void> {
  const first = await mkdir(resolve(path), { recursive: true, mode });
  if (first === undefined) return;
  for (let folder = resolve(path); folder.length >= first.length; folder = dirname(folder))
    await undoUmask(folder, mode);
}

/** Adds the bits of `mode` that the umask removed. Some volumes refuse `chmod`, so it runs only if it is needed. */
export async function undoUmask(path: string, mode: number): Promise<void> {
  const found = await stat(path);
  if (process.platform !== "win32" && (found.mode & mode) !== mode) await chmod(path, found.mode | mode);
}
