/** `myriarchd restore`: builds a new data folder from a backup, with every rollout paused. It contacts no other service. */
import { existsSync } from "node:fs";
import { chmod, mkdir, readdir, realpath, rename, rm, stat } from "node:fs/promises";
import { hostname } from "node:os";
import { basename, join, resolve } from "node:path";
import { layoutOf, type Layout } from "../../domain/config/standalone.ts";
import { shellWord } from "../../domain/shell-word.ts";
import { openDataFolder } from "../../embedded/data-folder.ts";
import { ignoreMissing, renameDurably, syncPath, syncTree } from "../../embedded/files.ts";
import { openPortBook } from "../../embedded/ports.ts";
import { deleteCluster } from "../../embedded/postgres-cluster.ts";
import { movedHome, preparePostgresHome } from "../../embedded/postgres-files.ts";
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

/** The new installation is built here, so that a repeated restore deletes nothing outside `restoring`. */
const draftOf = ({ restoring }: Layout): Layout => layoutOf(join(restoring, "draft"));
const archiveOf = ({ restoring }: Layout): string => join(restoring, "archive");

/** A run that fails leaves no data. After one that is killed, the folder does not start, and the next run begins again. */
export async function restore(data: string, file: string, log: Log): Promise<void> {
  if ((await stat(file).catch(ignoreMissing))?.isFile() !== true)
    throw new Error(`${file} is missing, or is not a file`);
  await refuseData(layoutOf(resolve(data)));
  const folder = await openDataFolder(data, log, "--data");
  const layout = layoutOf(folder.path);
  try {
    await refuseData(layout); // again, under the lock
    if (isInside(await realpath(file), folder.path)) throw new Error(`${file} is inside the data folder; move it out`);
    await discardDraft(layout);
    try {
      await beginDraft(layout);
      await fillDraft(layout, file, log);
      await refuseData(layout); // a file may have been added meanwhile
    } catch (cause) {
      await discardDraft(layout);
      throw new Error(`cannot restore ${file}: ${(cause as Error).message}`, { cause });
    }
    await publishDraft(layout, log);
  } finally {
    folder.release();
  }
  log(`Restored to ${folder.path}. Stop the original installation if it still runs, then start this one:`);
  log(`  myriarchd standalone --data ${shellWord(folder.path)}`);
}

const dataIn = async ({ folder, restoring }: Layout): Promise<string[]> =>
  ((await readdir(folder).catch(ignoreMissing)) ?? []).filter((it) => !NO_DATA.test(it) && it !== basename(restoring));

async function refuseData(layout: Layout): Promise<void> {
  const [found] = await dataIn(layout);
  if (found !== undefined)
    throw new Error(`${layout.folder} is not empty: it has ${found}. Move the folder away, or name a new one`);
}

async function discardDraft(layout: Layout): Promise<void> {
  await deleteCluster(draftOf(layout).folder);
  await rm(layout.restoring, { recursive: true, force: true });
}

async function beginDraft(layout: Layout): Promise<void> {
  const draft = draftOf(layout);
  for (const path of [draft.logs, archiveOf(layout)]) await mkdir(path, { recursive: true, mode: 0o700 });
  // PostgreSQL's account must reach the draft if it can reach the data folder.
  for (const path of [layout.restoring, draft.folder]) await chmod(path, 0o711);
  await syncPath(layout.folder);
}

async function fillDraft(layout: Layout, file: string, log: Log): Promise<void> {
  const [archive, draft] = [archiveOf(layout), draftOf(layout)];
  const unpacked = await unpack(file, archive);
  const manifest = unpacked.hashes.has(MANIFEST) ? await checkManifest(archive, unpacked.hashes) : undefined;
  const inArchive = manifest === undefined ? findDataFolder(unpacked) : ".";
  const source = layoutOf(join(archive, inArchive));
  await restoreLinks(unpacked, inArchive, source.folder, log);
  await movePaths(source, manifest?.folders ?? [join("/", inArchive)], layout.folder, log);
  const state = await readState(source, {});
  if (manifest !== undefined) log(`The backup of ${manifest.createdAt} is intact.`);
  for (const name of await readdir(source.folder))
    if (!isLeftOut(name) && name !== DUMP && name !== basename(source.state))
      await rename(join(source.folder, name), join(draft.folder, name));
  await rm(draft.databaseUrl, { force: true });
  await syncTree(draft.folder);
  if (state.external.includes("database"))
    log("The database is external. Restore it separately; see docs/operate/backup.md");
  else {
    if (manifest === undefined) await placeCluster(archive, source.folder, draft.folder, log);
    await restoreDatabase(layout, state, manifest?.database, log);
  }
  await saveState(draft.state, { ...state, isRestored: true });
  await rm(archive, { recursive: true });
}

/** After a kill between these renames, the next run refuses the folder like any other that has data. */
async function publishDraft(layout: Layout, log: Log): Promise<void> {
  const [{ folder }, draft] = [layout, draftOf(layout)];
  for (const name of await dataIn(draft))
    if (name !== basename(draft.state)) await rename(join(draft.folder, name), join(folder, name));
  // A cluster outside the folder records which folder uses it.
  if ((await movedHome(folder)) !== undefined) await preparePostgresHome(folder, log);
  // The state comes last: without it, no release starts in this folder.
  await renameDurably(draft.state, layout.state);
  await rm(layout.restoring, { recursive: true });
  await syncPath(folder);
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
  const postgres = await startPostgres({ dataDir: draftOf(layout).folder, ports, log, major: "any" });
  try {
    if (dump === undefined) await rebuildIndexes(postgres.url);
    else
      for (const table of await loadDatabase(postgres.url, dump, join(archiveOf(layout), DUMP)))
        log(`Warning: the table ${table} is not Myriarch's. Its rows stay in the archive, in ${DUMP}.`);
    const paused = await withDatabase(postgres.url, async (pool) => {
      await openInstallation(pool, draftOf(layout), state.installation, new Date());
      await claimStaged(pool, layout);
      return await beginRestore(pool, 0, new Date());
    });
    log(`The database is in PostgreSQL ${postgres.program.version}. Paused: ${paused.join(", ") || "none"}`);
  } finally {
    await postgres.stop();
  }
}

/** The rows of staged releases name the original machine and path. */
async function claimStaged(pool: Pool, layout: Layout): Promise<void> {
  for (const holder of await stagingHolders(pool)) await abandonHolder(pool, holder);
  for (const name of (await readdir(draftOf(layout).staging).catch(ignoreMissing)) ?? [])
    if (/^[0-9a-f]{64}$/.test(name)) await noteStaged(pool, name, hostname(), join(layout.staging, name));
}
