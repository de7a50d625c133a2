/** `myriarchd restore`: builds a new data folder from a backup, with every rollout paused. It contacts no other service. */
import { existsSync } from "node:fs";
import { mkdir, readdir, realpath, rename, rm, stat } from "node:fs/promises";
import { hostname } from "node:os";
import { basename, join, resolve } from "node:path";
import { layoutOf, type Layout } from "../../domain/config/standalone.ts";
import { shellWord } from "../../domain/shell-word.ts";
import { openDataFolder } from "../../embedded/data-folder.ts";
import { ignoreMissing, syncPath, syncTree } from "../../embedded/files.ts";
import { openPortBook } from "../../embedded/ports.ts";
import { deleteCluster } from "../../embedded/postgres-cluster.ts";
import { startPostgres } from "../../embedded/postgres.ts";
import { abandonHolder, noteStaged, stagingHolders } from "../../store/artifact/staging.ts";
import type { Pool } from "../../store/database.ts";
import { loadDatabase, rebuildIndexes, type Dump } from "../../store/dump.ts";
import { beginRestore } from "../../store/restore.ts";
import { openInstallation } from "../credentials.ts";
import { withDatabase } from "../database.ts";
import { readState, saveState, type State } from "../state.ts";
import { isInside, isLeftOut, visitPaths } from "./contents.ts";
import { findDataFolder, placeCluster, restoreLinks } from "./folder-copy.ts";
import { checkManifest, DUMP, MANIFEST } from "./manifest.ts";
import { unpack } from "./unpack.ts";

type Log = (line: string) => void;

/** Opening a data folder or mounting a disk creates these. */
const NO_DATA = /^(lock(\..*)?|logs|lost\+found)$/;

/** A run that fails leaves no data. After one that is killed, the folder does not start, and the next run clears it. */
export async function restore(data: string, file: string, log: Log): Promise<void> {
  if ((await stat(file).catch(ignoreMissing))?.isFile() !== true)
    throw new Error(`${file} is missing, or is not a file`);
  await refuseData(layoutOf(resolve(data)));
  const folder = await openDataFolder(data, log, "--data");
  const layout = layoutOf(folder.path);
  try {
    await refuseData(layout); // again, under the lock
    if (isInside(await realpath(file), folder.path)) throw new Error(`${file} is inside the data folder; move it out`);
    await clear(layout);
    await mkdir(layout.restoring, { mode: 0o700 });
    await syncPath(folder.path);
    await fill(layout, file, log).catch(async (cause: Error) => {
      await clear(layout);
      throw new Error(`cannot restore ${file}: ${cause.message}`, { cause });
    });
    await rm(layout.restoring, { recursive: true });
    await syncPath(folder.path);
  } finally {
    folder.release();
  }
  log(`Restored to ${folder.path}. Stop the original installation if it still runs, then start this one:`);
  log(`  myriarchd standalone --data ${shellWord(folder.path)}`);
}

async function refuseData({ folder, restoring }: Layout): Promise<void> {
  const found = (await readdir(folder).catch(ignoreMissing))?.find((name) => !NO_DATA.test(name));
  if (found !== undefined && !existsSync(restoring))
    throw new Error(`${folder} is not empty: it has ${found}. Move the folder away, or name a new one`);
}

/** Deletes what an unfinished restore has written, and its mark last. */
async function clear({ folder, restoring }: Layout): Promise<void> {
  await deleteCluster(folder);
  const paths = (await readdir(folder)).filter((name) => !NO_DATA.test(name)).map((name) => join(folder, name));
  for (const path of [...paths.filter((it) => it !== restoring), restoring])
    await rm(path, { recursive: true, force: true });
}

async function fill(layout: Layout, file: string, log: Log): Promise<void> {
  const { folder, restoring } = layout;
  const unpacked = await unpack(file, restoring);
  const manifest = unpacked.hashes.has(MANIFEST) ? await checkManifest(restoring, unpacked.hashes) : undefined;
  const inArchive = manifest === undefined ? findDataFolder(unpacked) : ".";
  const source = layoutOf(join(restoring, inArchive));
  await restoreLinks(unpacked, inArchive, source.folder, log);
  await movePaths(source, manifest?.folders ?? [join("/", inArchive)], folder, log);
  const state = await readState(source, {});
  if (manifest !== undefined) log(`The backup of ${manifest.createdAt} is intact.`);
  // The state comes last: without it, no release starts in this folder.
  for (const name of await readdir(source.folder))
    if (!isLeftOut(name) && name !== DUMP && name !== basename(source.state))
      await rename(join(source.folder, name), join(folder, name));
  await rm(layout.databaseUrl, { force: true });
  await syncTree(folder);
  if (state.external.includes("database"))
    log("The database is external. Restore it separately; see docs/operate/backup.md");
  else {
    if (manifest === undefined) await placeCluster(restoring, source.folder, folder, log);
    await restoreDatabase(layout, state, manifest?.database, log);
  }
  await saveState(layout.state, { ...state, isRestored: true });
}

/** Makes the settings name the files in the new folder, and reports the other files that this machine lacks. */
const movePaths = (source: Layout, originals: readonly string[], folder: string, log: Log): Promise<void> =>
  visitPaths(source, (path) => {
    const original = originals.find((it) => isInside(path, it));
    if (original !== undefined) return folder + path.slice(original.length);
    if (!existsSync(path))
      log(`Warning: the installation needs ${path}, which is not in the backup, and which this account cannot find.`);
    return undefined;
  });

/** Without a dump, the cluster is in place already. */
async function restoreDatabase(layout: Layout, state: State, dump: Dump | undefined, log: Log): Promise<void> {
  // A port of its own, because the original installation may be running.
  const ports = await openPortBook(join(layout.restoring, "ports.json"), log);
  const postgres = await startPostgres({ dataDir: layout.folder, ports, log, major: "any" });
  try {
    if (dump === undefined) await rebuildIndexes(postgres.url);
    else
      for (const table of await loadDatabase(postgres.url, dump, join(layout.restoring, DUMP)))
        log(`Warning: the table ${table} is not Myriarch's. Its rows stay in the archive, in ${DUMP}.`);
    const paused = await withDatabase(postgres.url, async (pool) => {
      await openInstallation(pool, layout, state.installation, new Date());
      await claimStaged(pool, layout);
      return await beginRestore(pool, 0, new Date());
    });
    log(`The database is in PostgreSQL ${postgres.program.version}. Paused: ${paused.join(", ") || "none"}`);
  } finally {
    await postgres.stop();
  }
}

/** The rows of staged releases name the original machine and path. */
async function claimStaged(pool: Pool, { staging }: Layout): Promise<void> {
  for (const holder of await stagingHolders(pool)) await abandonHolder(pool, holder);
  for (const name of (await readdir(staging).catch(ignoreMissing)) ?? [])
    if (/^[0-9a-f]{64}$/.test(name)) await noteStaged(pool, name, hostname(), join(staging, name));
}
