/** Encrypts effective configurations at rest, because they can contain secrets that were written into a file. */
import { createCipheriv, createDecipheriv, createSecretKey, hkdfSync, randomBytes, type KeyObject } from "node:crypto";
import { currentOf, keyInUse, type Keys } from "../../../domain/config/rotation.ts";

const VERSION = 1;
const IV_BYTES = 12;
const TAG_BYTES = 16;
const CONFIGURATIONS = "myriarch effective configuration v1";

export type ConfigCipher = { seal(plain: Uint8Array): Buffer; open(sealed: Uint8Array): Buffer | undefined };

/**
 * The first key encrypts; all keys can decrypt (two during a rotation). `open` returns undefined if the key, purpose or
 * salt does not match.
 */
export function createConfigCipher(keys: Keys, purpose: string = CONFIGURATIONS, salt = ""): ConfigCipher {
  const known = new WeakMap<Uint8Array, KeyObject>();
  const derive = (key: Uint8Array): KeyObject => {
    const derived = known.get(key) ?? createSecretKey(Buffer.from(hkdfSync("sha256", key, salt, purpose, 32)));
    known.set(key, derived);
    return derived;
  };
  return {
    seal(plain) {
      const iv = randomBytes(IV_BYTES);
      const cipher = createCipheriv("aes-256-gcm", derive(keyInUse(keys)), iv);
      const body = Buffer.concat([cipher.update(plain), cipher.final()]);
      return Buffer.concat([Buffer.of(VERSION), iv, cipher.getAuthTag(), body]);
    },
    open(sealed) {
      if (sealed[0] !== VERSION || sealed.length < 1 + IV_BYTES + TAG_BYTES) return undefined;
      return currentOf(keys)
        .map((key) => openWith(derive(key), sealed))
        .find((plain) => plain !== undefined);
    },
  };
}

function openWith(key: KeyObject, sealed: Uint8Array): Buffer | undefined {
  const decipher = createDecipheriv("aes-256-gcm", key, sealed.subarray(1, 1 + IV_BYTES));
  decipher.setAuthTag(sealed.subarray(1 + IV_BYTES, 1 + IV_BYTES + TAG_BYTES));
  try {
    return Buffer.concat([decipher.update(sealed.subarray(1 + IV_BYTES + TAG_BYTES)), decipher.final()]);
  } catch {
    // Authentication failed: the key is wrong or the data was modified.
    return undefined;
  }
}
