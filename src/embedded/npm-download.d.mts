/** `integrity` is as in a lock file. `only` names the files to unpack; the default is all. */
export type PinnedPackage = { name: string; version: string; integrity: string; only?: readonly string[] };

export function ensureNpmPackage(
  pin: PinnedPackage,
  log: (line: string) => void,
  env?: NodeJS.ProcessEnv,
): Promise<string>;
