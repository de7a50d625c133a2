/** Creates the updater's folders, and checks who can write to them and who can access the token file. */
import { chmod, stat } from "node:fs/promises";
import { makeFolder } from "../../files/make-folder.ts";

/** A problem that the operator must fix before the updater can start. */
export class CannotStart extends Error {
  override readonly name = "CannotStart";
}

/** Creates a folder, or checks an existing one. Throws `CannotStart` if other accounts own it or can write to it. */
export async function prepareFolder(path: string, mode: 0o700 | 0o755, inContainer = false): Promise<void> {
  try {
    await makeFolder(path, mode);
  } catch (error) {
    const advice = inContainer ? `; mount a volume that user ${process.getuid?.()} can write to` : "";
    throw new CannotStart(
      `the directory ${path} cannot be created (${(error as NodeJS.ErrnoException).code})${advice}`,
    );
  }
  if (process.platform === "win32") return; // the installer sets the ACLs
  const found = await stat(path);
  if (found.uid !== process.getuid?.()) throw new CannotStart(`the directory ${path} is owned by another account`);
  // With `fsGroup`, Kubernetes makes everything on the volume group-writable at each mount.
  if (inContainer && (found.mode & 0o022) === 0o020) return await chmod(path, mode);
  if ((found.mode & 0o022) !== 0)
    throw new CannotStart(`the directory ${path} is writable by others (run chmod ${mode.toString(8)} on it)`);
}

/** Warnings about the token file's owner and mode. They name the setting and the path, never the content. */
export async function tokenFileWarnings(
  setting: string,
  path: string,
  ownUid: number | undefined = process.getuid?.(),
): Promise<string[]> {
  if (process.platform === "win32") return [];
  const found = await stat(path).catch((error: NodeJS.ErrnoException) => {
    throw new CannotStart(`${setting}: ${path} cannot be read (${String(error.code)})`);
  });
  const others = found.uid !== 0 && found.uid !== ownUid;
  return [
    ...((found.mode & 0o022) === 0 ? [] : [`${setting}: ${path} is writable by group or others`]),
    ...((found.mode & 0o004) === 0 ? [] : [`${setting}: ${path} is readable by others`]),
    ...(others ? [`${setting}: ${path} is owned by an account other than root or the updater's`] : []),
  ];
}
