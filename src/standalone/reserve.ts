/** A file that gives up its space when the disk fills, so that a pause, a start and a backup still work. */
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { rm, stat, statfs, writeFile } from "node:fs/promises";
import type { Layout } from "../domain/config/standalone.ts";
import { FREE_SPACE, RESERVE_BYTES, reserveAction } from "../domain/disk-space.ts";
import { ignoreMissing } from "../embedded/files.ts";

type Log = (line: string) => void;

const CHECK_MS = 2_000;
const CHUNK_BYTES = 1024 ** 2;

export async function adjustReserve({ folder, reserve }: Layout, log: Log, mayFill = false): Promise<void> {
  if (!existsSync(folder)) return;
  const { bavail, bsize } = await statfs(folder);
  const action = reserveAction(bavail * bsize, (await stat(reserve).catch(ignoreMissing))?.size ?? 0);
  if (action === "release") {
    await rm(reserve, { force: true });
    log(`Warning: the disk of ${folder} is full, and its reserve is now in use. ${FREE_SPACE}`);
  }
  if (action !== "fill" || !mayFill) return;
  // Random, because some file systems compress.
  const chunk = randomBytes(CHUNK_BYTES);
  await writeFile(
    reserve,
    Array.from({ length: RESERVE_BYTES / CHUNK_BYTES }, () => chunk),
    { mode: 0o600 },
  );
}

export function keepReserve(layout: Layout, log: Log): void {
  void adjustReserve(layout, log, true).then(
    () => setTimeout(keepReserve, CHECK_MS, layout, log).unref(),
    async (error: Error) => {
      log(`cannot keep a reserve of disk space: ${error.message}`);
      // A quota does not show in the free space, and a partial reserve would use it up.
      await rm(layout.reserve, { force: true }).catch(() => undefined);
    },
  );
}
