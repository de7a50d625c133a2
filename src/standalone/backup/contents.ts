/** Which files of a data folder belong in a backup, and which other files its settings need. */
import { existsSync } from "node:fs";
import { isAbsolute } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { isScalar, parseDocument, visit } from "yaml";
import type { Layout } from "../../domain/config/standalone.ts";
import { writeFileWhole } from "../../embedded/files.ts";
import { readText } from "../../files/read.ts";

/** A start rebuilds these, or they belong to one cluster. Whatever the operator has added is kept. */
const LEFT_OUT = [
  /^(lock(\..*)?|logs|run|reserve|lost\+found|server\.yaml|depot\.yaml|secrets\/database-url)$/,
  /^postgres(-password|-moved-to)?$/,
  /^(work\/(?!staging$)[^/]+|work\/staging\/partial|depot\/(tmp|quarantine|lost\+found))$/,
];
export const isLeftOut = (name: string): boolean => LEFT_OUT.some((pattern) => pattern.test(name));

export const isInside = (path: string, folder: string): boolean => `${path}/`.startsWith(`${folder}/`);

const PATH_KEY = /(File|Dir|^git|^url|^sourceBaseUrl)$/;

/**
 * Calls `replace` with each absolute path in the options and settings. It returns the path to save instead, if any.
 */
export async function visitPaths(layout: Layout, replace: (path: string) => string | undefined): Promise<void> {
  for (const file of [layout.state, layout.settings]) {
    const document = parseDocument(existsSync(file) ? await readText(file) : "");
    // The start reports a mistake in the settings, which must not prevent a backup or a restore.
    if (document.errors.length > 0) continue;
    const before = String(document);
    visit(document, {
      Pair(_, { key, value }) {
        if (!PATH_KEY.test(String(key)) || !isScalar(value) || typeof value.value !== "string") return;
        const isUrl = value.value.startsWith("file:///");
        const path = isUrl ? fileURLToPath(value.value) : value.value;
        const replaced = isAbsolute(path) ? replace(path) : undefined;
        if (replaced !== undefined) value.value = isUrl ? pathToFileURL(replaced).href : replaced;
      },
    });
    if (String(document) !== before)
      await writeFileWhole(file, file === layout.state ? JSON.stringify(document) : String(document), 0o600);
  }
}
