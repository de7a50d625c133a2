/** Measures the disks that the server writes to, and warns before one fills. */
import { realpath, stat } from "node:fs/promises";
import { hostname } from "node:os";
import type { Logger } from "pino";
import type { ServerSettings } from "../domain/config/server-config.ts";
import { spaceLevel } from "../domain/disk-space.ts";
import { measureDisks } from "../files/measure-disks.ts";
import type { Db, Pool } from "../store/database.ts";
import { noteLowDisks, readDatabaseFolder, readDepotDisks } from "../store/low-disks.ts";
import { cloneDirOf } from "./git-remote.ts";
import { repeat } from "./repeat.ts";
import type { Role } from "./supervise.ts";

const CHECK_MS = 60_000;
const absent = (): undefined => undefined;

/** The folders that the role writes to. The API role writes only empty files. */
export const workFolders = (settings: ServerSettings, role: Role | undefined): string[] =>
  role === "api" ? [] : [settings.artifacts.stagingDir, cloneDirOf(settings)];

/** Undefined unless PostgreSQL runs on this machine and lets our role see its folder. */
export async function databaseFolder(db: Pick<Db, "query">): Promise<string | undefined> {
  const folder = await readDatabaseFolder(db);
  return folder === undefined ? undefined : realpath(folder).catch(absent);
}

/** The file that standard output is redirected to, if any. */
async function logFile(): Promise<string | undefined> {
  const isFile = (await stat("/proc/self/fd/1").catch(absent))?.isFile() === true;
  return isFile ? realpath("/proc/self/fd/1").catch(absent) : undefined;
}

/** Checks the free disk space every minute, until the returned function is called. */
export function watchDisks(settings: ServerSettings, role: Role, pool: Pool, log: Logger): () => Promise<void> {
  const check = async (): Promise<void> => {
    // A full disk may have stopped the database, and the log must still name the cause.
    const paths = [...workFolders(settings, role), await databaseFolder(pool).catch(absent), await logFile()];
    const own = (await measureDisks(paths)).map((disk) => ({ ...disk, machine: hostname() }));
    const depots = role === "worker" ? await readDepotDisks(pool).catch(() => []) : [];
    const low = [...own, ...depots].filter((disk) => spaceLevel(disk) !== "ok");
    for (const disk of low) log.warn(disk, "disk is nearly full");
    if (low.length > 0) await noteLowDisks(pool, low, new Date());
  };
  return repeat(CHECK_MS, check, (err) => log.warn({ err }, "failed to check the free disk space"));
}
