/** Reads the server's secrets, and follows those that can be rotated without a restart. */
import { readFile } from "node:fs/promises";
import type { Logger } from "pino";
import type { DepotTokens } from "../depot/client.ts";
import {
  openRotatingSecret,
  REREAD_MS,
  secretValues,
  type Keys,
  type SecretValues,
} from "../domain/config/rotation.ts";
import { describeSecret, readSecret, type Secret } from "../domain/config/secret.ts";
import type { ServerSettings } from "../domain/config/server-config.ts";

/** The secret's present text. Fails with `config_invalid`. */
export const secretOf = (secret: Secret): Promise<string> =>
  readSecret(secret, { env: process.env, readFile: (path) => readFile(path, "utf8") });

/** The secret's values, kept up to date for as long as the process lives. */
async function follow(secret: Secret, log: Logger): Promise<() => SecretValues> {
  const source = describeSecret(secret);
  const { values, reread } = await openRotatingSecret(
    source,
    async () => secretValues(await secretOf(secret), source),
    (level, fields, message) => log[level](fields, message),
  );
  if (secret.kind === "file") setInterval(() => void reread(), REREAD_MS).unref();
  return values;
}

/** `secrets.keyFile`, then `secrets.previousKeyFile`. Returns the same array until the keys change. */
export async function followKeys({ key, previousKey }: ServerSettings["secrets"], log: Logger): Promise<Keys> {
  const values = await follow(key, log);
  const previous = previousKey === undefined ? [] : [await secretOf(previousKey)];
  const encode = (of: SecretValues) => ({ of, keys: [...of, ...previous].map((text) => Buffer.from(text)) });
  let encoded = encode(values());
  return () => {
    if (encoded.of !== values()) encoded = encode(values());
    return encoded.keys;
  };
}

/** The tokens that this process sends to depots. */
export async function followDepotTokens(depots: ServerSettings["depots"], log: Logger): Promise<DepotTokens> {
  const [control, read] = [await follow(depots.controlToken, log), await follow(depots.readToken, log)];
  return { control: () => control()[0], read: () => read()[0] };
}
