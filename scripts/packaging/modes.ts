import { chmodSync, lstatSync, readdirSync } from "node:fs";
import { join } from "node:path";

/** Gives a file, or a folder and its contents, the mode 0644 or 0755. Otherwise a package would carry its builder's umask. */
export function normalizeModes(path: string): void {
  const found = lstatSync(path);
  if (found.isSymbolicLink()) return;
  const mode = (found.mode & 0o100) === 0 ? 0o644 : 0o755;
  if ((found.mode & 0o7777) !== mode) chmodSync(path, mode);
  if (found.isDirectory()) for (const name of readdirSync(path)) normalizeModes(join(path, name));
}
