/**
 * `npm run build:myrctl [-- FOLDER]`: myrctl as one file that needs only Node.js 20 or later, `dist/myrctl.mjs`, and as
 * an npm package of that file, `dist/myrctl-<version>.tgz`.
 */
import { execFile } from "node:child_process";
import { appendFile, chmod, copyFile, mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { Plugin } from "esbuild";
import { ownVersion, starterFiles } from "../src/cli/own-files.ts";
import { bundle, ROOT } from "./packaging/bundle.ts";
import { packageLicenses } from "./packaging/licenses.ts";
import { normalizeModes } from "./packaging/modes.ts";

const PARTS = join(ROOT, "scripts/packaging/myrctl");
/** Bundled CommonJS packages load Node's modules with `require`. */
const HEAD = `#!/usr/bin/env node
import { createRequire as createOwnRequire } from "node:module";
const require = createOwnRequire(import.meta.url);`;

/** Replaces the modules that read files beside the program. */
const selfContained: Plugin = {
  name: "self-contained",
  setup(building) {
    building.onResolve({ filter: /\/(own-files|start-thread)\.ts$/ }, ({ path }) => ({
      path: join(PARTS, basename(path)),
    }));
  },
};

/** Writes the program, with the license texts as its last comment. */
export async function bundleMyrctl(file: string): Promise<void> {
  const packages = await bundle(join(PARTS, "entry.ts"), file, {
    target: "node20",
    format: "esm",
    lineLimit: 160, // short lines, since Node prints the source line of an uncaught error
    banner: { js: HEAD },
    define: { EMBEDDED: JSON.stringify({ version: ownVersion(), starter: starterFiles() }) },
    plugins: [selfContained],
  });
  await appendFile(file, `/*\n${(await packageLicenses(ROOT, packages)).replaceAll("*/", "* /")}*/\n`);
  await chmod(file, 0o644);
}

/** Writes the file and its package to `folder`, and returns their paths. */
export async function buildMyrctl(folder: string): Promise<{ file: string; tarball: string }> {
  await mkdir(folder, { recursive: true });
  const work = await mkdtemp(join(resolve(folder), ".myrctl-"));
  try {
    const manifest = {
      name: "myrctl",
      version: ownVersion(),
      private: true,
      description: "The command-line client of Myriarch.",
      license: "Apache-2.0",
      engines: { node: ">=20" },
      bin: { myrctl: "myrctl.mjs" },
    };
    await writeFile(join(work, "package.json"), JSON.stringify(manifest, undefined, 2));
    await bundleMyrctl(join(work, "myrctl.mjs"));
    normalizeModes(work);
    await promisify(execFile)("npm", ["pack", "--pack-destination", resolve(folder)], { cwd: work });
    const file = join(folder, "myrctl.mjs");
    await copyFile(join(work, "myrctl.mjs"), file);
    await chmod(file, 0o755);
    return { file, tarball: join(folder, `myrctl-${manifest.version}.tgz`) };
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const { file, tarball } = await buildMyrctl(process.argv[2] ?? join(ROOT, "dist"));
  console.log(`${file}\n${tarball}`);
}
