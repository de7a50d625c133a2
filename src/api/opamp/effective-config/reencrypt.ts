/** Re-encrypts stored effective configurations with the current key, because agents resend them only on change. */
import type { Logger } from "pino";
import { currentOf, REREAD_MS, type Keys } from "../../../domain/config/rotation.ts";
import { readSealedConfigs, replaceSealedConfig } from "../../../store/agent/agent-config.ts";
import type { Pool } from "../../../store/database.ts";
import { createConfigCipher } from "./encryption.ts";

const BATCH = 100;

/**
 * Runs one pass whenever the key set changes and has more than one key. A failed pass is retried. Returns a function
 * that stops the job.
 */
export function keepReencrypting(pool: Pool, keys: Keys, log: Pick<Logger, "info" | "warn">): () => Promise<void> {
  let done: readonly Uint8Array[] | undefined;
  let running: Promise<void> | undefined;
  let isStopped = false;
  const pass = async (present: readonly Uint8Array[]): Promise<void> => {
    const resealed = await reseal(pool, present, () => !isStopped && currentOf(keys) === present);
    if (resealed === undefined) return;
    done = present;
    log.info({ resealed }, "stored configurations are encrypted with the current key");
  };
  const timer = setInterval(() => {
    const present = currentOf(keys);
    if (present.length < 2 || present === done) return;
    running ??= pass(present)
      .catch((err: unknown) => log.warn({ err }, "failed to re-encrypt stored configurations"))
      .finally(() => void (running = undefined));
  }, REREAD_MS);
  return async () => {
    isStopped = true;
    clearInterval(timer);
    await running;
  };
}

/** Returns the number of re-encrypted rows, or undefined if cancelled. Skips rows that no key can decrypt. */
async function reseal(pool: Pool, keys: readonly Uint8Array[], isWanted: () => boolean): Promise<number | undefined> {
  const [inUse, others] = [createConfigCipher(keys.slice(0, 1)), createConfigCipher(keys.slice(1))];
  let resealed = 0;
  for (let after: string | undefined; isWanted();) {
    const rows = await readSealedConfigs(pool, after, BATCH);
    for (const row of rows) {
      const plain = others.open(row.sealed);
      if (plain !== undefined && (await replaceSealedConfig(pool, row, inUse.seal(plain)))) resealed += 1;
    }
    if (rows.length < BATCH) return resealed;
    after = rows.at(-1)?.uid;
  }
  return undefined;
}
