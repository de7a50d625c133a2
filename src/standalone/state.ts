/** What a standalone installation remembers between starts, in `standalone.json`. */
import { existsSync } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { hostname } from "node:os";
import { join, relative, resolve } from "node:path";
import { parseDocument } from "yaml";
import { z } from "zod";
import { originOf, type External, type Layout } from "../domain/config/standalone.ts";
import { failure } from "../domain/errors.ts";
import { shellWord } from "../domain/shell-word.ts";
import { readKept, readRebuildable, writeFileWhole } from "../embedded/files.ts";
import { movedHome } from "../embedded/postgres-files.ts";

const schema = z.object({
  git: z.string().optional(),
  gitTokenFile: z.string().optional(),
  url: z.string(),
  /** Every URL under which the server has run, and that no admin has dropped. */
  served: z.array(z.string()).optional(),
  /** Set by a restore, until a start has brought Temporal and the depots in line with the database. */
  isRestored: z.boolean().optional(),
  /** The database's identity. Absent until the first tokens exist. */
  installation: z.string().optional(),
  /** The services that were external at the last start. */
  external: z.array(z.enum(["database", "temporal"])).default([]),
});
export type State = z.output<typeof schema>;
export type Flags = { git?: string; gitTokenFile?: string; url?: string; dropUrl?: string[] };

/** Above 1023, so that no privilege is needed. */
const DEFAULT_PORT = 8443;

/** The error for a configuration mistake that a restart cannot fix. */
export const refused = (issues: string): Error => failure("config_invalid", { issues });

/**
 * Refuses a folder with unrelated content, such as a home folder or the quickstart's, because opening a data folder
 * changes its mode.
 */
export async function checkFolder({ folder, state, restoring }: Layout): Promise<void> {
  if (existsSync(restoring))
    throw refused(
      `--data: the restore into ${folder} has not finished. If it was interrupted, run it again. ` +
        `If you have put a complete installation there since, delete ${restoring}`,
    );
  if (!existsSync(folder) || existsSync(state)) return;
  const entries = await readdir(folder, { withFileTypes: true });
  const other = entries.find((entry) => entry.isDirectory() && !["logs", "lost+found"].includes(entry.name));
  if (other !== undefined)
    throw refused(`--data: ${folder} is no standalone installation, and contains ${other.name}/; use a new folder`);
}

/** Root would leave files that the installation's own account cannot open. */
export async function checkAccount({ folder, state }: Layout): Promise<void> {
  const [own, owner] = [process.getuid?.(), (await stat(state).catch(() => undefined))?.uid];
  if (owner === undefined || owner === own) return;
  // Some volumes show one owner for all files, and let every account use them.
  if (own !== 0 && (await readKept(state).catch(() => undefined)) !== undefined) return;
  throw refused(
    `--data: ${state} belongs to the account with uid ${owner}. Run this as that account. ` +
      (own === 0
        ? "To change the account, use myriarchd backup and restore"
        : `If the installation is yours, run: sudo chown -R ${own}: ${shellWord(folder)}`),
  );
}

/** Comes before PostgreSQL's start, which would create an empty cluster where the operator must put the real one. */
export async function checkCluster({ folder }: Layout): Promise<void> {
  const moved = await movedHome(folder);
  const homes = [join(folder, "postgres"), ...(moved !== undefined && process.getuid?.() === 0 ? [moved] : [])];
  if (homes.some((home) => existsSync(join(home, "data")))) return;
  throw refused(
    `database: ${moved ?? homes[0]} is missing, or belongs to another account. To move an installation, use myriarchd backup and restore`,
  );
}

/** `otherwise` is the remedy without a backup. */
export function damaged({ folder }: Layout, file: string, otherwise: string): Error {
  const command = `tar -xzf BACKUP -C ${shellWord(folder)} ${relative(folder, file)}`;
  return refused(
    `${file} is ${existsSync(file) ? "damaged" : "missing"}. Take it from a backup: ${command}\nOr ${otherwise}.`,
  );
}

/** The saved state, with the options of this start in place of the earlier ones. */
export async function readState(layout: Layout, flags: Flags): Promise<State> {
  const saved = schema.safeParse(await readRebuildable(layout.state)).data;
  if (saved === undefined && existsSync(layout.state) && flags.url === undefined)
    throw damaged(
      layout,
      layout.state,
      `start with --url, --git and --git-token-file again; ${layout.serverConfig} has their values`,
    );
  const git = flags.git?.startsWith(".") === true ? resolve(flags.git) : (flags.git ?? saved?.git);
  const served = saved?.served ?? (await lastUrls(layout, saved));
  const dropped = new Set(flags.dropUrl?.map(originOf));
  return {
    external: [],
    ...saved,
    ...(git !== undefined && { git }),
    url: flags.url ?? saved?.url ?? `https://${hostname()}:${DEFAULT_PORT}`,
    served: served.filter((url) => !dropped.has(url)),
    ...(flags.gitTokenFile !== undefined && { gitTokenFile: resolve(flags.gitTokenFile) }),
  };
}

const generated = z.object({ server: z.object({ publicUrl: z.url(), earlierUrls: z.array(z.url()).default([]) }) });

/** For a state without `served`, as up to 0.5.0. The last configuration also has a URL that the settings gave. */
async function lastUrls(layout: Layout, saved: State | undefined): Promise<string[]> {
  if (saved !== undefined && saved.installation === undefined) return [];
  const server = generated.safeParse(parseDocument((await readKept(layout.serverConfig)) ?? "").toJS()).data?.server;
  return [...(server?.earlierUrls ?? []), server?.publicUrl ?? saved?.url ?? []].flat().map(originOf);
}

export const saveState = (file: string, state: State): Promise<void> =>
  writeFileWhole(file, `${JSON.stringify(state, undefined, 2)}\n`, 0o600);

/**
 * Refuses to switch from an external service back to the embedded one. Its data is out of date, and would return hosts
 * to an old state.
 */
export function checkNoReturn(state: State, external: External, layout: Layout): void {
  const lost = state.external.find((service) => !external[service]);
  if (lost !== undefined)
    throw refused(
      `${lost}: this installation moved to an external service, which ${layout.settings} no longer names. ` +
        `The embedded data is out of date; to use it anyway, remove "${lost}" from ${layout.state}`,
    );
}
