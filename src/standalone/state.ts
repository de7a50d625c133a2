/** What a standalone installation remembers between starts, in `standalone.json`. */
import { existsSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import { hostname } from "node:os";
import { resolve } from "node:path";
import { z } from "zod";
import type { External, Layout } from "../domain/config/standalone.ts";
import { failure } from "../domain/errors.ts";
import { writeFileWhole } from "../embedded/files.ts";

const schema = z.object({
  git: z.string().optional(),
  gitTokenFile: z.string().optional(),
  url: z.string(),
  /** The database's identity. Absent until the first tokens exist. */
  installation: z.string().optional(),
  /** The services that were external at the last start. */
  external: z.array(z.enum(["database", "temporal"])).default([]),
});
export type State = z.output<typeof schema>;
export type Flags = { git?: string; gitTokenFile?: string; url?: string };

/** Above 1023, so that no privilege is needed. */
const DEFAULT_PORT = 8443;

/** The error for a configuration mistake that a restart cannot fix. */
export const refused = (issues: string): Error => failure("config_invalid", { issues });

/**
 * Refuses a folder with unrelated content, such as a home folder or the quickstart's, because opening a data folder
 * changes its mode.
 */
export async function checkFolder({ folder, state }: Layout): Promise<void> {
  if (!existsSync(folder) || existsSync(state)) return;
  const entries = await readdir(folder, { withFileTypes: true });
  const other = entries.find((entry) => entry.isDirectory() && !["logs", "lost+found"].includes(entry.name));
  if (other !== undefined)
    throw refused(`--data: ${folder} is no standalone installation, and contains ${other.name}/; use a new folder`);
}

/** The saved state, with the options of this start in place of the earlier ones. */
export async function readState(file: string, flags: Flags): Promise<State> {
  const saved = existsSync(file) ? parseState(await readFile(file, "utf8"), file) : undefined;
  const git = flags.git?.startsWith(".") === true ? resolve(flags.git) : (flags.git ?? saved?.git);
  return {
    external: [],
    ...saved,
    ...(git !== undefined && { git }),
    url: flags.url ?? saved?.url ?? `https://${hostname()}:${DEFAULT_PORT}`,
    ...(flags.gitTokenFile !== undefined && { gitTokenFile: resolve(flags.gitTokenFile) }),
  };
}

function parseState(text: string, file: string): State {
  try {
    return schema.parse(JSON.parse(text));
  } catch {
    throw refused(`${file} is damaged; restore it from a backup`);
  }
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
