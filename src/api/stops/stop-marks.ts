/**
 * Each API process has an empty file, `ID.clear` or `ID.stop`, which tells its successor whether it had a stop that the
 * database could not store. The file has no credential, and a full disk cannot keep it at `clear`.
 */
import {
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import type { StopState } from "../../domain/rollout/absent-process.ts";

/** A restored database can list processes that have ended since, so the files of the latest ones stay. */
const MAX_ENDED = 20;

export const marksFolderOf = ({ stagingDir }: { stagingDir: string }): string =>
  join(dirname(stagingDir), "api-processes");

export const readMark = (folder: string, id: number): StopState | undefined =>
  (["stop", "clear"] as const).find((state) => existsSync(join(folder, `${id}.${state}`)));

/** Synchronous, so that no answer is sent before the mark is on disk. */
export function writeMark(folder: string, id: number, state: StopState): void {
  const path = join(folder, `${id}.${state}`);
  const other = join(folder, `${id}.${state === "stop" ? "clear" : "stop"}`);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const handle = openSync(folder, "r");
  try {
    try {
      if (existsSync(other)) renameSync(other, path);
      else writeFileSync(path, "", { mode: 0o600 });
    } finally {
      // A new name may need space. Having no mark is safe, and needs none.
      rmSync(other, { force: true });
      fsyncSync(handle);
    }
  } finally {
    closeSync(handle);
  }
}

export function pruneMarks(folder: string, registered: readonly number[]): void {
  const ended = readdirSync(folder)
    .filter((name) => /^\d+\.(clear|stop)$/.test(name) && !registered.includes(Number.parseInt(name, 10)))
    .map((name) => ({ name, atMs: statSync(join(folder, name), { throwIfNoEntry: false })?.mtimeMs ?? 0 }))
    .toSorted((a, b) => b.atMs - a.atMs);
  for (const { name } of ended.slice(MAX_ENDED)) rmSync(join(folder, name), { force: true });
}
