/** Reads the server's secrets, and periodically rereads the ones that can be rotated without a restart. */
import { readFile } from "node:fs/promises";
import type { Logger } from "pino";
import type { DepotTokens } from "../depot/client.ts";
import { withDatabaseTls } from "../domain/config/plaintext.ts";
import {
  openRotatingSecret,
  REREAD_MS,
  secretValues,
  tokenValues,
  type Keys,
  type SecretValues,
} from "../domain/config/rotation.ts";
import { describeSecret, readSecret, type Secret } from "../domain/config/secret.ts";
import type { ServerSettings } from "../domain/config/server-config.ts";
import { decodeKey } from "../domain/text/secret-text.ts";
import { readSecretText } from "../files/read.ts";

/** Reads the secret's current value. Fails with `config_invalid`. */
export const secretOf = (secret: Secret): Promise<string> =>
  readSecret(secret, { env: process.env, readFile: readSecretText });

const keyOf = (secret: Secret): Promise<string> =>
  readSecret(secret, { env: process.env, readFile: async (path) => decodeKey(await readFile(path)) });

type ReadValues = (secret: Secret, source: string) => Promise<SecretValues>;
const readKeys: ReadValues = async (secret, source) => secretValues(await keyOf(secret), source);
const readTokens: ReadValues = async (secret, source) => tokenValues(await secretOf(secret), source);

/** The secret's values, kept up to date for as long as the process lives. */
async function follow(secret: Secret, read: ReadValues, log: Logger): Promise<() => SecretValues> {
  const source = describeSecret(secret);
  const { values, reread } = await openRotatingSecret(
    source,
    () => read(secret, source),
    (level, fields, message) => log[level](fields, message),
  );
  if (secret.kind === "file") setInterval(() => void reread(), REREAD_MS).unref();
  return values;
}

/**
 * The keys of `secrets.keyFile`, followed by that of `secrets.previousKeyFile`. The getter returns the same array until
 * the keys change.
 */
export async function followKeys({ key, previousKey }: ServerSettings["secrets"], log: Logger): Promise<Keys> {
  const values = await follow(key, readKeys, log);
  const previous = previousKey === undefined ? [] : [await keyOf(previousKey)];
  const encode = (of: SecretValues) => ({ of, keys: [...of, ...previous].map((text) => Buffer.from(text)) });
  let encoded = encode(values());
  return () => {
    if (encoded.of !== values()) encoded = encode(values());
    return encoded.keys;
  };
}

/** The tokens that this process sends to depots. */
export async function followDepotTokens(depots: ServerSettings["depots"], log: Logger): Promise<DepotTokens> {
  const [control, read] = [
    await follow(depots.controlToken, readTokens, log),
    await follow(depots.readToken, readTokens, log),
  ];
  return { control: () => control()[0], read: () => read()[0] };
}

/** The URL to connect to. Unlike the configured one, it always says so if the connection needs TLS. */
export const databaseUrlOf = async ({ database, plaintextHosts }: ServerSettings): Promise<string> =>
  withDatabaseTls(await secretOf(database.url), plaintextHosts, process.env);
