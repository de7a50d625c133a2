/** Finds programs on PATH, and the folders of downloaded programs. No dependencies; Node 20 runs it. */
import { accessSync, constants } from "node:fs";
import { homedir } from "node:os";
import { delimiter, isAbsolute, join, resolve } from "node:path";

const ROOT_CACHE = "/var/cache/myriarch";

/** Downloaded programs, shared by all clones and installs of one user. The folder contains no data or secrets. */
export function cacheFolder(env = process.env) {
  if (env["MYRIARCH_CACHE"]) return resolve(env["MYRIARCH_CACHE"]);
  return join(env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "myriarch");
}

/** The link to an installed conda package. Root runs PostgreSQL under another account, which cannot enter root's home. */
export function condaLink(name, version, env) {
  const cache = process.getuid?.() === 0 && !env["MYRIARCH_CACHE"] ? ROOT_CACHE : cacheFolder(env);
  return join(cache, "tools", `conda-${name}-${version}`);
}

/** Every executable of this name on PATH, in order. Relative entries are ignored. */
export const findOnPath = (program, env) =>
  (env["PATH"] ?? "")
    .split(delimiter)
    .filter((folder) => isAbsolute(folder))
    .map((folder) => join(folder, program))
    .filter((path) => isExecutable(path));

function isExecutable(path) {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
