/**
 * Runs collectors whose volume is mounted `noexec`. The volume still stores the versions, so updates, rollbacks and
 * recovery work as anywhere else. Only the execution uses a copy, in a folder that need not outlast the container.
 */
import { stat } from "node:fs/promises";
import { join } from "node:path";
import type { Files } from "../disk/files.ts";
import { noexecMountOf } from "../disk/find-filesystem.ts";
import type { Layout } from "../disk/layout.ts";
import type { Log } from "../host/service.ts";

/** Returns the path from which a collector's binary can be run. */
export type Runnable = (binaryPath: string) => Promise<string>;

type Deps = { runDir: string; layout: Layout; files: Files; log: Log };

export function createRunCopies(deps: Deps): Runnable {
  let turn: Promise<unknown> = Promise.resolve();
  return async (binaryPath) => {
    const mine = turn.then(async () => await copyIfNeeded(binaryPath, deps));
    turn = mine.catch(() => undefined); // the caller gets the error
    return await mine;
  };
}

/**
 * The name survives a rename of the binary, so the start reuses the preflight's copy and nothing is copied while the
 * collector is down.
 */
async function copyNameOf(path: string): Promise<string | undefined> {
  const found = await stat(path, { bigint: true }).catch(() => undefined);
  return found && `${found.ino}-${found.size}-${found.mtimeNs}`;
}

async function copyIfNeeded(binaryPath: string, { runDir, layout, files, log }: Deps): Promise<string> {
  const name = await copyNameOf(binaryPath);
  const mount = await noexecMountOf(binaryPath);
  if (name === undefined || mount === undefined) return binaryPath;
  const copies = join(runDir, "versions");
  const copy = join(copies, name, layout.settings.binary);
  if (await files.isFile(copy)) return copy;
  // The active version's copy stays: the supervisor restarts it, and a rollback must work on a full disk.
  const active = await copyNameOf(layout.stable);
  for (const other of await files.list(copies))
    if (other === name || other !== active) await files.remove(join(copies, other));
  await files.makeFolder(join(copies, name));
  await files.copyDurably(binaryPath, copy, 0o755);
  log.info({ mount, copy }, "the volume is mounted noexec; running the collector from a copy");
  return copy;
}
