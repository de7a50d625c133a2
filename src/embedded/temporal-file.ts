/** Temporal's SQLite file. It has only workflow histories, so one that cannot be used is set aside. */
import { existsSync } from "node:fs";
import { mkdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { backup, DatabaseSync } from "node:sqlite";
import { ignoreMissing, readKept, writeFileWhole } from "./files.ts";
import { serverVersionOf } from "./temporal-program.ts";

type Log = (line: string) => void;

/** SQLite's messages, here and in Temporal's log. A lock or a full disk is no damage. */
export const DAMAGE = /no such (table|column)|malformed|file is not a database/;
const BUSY_MS = 30_000;

export const databaseIn = (folder: string): string => join(folder, "temporal.db");

/** The version of the program that created the file. Undefined if there is no file, or its note is incomplete. */
export async function creatorOf(folder: string): Promise<string | undefined> {
  const note = existsSync(databaseIn(folder)) ? await readKept(join(folder, "version")) : undefined;
  return note?.endsWith("\n") === true ? note.trim() : undefined;
}

/**
 * Leaves a file that `version` can open, or none. Temporal creates its schema only in a new file, and never migrates it.
 */
export async function prepareDatabase(folder: string, version: string, log: Log): Promise<void> {
  const before = await creatorOf(folder);
  if (before !== undefined && serverVersionOf(before) !== serverVersionOf(version)) {
    const aside = await setAside(folder, before.replaceAll(/[^\w.]+/g, "-").slice(0, 40));
    log(`Temporal changed from ${before} to ${version}: its old histories are in ${aside}`);
  }
  if (isDamaged(databaseIn(folder))) await setAsideDamaged(folder, log);
  if (before !== version) await writeFileWhole(join(folder, "version"), `${version}\n`);
}

/** Keeps only the latest damaged file. */
export async function setAsideDamaged(folder: string, log: Log): Promise<void> {
  const aside = await setAside(folder, "damaged");
  log(`Temporal's file is damaged, and is now ${aside}. Open rollouts resume without their workflow histories.`);
}

async function setAside(folder: string, label: string): Promise<string> {
  const database = databaseIn(folder);
  for (const suffix of ["-shm", "-wal", ""]) {
    await rm(`${database}.${label}${suffix}`, { force: true });
    await rename(`${database}${suffix}`, `${database}.${label}${suffix}`).catch(ignoreMissing);
  }
  return `${database}.${label}`;
}

/** Temporal would start on many damaged files, and fail only when a workflow needs the damaged page. */
function isDamaged(file: string): boolean {
  if (!existsSync(file)) return false;
  const database = new DatabaseSync(file, { timeout: BUSY_MS });
  try {
    database.exec("select 1 from namespaces");
    return database.prepare("pragma quick_check(1)").get()?.["quick_check"] !== "ok";
  } catch (error) {
    return DAMAGE.test((error as Error).message);
  } finally {
    database.close();
  }
}

/** Copies the file and its note as of one moment, also while Temporal runs. */
export async function copyDatabase(folder: string, target: string): Promise<void> {
  const database = new DatabaseSync(databaseIn(folder), { readOnly: true, timeout: BUSY_MS });
  try {
    await mkdir(target);
    // All pages in one step, because a write between two steps would restart the copy.
    await backup(database, databaseIn(target), { rate: 2 ** 31 - 1 });
  } finally {
    database.close();
  }
  const version = await creatorOf(folder);
  if (version !== undefined) await writeFileWhole(join(target, "version"), `${version}\n`);
}
