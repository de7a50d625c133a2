/** Records how to undo each change that enrollment makes. */
import { chmod, mkdir, readFile, realpath, rm, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { systemFiles } from "../disk/files.ts";

/** A closed SSH session must not leave the changes half done. */
export function surviveHangup(): void {
  process.on("SIGHUP", () => undefined);
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => undefined);
}

export class Changes {
  private readonly undos: (() => Promise<unknown>)[] = [];

  /** Register the undo before the change, so that a change that fails halfway is undone too. */
  onUndo(undo: () => Promise<unknown>): void {
    this.undos.push(undo);
  }

  /**
   * Writes a configuration file, through a link if it is one. An existing file keeps its owner. Returns false if
   * nothing changed.
   */
  async write(path: string, content: string, mode: number): Promise<boolean> {
    const target = await realpath(path).catch(() => path);
    const before = await stat(target).catch(() => undefined);
    // An existing file may be stricter than the default, but never more open.
    const oldMode = (before?.mode ?? mode) & 0o777;
    const old = before === undefined ? undefined : await readFile(target);
    const isStrict = (oldMode & mode) === oldMode || process.platform === "win32"; // Windows has no modes
    if (old?.toString("utf8") === content && isStrict) return false;
    await this.makeFolder(dirname(target), 0o755);
    this.onUndo(async () =>
      old === undefined ? rm(target, { force: true }) : systemFiles.writeDurably(target, old, oldMode, before),
    );
    await systemFiles.writeDurably(target, content, oldMode & mode, before);
    return true;
  }

  /** The mode does not depend on the caller's umask. An existing folder stays as it is. */
  async makeFolder(path: string, mode: number): Promise<void> {
    if ((await stat(path).catch(() => undefined)) !== undefined) return;
    await this.makeFolder(dirname(path), 0o755);
    await mkdir(path);
    this.onUndo(async () => await rm(path, { recursive: true, force: true }));
    await chmod(path, mode);
  }

  /** Undoes everything, the latest change first, also when a step fails. Returns the failures. */
  async undo(): Promise<string[]> {
    const failures: string[] = [];
    for (const undo of this.undos.splice(0).toReversed())
      await undo().catch((error: Error) => failures.push(error.message));
    return failures;
  }
}
