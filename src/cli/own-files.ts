/**
 * The files that myrctl reads from its source checkout. The single-file build replaces this module
 * (scripts/packaging/myrctl).
 */
import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("../../", import.meta.url));

export const ownVersion = (): string =>
  (JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")) as { version: string }).version;

/** Folders to search for a quickstart's data, in addition to the working directory. */
export const QUICKSTART_FOLDERS: readonly string[] = [join(ROOT, ".myriarch")];

/** The text of each file of examples/starter, by its relative path. */
export function starterFiles(): [path: string, text: string][] {
  const folder = join(ROOT, "examples/starter");
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .map((path) => [relative(folder, path), readFileSync(path, "utf8")]);
}
