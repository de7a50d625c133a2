/** A file that gives up its space when the disk fills, so that a freeze, a start and a backup still work. */
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { rm, stat, statfs, writeFile } from "node:fs/promises";
import type { Layout } from "../domain/config/standalone.ts";
import { FREE_SPACE, isRunningOut, REFILL_BYTES, RESERVE_BYTES, reserveAction } from "../domain/disk-space.ts";
import { ignoreMissing, syncPath } from "../embedded/files.ts";
import { movedHome } from "../embedded/postgres-files.ts";
import { measureDisks } from "../files/measure-disks.ts";

type Log = (line: string) => void;

const MIB = 1024 ** 2;

async function readAction({ folder, reserve }: Layout): Promise<ReturnType<typeof reserveAction>> {
  const { bavail, bsize } = await statfs(folder);
  return reserveAction(bavail * bsize, (await stat(reserve).catch(ignoreMissing))?.size ?? 0);
}

/** Releases the reserve if its disk is full. Returns whether a freeze is due, and notes that for the next start. */
export async function relieveDisk(layout: Layout, log: Log): Promise<boolean> {
  const { folder, reserve, freezeDue } = layout;
  if (!existsSync(folder)) return false;
  const isReleased = (await readAction(layout)) === "release";
  // The start reports a damaged pointer.
  const disks = await measureDisks([(await movedHome(folder).catch(() => undefined)) ?? folder]);
  if (isReleased) {
    await rm(reserve, { force: true });
    log(`Warning: the disk of ${folder} is full, and its reserve is now in use. ${FREE_SPACE}`);
  }
  if (!disks.some(({ freeBytes }) => isRunningOut(freeBytes))) return existsSync(freezeDue);
  // An empty file needs no block, but some full file systems refuse even that.
  await writeFile(freezeDue, "")
    .then(() => syncPath(folder))
    .catch(() => undefined);
  return true;
}

export async function warnOfMissingReserve(layout: Layout, log: Log): Promise<void> {
  if ((await readAction(layout)) === "missing")
    log(
      `Warning: ${layout.reserve} is used up or missing, and returns when the disk has over ${REFILL_BYTES / MIB} MiB free. ${FREE_SPACE}`,
    );
}

/** Fills the reserve if there is room. Returns false if that has failed. */
export async function fillReserve(layout: Layout, log: Log): Promise<boolean> {
  try {
    if ((await readAction(layout)) !== "fill") return true;
    // Random, because some file systems compress.
    const chunk = randomBytes(MIB);
    const chunks = Array.from({ length: RESERVE_BYTES / MIB }, () => chunk);
    await writeFile(layout.reserve, chunks, { mode: 0o600 });
    return true;
  } catch (error) {
    log(`cannot keep a reserve of disk space: ${(error as Error).message}`);
    // A quota does not show in the free space, and a partial reserve would use it up.
    await rm(layout.reserve, { force: true }).catch(() => undefined);
    return false;
  }
}
