/** Warns about an old trusted root file. It is a separate module so that warning does not load the verifier. */
import { stat } from "node:fs/promises";

const DAY_MS = 86_400_000;
const OLD_ROOT_DAYS = 90;

/**
 * A warning about an old or unreadable trusted root file, or undefined. Log keys rotate, and a stale file
 * otherwise goes unnoticed until a valid signature is rejected.
 */
export async function oldRootWarning(file: string, nowMs: number): Promise<string | undefined> {
  try {
    const days = Math.floor((nowMs - (await stat(file)).mtimeMs) / DAY_MS);
    if (days <= OLD_ROOT_DAYS) return undefined;
    return `${file} is ${days} days old; Sigstore rotates its logs and keys, so replace it with the current trusted root`;
  } catch (error) {
    return `${file} cannot be read (${(error as NodeJS.ErrnoException).code ?? "unknown"}); signed archives are rejected without it`;
  }
}
