/** Writes the quickstart's small files. Only the owner can read secrets. */
import { randomBytes } from "node:crypto";
import { chmod, mkdir, readFile, rename, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { stringify } from "yaml";

/** Writes a file atomically. */
export async function writeFileWhole(path: string, text: string, mode = 0o644): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o755 });
  await writeFile(`${path}.tmp`, text, { mode });
  await chmod(`${path}.tmp`, mode);
  await rename(`${path}.tmp`, path);
}

export const writeYaml = (path: string, value: unknown, mode = 0o600): Promise<void> =>
  writeFileWhole(path, stringify(value, { lineWidth: 0 }), mode);

/** Reads the secret in `path`, or creates it with `make` (default: 256 random bits). */
export async function keptSecret(
  path: string,
  make: () => Promise<string> | string = () => randomBytes(32).toString("base64url"),
): Promise<string> {
  try {
    return (await readFile(path, "utf8")).trim();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
  }
  const secret = await make();
  await writeFileWhole(path, `${secret}\n`, 0o600);
  return secret;
}
