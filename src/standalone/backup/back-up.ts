/** `myriarchd backup`: one archive of a standalone installation, running or stopped. */
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readdir, realpath, rm, stat, writeFile } from "node:fs/promises";
import { hostname } from "node:os";
import { dirname, join, resolve } from "node:path";
import { layoutOf, type Layout } from "../../domain/config/standalone.ts";
import { openDataFolder } from "../../embedded/data-folder.ts";
import { ignoreMissing, readKept, readRebuildable, renameDurably } from "../../embedded/files.ts";
import { processStart } from "../../embedded/lock-file.mjs";
import { ignoreClientVariables, startPostgres, type Postgres } from "../../embedded/postgres.ts";
import { copyDatabase } from "../../embedded/temporal-file.ts";
import { dumpDatabase, type Dump } from "../../store/dump.ts";
import { checkInstallation } from "../credentials.ts";
import { withDatabase } from "../database.ts";
import { relieveDisk } from "../reserve.ts";
import { checkAccount, checkCluster, checkFolder, readState } from "../state.ts";
import { isInside, isLeftOut, visitPaths } from "./contents.ts";
import { DUMP, MANIFEST, type Manifest } from "./manifest.ts";
import { writeArchive } from "./pack.ts";

type Log = (line: string) => void;

/** `file` appears only when it is complete. */
export async function backUp(data: string, file: string, log: Log): Promise<void> {
  if ((await stat(layoutOf(data).state).catch(ignoreMissing)) === undefined)
    throw new Error(`${data} is not a standalone installation; check --data`);
  const layout = layoutOf(await realpath(data));
  await checkFolder(layout);
  const { installation, external } = await readState(layout, {});
  if (installation === undefined) throw new Error(`${data} has never started, so there is nothing to back up`);
  const scratch = await createScratch(file, layout);
  try {
    const createdAt = new Date().toISOString();
    // The database comes first. Temporal and depots that are ahead of it are what after-restore expects.
    const database = external.includes("database")
      ? undefined
      : await dump(layout, installation, join(scratch, DUMP), log);
    if (!external.includes("temporal")) await copyHistories(layout, join(scratch, "temporal"), log);
    const folders = [...new Set([resolve(data), layout.folder])];
    await writeArchive(join(scratch, "archive"), async (archive) => {
      // A release moves from the staging folder to the depot, so in this order it is in at least one of them.
      const names = new Set(["work", ...(await readdir(layout.folder))]);
      for (const name of [DUMP, "temporal"]) {
        names.delete(name);
        await archive.add(scratch, name);
      }
      for (const name of names) await archive.add(layout.folder, name, isLeftOut);
      const manifest: Manifest = { format: 1, createdAt, folders, database, files: Object.fromEntries(archive.hashes) };
      await writeFile(join(scratch, MANIFEST), JSON.stringify(manifest));
      await archive.add(scratch, MANIFEST);
    });
    refuseExisting(file);
    await renameDurably(join(scratch, "archive"), file);
    log(`Wrote ${file} (${((await stat(file)).size / 1e6).toFixed(1)} MB). It contains all secrets.`);
    if (database === undefined) log("Not included: the external database; see docs/operate/backup.md");
    await visitPaths(layout, (path) => {
      if (!folders.some((folder) => isInside(path, folder)))
        log(`Not included, because it is outside the data folder: ${path}`);
    });
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== "ENOSPC") throw cause;
    throw new Error(`the disk of ${file} is full, so no backup was written`, { cause });
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

function refuseExisting(file: string): void {
  if (existsSync(file)) throw new Error(`${file} exists; name a new file`);
}

/** A private folder beside `file`. Those of killed runs on this machine are deleted. */
async function createScratch(file: string, { folder }: Layout): Promise<string> {
  refuseExisting(file);
  await mkdir(dirname(file), { recursive: true, mode: 0o700 });
  const parent = await realpath(dirname(file));
  if (isInside(parent, folder)) throw new Error(`${file} is inside the data folder; name a file outside it`);
  const prefix = `.myriarch-partial.${process.getuid?.()}@${hostname()}@`;
  for (const name of await readdir(parent))
    if (name.startsWith(prefix) && processStart(Number.parseInt(name.slice(prefix.length), 10)) === undefined)
      await rm(join(parent, name), { recursive: true, force: true });
  const scratch = await mkdtemp(join(parent, `${prefix}${process.pid}.`));
  await mkdir(join(scratch, DUMP));
  return scratch;
}

/** Uses the running PostgreSQL, or starts it for the dump. */
async function dump(layout: Layout, installation: string, target: string, log: Log): Promise<Dump> {
  const from = async (url: string): Promise<Dump> => {
    await withDatabase(url, (pool) => checkInstallation(pool, installation));
    return await dumpDatabase(url, target);
  };
  const { pid, started } = await readRebuildable(join(layout.folder, "lock"));
  if (typeof pid === "number" && processStart(pid) === started) {
    ignoreClientVariables();
    const url = (await readKept(layout.databaseUrl))?.trim();
    if (!url) throw new Error(`${layout.databaseUrl} is missing or empty. Try again when the installation has started`);
    return await from(url).catch((cause: Error) => {
      throw new Error(`cannot dump the database, so no backup was written: ${cause.message}`, { cause });
    });
  }
  await checkAccount(layout);
  await relieveDisk(layout, log);
  await checkCluster(layout);
  const folder = await openDataFolder(layout.folder, log, "--data");
  let postgres: Postgres | undefined;
  try {
    postgres = await startPostgres({ dataDir: folder.path, ports: folder.ports, log, major: "any" });
    return await from(postgres.url);
  } finally {
    await postgres?.stop();
    folder.release();
  }
}

async function copyHistories({ temporal }: Layout, target: string, log: Log): Promise<void> {
  await copyDatabase(temporal, target).catch(async (error: Error) => {
    await rm(target, { recursive: true, force: true });
    log(`Not included: the workflow histories, which a restore does not need (${error.message})`);
  });
}
