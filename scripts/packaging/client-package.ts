/** The public client: its type declarations for the full package, and a package of the client alone. */
import { execFile } from "node:child_process";
import { copyFile, mkdtemp, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { ROOT } from "./bundle.ts";
import { normalizeModes } from "./modes.ts";

const run = promisify(execFile);

async function compile(lib: string, ...flags: string[]): Promise<void> {
  const args = [
    join(ROOT, "node_modules/typescript/bin/tsc"),
    "-p",
    join(import.meta.dirname, "tsconfig.client.json"),
    "--outDir",
    lib,
    ...flags,
  ];
  await run(process.execPath, args).catch((cause: Error & { stdout: string }) => {
    throw new Error(`the client does not compile:\n${cause.stdout}`, { cause });
  });
}

export const addClientTypes = (lib: string): Promise<void> => compile(lib, "--emitDeclarationOnly");

/** Returns the tarball's path. The package has the name of the full one, so a program imports either in the same way. */
export async function buildClientPackage(folder: string): Promise<string> {
  type Manifest = {
    name: string;
    version: string;
    license: string;
    exports: object;
    dependencies: Record<string, string>;
  };
  const { name, version, license, exports, dependencies } = JSON.parse(
    await readFile(join(ROOT, "package.json"), "utf8"),
  ) as Manifest;
  const manifest = {
    name,
    version,
    private: true,
    description: "The typed client of Myriarch.",
    license,
    type: "module",
    engines: { node: ">=20.3" },
    exports: { ...exports, "./*": undefined, "./package.json": "./package.json" },
    dependencies: { "openapi-fetch": dependencies["openapi-fetch"] },
    peerDependencies: { "@temporalio/common": "^1.9.0" },
    peerDependenciesMeta: { "@temporalio/common": { optional: true } },
  };
  const work = await mkdtemp(join(resolve(folder), ".client-"));
  try {
    await writeFile(join(work, "package.json"), JSON.stringify(manifest, undefined, 2));
    await copyFile(join(ROOT, "LICENSE"), join(work, "LICENSE"));
    await compile(join(work, "lib"));
    normalizeModes(work);
    await run("npm", ["pack", "--pack-destination", work], { cwd: work });
    const tarball = join(folder, `${name}-client-${version}.tgz`);
    await rename(join(work, `${name}-${version}.tgz`), tarball);
    return tarball;
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}
