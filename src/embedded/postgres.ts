/**
 * Runs PostgreSQL on loopback, with its cluster in the data folder. The data survives however the parent process ends.
 */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import pg from "pg";
import { withConnection } from "../store/connections.ts";
import { logTail, startChild, within, type Child } from "./child.ts";
import { keptSecret } from "./files.ts";
import type { PortBook } from "./ports.ts";
import { createCluster, endOrphan, setPassword, STOP, USER } from "./postgres-cluster.ts";
import { preparePostgresHome, type PostgresHome } from "./postgres-files.ts";
import { DEFAULT_MAJOR, ensurePostgres, type PostgresProgram, type WantedMajor } from "./postgres-program.ts";

export type PostgresOptions = {
  dataDir: string;
  ports: PortBook;
  log: (line: string) => void;
  /** Additional server settings, for example `fsync=off` in tests. */
  settings?: Readonly<Record<string, string>>;
  /** The version of a new cluster; by default 18. An existing cluster keeps its version. */
  major?: WantedMajor | undefined;
  /** Aborts the start. */
  signal?: AbortSignal | undefined;
};
export type Postgres = { url: string; port: number; program: PostgresProgram; child: Child; stop(): Promise<void> };

const READY_MS = 60_000;
const DATABASE = "myriarch";
const CLIENT_VARIABLE = /^PG(SSL\w*|OPTIONS|CLIENT_?ENCODING|REPLICATION|BINARY)$/;
const [WRONG_PASSWORD, STARTING_UP] = ["28P01", "57P03"];
const PORT_TAKEN = "could not create any TCP/IP sockets";
/** Failures worth a retry: another program took the port, or sessions of a killed server are still running. */
const PASSING = new RegExp(`${PORT_TAKEN}|pre-existing shared memory block`);

/**
 * Stops any orphan of an earlier run, and starts the server. Resolves when the database at `url` exists and accepts
 * queries.
 */
export async function startPostgres(options: PostgresOptions): Promise<Postgres> {
  const { log, signal, major = DEFAULT_MAJOR } = options;
  ignoreClientVariables();
  const home = await preparePostgresHome(options.dataDir, log);
  const program = await ensurePostgres(home, major, { log, signal, env: process.env });
  const passwordFile = join(options.dataDir, "postgres-password");
  let password = await keptSecret(passwordFile);
  await createCluster(home, program, password);
  await endOrphan(home.cluster, log);
  for (let attempt = 1; ; attempt += 1) {
    signal?.throwIfAborted();
    const port = await options.ports.take("postgres");
    const child = await startServer(home, program.bin, port, options);
    try {
      const url = (database: string): string => `postgres://${USER}:${password}@127.0.0.1:${port}/${database}`;
      await untilAnswers(url("postgres"), home.cluster, child, signal);
      await createDatabase(url("postgres"));
      return { url: url(DATABASE), port, program, child, stop: async () => void (await child.stop()) };
    } catch (error) {
      const said = logTail(child, 40);
      await child.stop();
      if (attempt >= 5) throw error;
      if (codeOf(error) === WRONG_PASSWORD) {
        log(`${passwordFile} was lost or damaged; PostgreSQL gets a new password`);
        await rm(passwordFile);
        password = await keptSecret(passwordFile);
        await setPassword(home, program, password);
      } else if (!PASSING.test(said)) throw error;
      if (said.includes(PORT_TAKEN)) await options.ports.forget("postgres");
    }
  }
}

/** The driver would apply these to our connections and those of our children, but they are meant for another server. */
export function ignoreClientVariables(): void {
  for (const name of Object.keys(process.env))
    if (CLIENT_VARIABLE.test(name)) Reflect.deleteProperty(process.env, name);
}

async function startServer(home: PostgresHome, bin: string, port: number, options: PostgresOptions): Promise<Child> {
  const settings = {
    listen_addresses: "127.0.0.1",
    unix_socket_directories: "",
    max_connections: "200",
    timezone: "UTC",
    log_timezone: "UTC",
    // Only some builds have JIT compilation, and it slows down short queries.
    jit: "off",
    max_wal_size: "256MB",
    ...options.settings,
  };
  return startChild({
    name: "postgres",
    command: join(bin, "postgres"),
    args: [
      "-D",
      home.cluster,
      "-p",
      String(port),
      ...Object.entries(settings).flatMap(([key, value]) => ["-c", `${key}=${value}`]),
    ],
    env: { LC_ALL: "C", TZ: "UTC" },
    cwd: home.home,
    logFile: join(options.dataDir, "logs", "postgres.log"),
    user: home.account,
    stopSteps: STOP,
  });
}

/** Waits until a query succeeds. During recovery, the port already accepts connections but queries fail. */
async function untilAnswers(url: string, cluster: string, child: Child, signal?: AbortSignal): Promise<void> {
  for (let deadline = performance.now() + READY_MS; ; await within(child.exited, 50)) {
    signal?.throwIfAborted();
    const failure = await answerOnce(url);
    if (failure === undefined) return;
    if (codeOf(failure) === WRONG_PASSWORD) throw failure;
    // Recovery takes as long as it takes. A stop would only make it begin again.
    if (codeOf(failure) === STARTING_UP) deadline = performance.now() + READY_MS;
    if (child.exit() !== undefined || performance.now() > deadline)
      throw new Error(
        `PostgreSQL is not responding (${failure.message}). If files in ${cluster} are damaged, restore a backup. ` +
          `Last log lines:\n${logTail(child)}`,
      );
  }
}

const codeOf = (error: unknown): string | undefined => (error instanceof pg.DatabaseError ? error.code : undefined);

const answerOnce = (url: string): Promise<Error | undefined> =>
  withConnection(url, "myriarch-probe", (client) => client.query("select 1")).then(
    () => undefined,
    (error: Error) => error,
  );

/** An error such as "too many clients" is an answer too. */
export async function postgresAnswers({ url }: Pick<Postgres, "url">): Promise<boolean> {
  const failure = await answerOnce(url);
  return failure === undefined || codeOf(failure) !== undefined;
}

async function createDatabase(url: string): Promise<void> {
  const client = new pg.Client({ connectionString: url });
  await client.connect();
  try {
    const found = await client.query("select 1 from pg_database where datname = $1", [DATABASE]);
    if (found.rowCount === 0) await client.query(`create database ${DATABASE}`);
  } finally {
    await client.end();
  }
}
