/**
 * Downloads an npm package that contains a program (Node.js, PostgreSQL) when it is first needed, so that an install
 * does not carry it. npm does the transfer, with the user's registry, proxy and cache. No install script runs. No
 * dependencies; Node 20 runs it.
 */
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readdir, readFile, rename, rm } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { cacheFolder } from "./tool-folders.mjs";

const run = promisify(execFile);

/** On Windows, npm is a batch file, which only the command interpreter can start. `args` must not need quoting. */
export const npmCommand = (args) =>
  process.platform === "win32" ? ["cmd.exe", ["/d", "/c", "npm", ...args]] : ["npm", args];

/** The folder of the unpacked package. It appears complete or not at all, and only if the tarball has the pinned hash. */
export async function ensureNpmPackage({ name, version, integrity, only = [] }, log, env = process.env) {
  const folder = resolve(cacheFolder(env), "tools", `${name.replace("@", "").replace("/", "-")}-${version}`);
  if (existsSync(folder)) return folder;
  await mkdir(dirname(folder), { recursive: true, mode: 0o755 });
  const work = await mkdtemp(`${folder}.tmp-`);
  try {
    log(`downloading ${name} ${version} (npm package, pinned by hash) to ${folder} …`);
    await run(...npmCommand(["pack", `${name}@${version}`, "--ignore-scripts", "--loglevel=error"]), {
      cwd: work,
      env,
    });
    const [tarball] = await readdir(work);
    const hash = createHash("sha512").update(await readFile(join(work, tarball)));
    const found = `sha512-${hash.digest("base64")}`;
    if (found !== integrity) throw new Error(`${name} ${version} has the hash ${found}, not the pinned ${integrity}`);
    await run("tar", ["-xzf", tarball, "--no-same-owner", ...only.map((path) => `package/${path}`)], { cwd: work });
    await rename(join(work, "package"), folder).catch((error) => {
      if (!existsSync(folder)) throw error; // otherwise another process was faster
    });
    return folder;
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}
