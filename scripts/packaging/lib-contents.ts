/**
 * `lib/`, the built programs. It mirrors `src/` file by file and line by line, so relative paths and stack traces are
 * those of the sources. Code names another script by a relative path in one string, `new URL("./a.ts", import.meta.url)`,
 * and the build changes the extension.
 */
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { stripTypeScriptTypes } from "node:module";
import { dirname, join, relative } from "node:path";
import { BUILT_BUNDLE, workflowBundle } from "../../src/server/workflow-bundle.ts";
import { bundleMyrctl } from "../build-myrctl.ts";
import { ROOT } from "./bundle.ts";

const SOURCES = join(ROOT, "src");
const NOT_SHIPPED = /\.test\.ts$|\.d\.m?ts$|(^|\/)(__snapshots__|golden)\//;
const RELATIVE_SCRIPT = /(["`])(\.\.?\/[^"`\n]*)\.ts\1/g;
/** The one file that may keep `.ts` paths: it refers to the workflow sources, but reads them only in a clone. */
const NAMES_SOURCES = "server/workflow-bundle.ts";

/** Replaces the folder `lib`. */
export async function buildLib(lib: string): Promise<void> {
  rmSync(lib, { recursive: true, force: true });
  for (const entry of readdirSync(SOURCES, { recursive: true, withFileTypes: true })) {
    const from = join(entry.parentPath, entry.name);
    const path = relative(SOURCES, from);
    if (!entry.isFile() || NOT_SHIPPED.test(path)) continue;
    mkdirSync(dirname(join(lib, path)), { recursive: true });
    if (path.endsWith(".ts"))
      writeFileSync(join(lib, path.replace(/ts$/, "js")), toJavaScript(path, readFileSync(from, "utf8")));
    else cpSync(from, join(lib, path));
  }
  await bundleMyrctl(join(lib, "bin/myrctl.js"));
  const workflows = await workflowBundle({ info: () => undefined, warn: console.error });
  writeFileSync(join(lib, BUILT_BUNDLE), "code" in workflows ? workflows.code : readFileSync(workflows.codePath));
}

/** Throws if the file names a script in a way that would not work in the package. */
export function toJavaScript(path: string, source: string): string {
  const code = stripTypeScriptTypes(source).replaceAll(RELATIVE_SCRIPT, "$1$2.js$1");
  const left = /"[\w./-]+\.ts"/.exec(code)?.[0];
  if (left !== undefined && path !== NAMES_SOURCES)
    throw new Error(
      `src/${path} names ${left}, which the package does not have: use a path that starts with ./ or ../`,
    );
  return code;
}
