/** Backups as the manual of 0.2.0 to 0.5.0 made them: a tar archive of the stopped data folder and its cluster. */
import { execFile } from "node:child_process";
import { existsSync, statSync } from "node:fs";
import { copyFile } from "node:fs/promises";
import { basename, dirname, join, relative, resolve } from "node:path";
import { promisify } from "node:util";
import { ignoreMissing, syncTree } from "../../embedded/files.ts";
import { movedHome, preparePostgresHome } from "../../embedded/postgres-files.ts";
import { isInside, isLeftOut } from "./contents.ts";
import { DUMP } from "./manifest.ts";
import type { Unpacked } from "./unpack.ts";

const run = promisify(execFile);

/** The data folder's path in the archive. */
export function findDataFolder({ hashes }: Unpacked): string {
  const names = [...hashes.keys()];
  if (names.some((name) => isInside(name, DUMP))) throw new Error("the archive is incomplete: it has no manifest");
  const [state, other] = names.filter((name) => basename(name) === "standalone.json");
  if (state === undefined || other !== undefined)
    throw new Error(`the archive has ${other === undefined ? "no" : "more than one"} standalone installation`);
  return dirname(state);
}

/** The archive has only a link's target path. A link to a folder would let the restore write into existing data. */
export async function restoreLinks(
  { links }: Unpacked,
  from: string,
  folder: string,
  log: (line: string) => void,
): Promise<void> {
  for (const [link, target] of links) {
    const name = relative(from, link);
    if (name.startsWith("../") || isLeftOut(name.split("/")[0] ?? "")) continue;
    const original = resolve("/", dirname(link), target);
    const isFile = statSync(original, { throwIfNoEntry: false })?.isFile() === true;
    if (isFile) await copyFile(original, join(folder, name));
    log(
      `The backup has only a link from ${name} to ${target}. ${isFile ? "That file was copied." : "Copy its content before you start."}`,
    );
  }
}

/** Moves the unpacked cluster to a new home for `folder`. The path that the archive names is never used. */
export async function placeCluster(
  unpacked: string,
  source: string,
  folder: string,
  log: (line: string) => void,
): Promise<void> {
  const moved = await movedHome(source);
  const cluster = join(moved === undefined ? join(source, "postgres") : join(unpacked, join("/", moved)), "data");
  if (!existsSync(join(cluster, "global/pg_control")))
    throw new Error(`the archive lacks the database, which was in ${moved ?? "postgres"}`);
  if (existsSync(join(cluster, "postmaster.pid")))
    log("Warning: PostgreSQL was running, or had crashed, when this archive was made. It may lack some changes.");
  const home = await preparePostgresHome(folder, log);
  await run("mv", [cluster, home.cluster]); // also to another file system
  if (home.account !== undefined) await run("chown", ["-R", `${home.account.uid}:${home.account.gid}`, home.cluster]);
  await syncTree(home.home);
  await copyFile(join(source, "postgres-password"), join(folder, "postgres-password")).catch(ignoreMissing);
}
