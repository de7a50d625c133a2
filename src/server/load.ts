/** What both roles need before they start: settings, secrets, database, Temporal. */
import type { Client } from "@temporalio/client";
import type { Logger } from "pino";
import { CHANNELS } from "../domain/channels.ts";
import { depotsInUse } from "../domain/config/depots.ts";
import { depotProblem } from "../domain/config/plaintext.ts";
import type { Keys } from "../domain/config/rotation.ts";
import { parseServerConfig, type ServerSettings } from "../domain/config/server-config.ts";
import { formatIssue } from "../domain/config/strict-yaml.ts";
import { failure } from "../domain/errors.ts";
import { readText } from "../files/read.ts";
import { checkDatabase } from "../store/check-database.ts";
import { openPool, type Pool } from "../store/database.ts";
import { inspecting, readRegisteredDepots } from "../store/inspect-database.ts";
import { createListener, type Listener } from "../store/listen.ts";
import { migrate } from "../store/migrate.ts";
import { databaseUrlOf, followKeys } from "./secrets.ts";
import { readTemporalAccess } from "./tls-files.ts";
import { logOutput } from "../files/log-output.ts";
import { hasWorker } from "../store/workers.ts";

/** Reads and checks the configuration file. Fails with `config_invalid`, naming every issue. */
export async function loadSettings(file: string): Promise<ServerSettings> {
  const result = parseServerConfig(await readText(file), file, process.env);
  if (!result.ok) throw failure("config_invalid", { issues: result.issues.map(formatIssue).join("\n") });
  for (const warning of result.warnings) logOutput("stderr").write(`${formatIssue(warning)}\n`);
  return result.settings;
}

export type Shared = {
  pool: Pool;
  listener: Listener;
  client: Client;
  /** From `secrets.keyFile`. The first key signs and encrypts; all keys can verify and decrypt. */
  keys: Keys;
  /** Whether the Temporal server answers in time, by default within a second. */
  temporalReachable: (withinMs?: number) => Promise<boolean>;
  hasWorker: () => Promise<boolean>;
  close(): Promise<void>;
};

const REACHABLE_MS = 1_000;

/** The file does not show depots that were added through the API. Refuse before the migration changes anything. */
async function checkDepots(url: string, { depots, plaintextHosts }: ServerSettings): Promise<void> {
  const registered = await inspecting(url, readRegisteredDepots);
  const problems = depotsInUse(registered.depots, depots.nodes).flatMap((it) => depotProblem(it, plaintextHosts) ?? []);
  if (problems.length > 0)
    throw failure("config_invalid", {
      issues: [...problems, "To change an address, list the depot in depots.nodes."].join("\n"),
    });
}

/** Opens the connections and keys that both roles need, and migrates the database schema. */
export async function openShared(settings: ServerSettings, log: Logger, poolSize: number): Promise<Shared> {
  const url = await databaseUrlOf(settings);
  const onError = (error: Error): void => log.warn({ err: error }, "database connection lost");
  await checkDatabase(url);
  await checkDepots(url, settings);
  const pool = openPool(url, onError, poolSize);
  await migrate(pool);
  const listener = await createListener({ url, channels: Object.values(CHANNELS), onError });
  const temporal = await import("@temporalio/client"); // lazy, because the parent process needs only the settings
  // Connect lazily, so that the server starts in a degraded state if Temporal is down.
  const connection = temporal.Connection.lazy(await readTemporalAccess(settings.temporal));
  return {
    pool,
    listener,
    client: new temporal.Client({ connection, namespace: settings.temporal.namespace }),
    keys: await followKeys(settings.secrets, log),
    hasWorker: () => hasWorker(pool),
    temporalReachable: (withinMs = REACHABLE_MS) =>
      connection
        .withDeadline(Date.now() + withinMs, () => connection.workflowService.getSystemInfo({}))
        .then(
          () => true,
          () => false,
        ),
    close: async () => {
      await listener.close();
      await connection.close();
      await pool.end();
    },
  };
}
