/** Finds programs on PATH, and the folder of downloaded programs. */
import { accessSync, constants } from "node:fs";
import { delimiter, isAbsolute, join } from "node:path";

export { cacheFolder } from "./npm-download.mjs";

/** Every executable of this name on PATH, in order. Relative entries are ignored. */
export const findOnPath = (program: string, env: NodeJS.ProcessEnv): string[] =>
  (env["PATH"] ?? "")
    .split(delimiter)
    .filter((folder) => isAbsolute(folder))
    .map((folder) => join(folder, program))
    .filter((path) => isExecutable(path));

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
