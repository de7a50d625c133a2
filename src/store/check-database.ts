/** Checks that a database URL leads to a PostgreSQL that Myriarch can use. It writes nothing. */
import { randomUUID } from "node:crypto";
import type pg from "pg";
import { failure } from "../domain/errors.ts";
import { withConnection } from "./connections.ts";

const OLDEST_MAJOR = 14;
/** How often to probe for shared sessions. On a busy pooler, a single probe can miss them. */
const ROUNDS = 5;

/** Returns the server's version. Fails with `database_unsupported`, or with the driver's error if it cannot connect. */
export function checkDatabase(url: string): Promise<{ version: string }> {
  const name = `myriarch-check ${randomUUID()}`;
  return withConnection(url, name, async (first) => {
    const { rows } = await first.query<{ version: string; number: number; name: string }>(
      `select current_setting('server_version') as version, current_setting('server_version_num')::int as number,
         current_setting('application_name') as name`,
    );
    const { version = "", number = 0, name: seen = "" } = rows[0] ?? {};
    if (number < OLDEST_MAJOR * 10_000) refuse(`it is PostgreSQL ${version}; upgrade to ${OLDEST_MAJOR} or newer`);
    if (await withConnection(url, name, (second) => sharesSessions(first, second)))
      refuse(
        "a pooler in transaction or statement mode shares its sessions between clients, which breaks LISTEN and session locks; " +
          "connect to PostgreSQL directly, or use session mode (PgBouncer: pool_mode = session)",
      );
    if (seen !== name)
      refuse(
        "a pooler changes application_name, by which Myriarch recognizes its own sessions; " +
          "connect to PostgreSQL directly, or keep the name (PgBouncer: application_name_add_host = 0)",
      );
    return { version };
  }).catch(explainMissingTls);
}

/** The driver's error has no code. */
function explainMissingTls(error: unknown): never {
  if (error instanceof Error && error.message === "The server does not support SSL connections")
    refuse("it does not offer TLS; turn TLS on there, or add its host to plaintextHosts or sslmode=disable to its URL");
  throw error;
}

function refuse(because: string): never {
  throw failure("database_unsupported", { because });
}

/**
 * Detects both kinds of pooler: one that gives two clients the same session, and one that moves a client between
 * sessions.
 */
async function sharesSessions(first: pg.Client, second: pg.Client): Promise<boolean> {
  const pidOf = async (client: pg.Client): Promise<number | undefined> =>
    (await client.query<{ pid: number }>("select pg_backend_pid() as pid")).rows[0]?.pid;
  const own = new Map([
    [first, await pidOf(first)],
    [second, await pidOf(second)],
  ]);
  if (own.get(first) === own.get(second)) return true;
  for (let round = 0; round < ROUNDS; round += 1)
    for (const client of [first, first, second]) if ((await pidOf(client)) !== own.get(client)) return true;
  return false;
}
