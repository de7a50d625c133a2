import { withDatabaseTls } from "../domain/config/plaintext.ts";
import type { ServerSettings } from "../domain/config/server-config.ts";
import { secretOf } from "./secrets.ts";

/** The URL to connect to. Unlike the configured one, it always says so if the connection needs TLS. */
export const databaseUrlOf = async ({ database, plaintextHosts }: ServerSettings): Promise<string> =>
  withDatabaseTls(await secretOf(database.url), plaintextHosts, process.env);
