/**
 * Runs PostgreSQL on loopback, with its cluster in the data folder. The data survives however the parent process ends.
 */
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { chmod, chown, mkdir, readFile, rename, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import pg from "pg";
import { logTail, startChild, within, type Child, type StopStep } from "./child.ts";
import type { PortBook } from "./ports.ts";
import { preparePostgresHome, type PostgresHome } from "./postgres-files.ts";
import { DEFAULT_MAJOR, ensurePostgres, type PostgresProgram, type WantedMajor } from "./postgres-program.ts";
import { endProcess, findProcesses } from "./processes.ts";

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

/**
 * SIGINT is a fast shutdown; SIGTERM would wait indefinitely for open sessions. After SIGQUIT, the next start runs
 * crash recovery.
 */
const STOP: readonly StopStep[] = [
  { signal: "SIGINT", waitMs: 10_000 },
  { signal: "SIGQUIT", waitMs: 5_000 },
  { signal: "SIGKILL", waitMs: 5_000 },
];
const READY_MS = 60_000;
const USER = "myriarch";
const DATABASE = "myriarch";
const CLIENT_VARIABLE = /^PG(SSL\w*|OPTIONS|CLIENT_?ENCODING|REPLICATION|BINARY)$/;
const run = promisify(execFile);
const PORT_TAKEN = "could not create any TCP/IP sockets";
/** Failures worth a retry: another program took the port, or sessions of a killed server are still running. */
const PASSING = new RegExp(`${PORT_TAKEN}|pre-existing shared memory block`);

/**
 * Stops any orphan of an earlier run, and starts the server. Resolves when the database at `url` exists and accepts
 * queries.
 */
export async function startPostgres(options: PostgresOptions): Promise<Postgres> {
  const { log, signal, major = DEFAULT_MAJOR } = options;
  // The driver would apply these to our connections and those of our children, but they are meant for another server.
  for (const name of Object.keys(process.env))
    if (CLIENT_VARIABLE.test(name)) Reflect.deleteProperty(process.env, name);
  const home = await preparePostgresHome(options.dataDir, log);
  const program = await ensurePostgres(home, major, { log, signal, env: process.env });
  const password = await keepPassword(join(options.dataDir, "postgres-password"));
  await createCluster(home, program, password);
  await endOrphan(home, log);
  for (let attempt = 1; ; attempt += 1) {
    signal?.throwIfAborted();
    const port = await options.ports.take("postgres");
    const child = await startServer(home, program.bin, port, options);
    try {
      const url = (database: string): string => `postgres://${USER}:${password}@127.0.0.1:${port}/${database}`;
      await untilAnswers(url("postgres"), child, signal);
      await createDatabase(url("postgres"));
      return { url: url(DATABASE), port, program, child, stop: async () => void (await child.stop()) };
    } catch (error) {
      const said = logTail(child, 40);
      await child.stop();
      if (attempt >= 5 || !PASSING.test(said)) throw error;
      if (said.includes(PORT_TAKEN)) await options.ports.forget("postgres");
    }
  }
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

/** This file (0600) has the only copy of the password. PostgreSQL stores just the SCRAM verifier. */
async function keepPassword(file: string): Promise<string> {
  const kept = await readFile(file, "utf8").catch(missing);
  if (kept !== undefined && kept.trim() !== "") return kept.trim();
  const password = randomBytes(24).toString("base64url");
  await writeFile(`${file}.tmp`, `${password}\n`, { mode: 0o600 });
  await rename(`${file}.tmp`, file);
  return password;
}

/** Creates the cluster under a temporary name, so that a killed `initdb` leaves no partial cluster. */
async function createCluster(
  { home, cluster, account }: PostgresHome,
  { bin, major }: PostgresProgram,
  password: string,
): Promise<void> {
  if ((await stat(cluster).catch(missing)) !== undefined) return;
  const tmp = `${cluster}.tmp`;
  const passwordFile = join(home, "initdb-password");
  await rm(tmp, { recursive: true, force: true });
  await rm(passwordFile, { force: true });
  try {
    await mkdir(tmp, { mode: 0o700 });
    await writeFile(passwordFile, password, { mode: 0o600, flag: "wx" });
    if (account !== undefined) {
      await chown(tmp, account.uid, account.gid);
      await chown(passwordFile, account.uid, account.gid);
    }
    // Use a fixed environment. Otherwise the LANG and TZ of the first start would be stored in the cluster.
    await run(
      join(bin, "initdb"),
      ["-D", tmp, "-U", USER, "-E", "UTF8", "--locale=C", ...unicodeRules(major)].concat([
        "--auth=scram-sha-256",
        `--pwfile=${passwordFile}`,
        "--no-instructions",
      ]),
      { cwd: home, env: { LC_ALL: "C", TZ: "UTC" }, ...account },
    );
    await chmod(tmp, 0o700);
    await rename(tmp, cluster);
  } finally {
    await rm(passwordFile, { force: true });
  }
}

/** Text sorts by code point in every version. These options add Unicode's case rules. */
function unicodeRules(major: number): string[] {
  if (major >= 17) return ["--locale-provider=builtin", "--builtin-locale=C.UTF-8"];
  return hasUtf8Locale() ? ["--lc-ctype=C.UTF-8"] : [];
}

const hasUtf8Locale = (): boolean =>
  ["C.utf8", "C.UTF-8"].some((folder) => existsSync(join("/usr/lib/locale", folder)));

/**
 * Stops an orphaned server on this cluster, or removes a stale PID file. PostgreSQL refuses to start if that file is
 * empty or names any live process of the same user, and PIDs are reused.
 */
async function endOrphan({ cluster }: PostgresHome, log: (line: string) => void): Promise<void> {
  const orphans = findProcesses(
    ([command, ...args]) => command?.endsWith("/postgres") === true && args.includes(cluster),
  );
  for (const orphan of orphans) {
    log(`stopping PostgreSQL (process ${orphan.pid}), left over from a run that was killed`);
    await endProcess(orphan, STOP);
  }
  await rm(join(cluster, "postmaster.pid"), { force: true });
}

/** Waits until a query succeeds. During recovery, the port already accepts connections but queries fail. */
async function untilAnswers(url: string, child: Child, signal: AbortSignal | undefined): Promise<void> {
  const deadline = performance.now() + READY_MS;
  for (;;) {
    signal?.throwIfAborted();
    const failure = await answerOnce(url);
    if (failure === undefined) return;
    if (child.exit() !== undefined || performance.now() > deadline)
      throw new Error(`PostgreSQL is not responding (${failure.message}). Last log lines:\n${logTail(child)}`);
    await within(child.exited, 50);
  }
}

async function answerOnce(url: string): Promise<Error | undefined> {
  const client = new pg.Client({ connectionString: url, connectionTimeoutMillis: 5_000 });
  client.on("error", () => undefined); // the failed call below returns the error
  try {
    await client.connect();
    await client.query("select 1");
    return undefined;
  } catch (error) {
    return error as Error;
  } finally {
    await client.end();
  }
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

function missing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT") throw error;
}
