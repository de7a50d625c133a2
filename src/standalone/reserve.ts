/** A file that gives up its space when the disk fills, so that a stop, a start and a backup still work. */
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { rm, stat, statfs, writeFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import type { Layout } from "../domain/config/standalone.ts";
import { FREE_SPACE, REFILL_BYTES, RESERVE_BYTES, reserveAction } from "../domain/disk-space.ts";
import { ignoreMissing } from "../embedded/files.ts";

type Log = (line: string) => void;

const MIB = 1024 ** 2;
const CHECK_MS = 2_000;

async function readAction({ folder, reserve }: Layout): Promise<ReturnType<typeof reserveAction>> {
  const { bavail, bsize } = await statfs(folder);
  return reserveAction(bavail * bsize, (await stat(reserve).catch(ignoreMissing))?.size ?? 0);
}

/** Releases the reserve if its disk is full. */
export async function relieveDisk(layout: Layout, log: Log): Promise<void> {
  if (!existsSync(layout.folder) || (await readAction(layout)) !== "release") return;
  await rm(layout.reserve, { force: true });
  log(`Warning: the disk of ${layout.folder} is full, and its reserve is now in use. ${FREE_SPACE}`);
}

/** Releases and refills the reserve until `signal` aborts. */
export async function keepReserve(layout: Layout, log: Log, signal: AbortSignal): Promise<void> {
  for (let canFill = true; !signal.aborted; await delay(CHECK_MS, undefined, { ref: false })) {
    // `fillReserve` reports a folder that cannot be read.
    await relieveDisk(layout, log).catch(() => undefined);
    canFill &&= await fillReserve(layout, log);
  }
}

export async function warnOfMissingReserve(layout: Layout, log: Log): Promise<void> {
  if ((await readAction(layout)) === "missing")
    log(
      `Warning: ${layout.reserve} is used up or missing, and returns when the disk has over ${REFILL_BYTES / MIB} MiB free. ${FREE_SPACE}`,
    );
}

/** Fills the reserve if there is room. Returns false if that has failed. */
async function fillReserve(layout: Layout, log: Log): Promise<boolean> {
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
