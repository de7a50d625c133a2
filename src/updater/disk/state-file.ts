/** One JSON file in the state folder: written durably, validated when read. */
import { join } from "node:path";
import type { z } from "zod";
import { TEMPORARY, type Files } from "./files.ts";
import type { Log } from "../host/service.ts";

export type StateFolder = { folder: string; files: Files; log: Log };
export type StateRead<T> = { state: "ok"; value: T } | { state: "absent" } | { state: "broken" };

const BROKEN = ".broken";

/**
 * A file that is empty, truncated, zeroed or of the wrong shape is quarantined (the newest one is kept) and logged. If
 * quarantining fails, the next start tries again.
 */
export async function readState<S extends z.ZodType>(
  { folder, files, log }: StateFolder,
  name: string,
  schema: S,
): Promise<StateRead<z.output<S>>> {
  const path = join(folder, name);
  const text = await files.read(path);
  if (text === undefined) return { state: "absent" };
  const value = parse(text, schema);
  if (value !== undefined) return { state: "ok", value };
  log.warn({ file: path, movedTo: `${path}${BROKEN}` }, "quarantining an unreadable state file");
  try {
    await files.rename(path, `${path}${BROKEN}`);
  } catch (error) {
    log.error({ file: path, error: String(error) }, "cannot quarantine the state file");
  }
  return { state: "broken" };
}

function parse<S extends z.ZodType>(text: string, schema: S): z.output<S> | undefined {
  try {
    return schema.safeParse(JSON.parse(text)).data;
  } catch {
    return undefined; // not JSON; the caller quarantines the file
  }
}

export async function writeState({ folder, files }: StateFolder, name: string, value: unknown): Promise<void> {
  await files.writeDurably(join(folder, name), `${JSON.stringify(value)}\n`);
}

/** Removes the temporary files of killed writers. A failure is harmless and only logged. */
export async function sweepState({ folder, files, log }: StateFolder): Promise<void> {
  for (const name of (await files.list(folder)).filter((it) => it.includes(TEMPORARY))) {
    try {
      await files.remove(join(folder, name));
    } catch (error) {
      log.warn({ file: join(folder, name), error: String(error) }, "cannot remove a leftover temporary file");
    }
  }
}
