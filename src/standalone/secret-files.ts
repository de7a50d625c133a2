/**
 * Creates the generated secrets, and replaces damaged ones. A new key or CA would lose data or hosts, so the operator
 * decides on those.
 */
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import type { Layout } from "../domain/config/standalone.ts";
import { keptSecret, readKept } from "../embedded/files.ts";
import { isKeyPair } from "../files/pem.ts";
import { damaged } from "./state.ts";

/** A depot refuses a shorter token. */
const MIN_TOKEN = 16;
/** A generated secret has 43 characters and a line break. An operator's own secret can look like its beginning. */
const TRUNCATED = /^[\w-]{1,42}$/;

/** Returns warnings. */
export async function prepareSecrets(layout: Layout, isNew: boolean): Promise<string[]> {
  const authority = await readKept(layout.authority);
  if (authority === undefined ? !isNew && existsSync(layout.ca) : !isKeyPair(authority))
    throw damaged(layout, layout.authority, `delete it and ${layout.ca}, and enroll every host again with the new CA`);
  const warnings: string[] = [];
  const secrets = [
    [layout.key, "stored effective configurations are unreadable until hosts report them again"],
    [layout.webhookSecret, "the Git host's webhook needs the new value"],
    [layout.depotControlToken, "any further depots need the new value"],
    [layout.depotReadToken, "any further depots need the new value"],
  ] as const;
  for (const [file, consequence] of secrets) {
    const text = await readKept(file);
    const { length } = text?.trim() ?? "";
    if (file === layout.key && !isNew && text !== undefined && length === 0)
      throw damaged(layout, file, `delete it to get a new key; ${consequence}`);
    if (length < (file === layout.key || file === layout.webhookSecret ? 1 : MIN_TOKEN)) {
      await rm(file, { force: true });
      await keptSecret(file);
      if (!isNew) warnings.push(`Warning: ${file} was lost or damaged, and has been replaced: ${consequence}.`);
    } else if (TRUNCATED.test(text ?? ""))
      warnings.push(`Warning: ${file} looks truncated. Take it from a backup, or add a line break if it is complete.`);
  }
  return warnings;
}
