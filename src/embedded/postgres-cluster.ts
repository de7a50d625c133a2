/** Creates, repairs and deletes a PostgreSQL cluster on which this process runs no server. */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { chmod, chown, mkdir, readlink, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import pg from "pg";
import type { StopStep } from "./child.ts";
import { ignoreMissing, renameDurably } from "./files.ts";
import { movedHome, originalOf, type PostgresHome } from "./postgres-files.ts";
import type { PostgresProgram } from "./postgres-program.ts";
import { endProcess, findProcesses } from "./processes.ts";

const run = promisify(execFile);

export const USER = "myriarch";
/**
 * SIGINT is a fast shutdown; SIGTERM would wait indefinitely for open sessions. After SIGQUIT, the next start runs
 * crash recovery.
 */
export const STOP: readonly StopStep[] = [
  { signal: "SIGINT", waitMs: 10_000 },
  { signal: "SIGQUIT", waitMs: 5_000 },
  { signal: "SIGKILL", waitMs: 5_000 },
];

/** Creates the cluster under a temporary name, so that a killed `initdb` leaves no partial cluster. */
export async function createCluster(
  { home, cluster, account }: PostgresHome,
  { bin, major }: PostgresProgram,
  password: string,
): Promise<void> {
  if ((await stat(cluster).catch(ignoreMissing)) !== undefined) return;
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
    await renameDurably(tmp, cluster);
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
export async function endOrphan(cluster: string, log: (line: string) => void): Promise<void> {
  const orphans = findProcesses(
    ([command, ...args]) => command?.endsWith("/postgres") === true && args.includes(cluster),
  );
  for (const orphan of orphans) {
    log(`stopping PostgreSQL (process ${orphan.pid}), left over from a run that was killed`);
    await endProcess(orphan, STOP);
  }
  // A session that hangs outlives its server, and keeps the shared memory that the next one needs.
  for (const session of findProcesses(([title]) => title?.startsWith("postgres: ") === true))
    if ((await readlink(`/proc/${session.pid}/cwd`).catch(() => undefined)) === cluster)
      await endProcess(session, STOP.slice(-1));
  await rm(join(cluster, "postmaster.pid"), { force: true });
}

/** Single-user mode needs no password. The statement goes to standard input, so that no process list shows it. */
export async function setPassword(home: PostgresHome, { bin }: PostgresProgram, password: string): Promise<void> {
  const settings = ["-c", "exit_on_error=on", "-c", "log_min_error_statement=panic"];
  const options = { cwd: home.home, env: { LC_ALL: "C" }, ...home.account };
  const running = run(join(bin, "postgres"), ["--single", "-D", home.cluster, ...settings, "postgres"], options);
  // If the program exits early, `running` has the cause.
  running.child.stdin?.on("error", () => undefined).end(`alter role ${USER} password ${pg.escapeLiteral(password)}\n`);
  await running;
}

/** Deletes the database of `dataDir`, also if it is outside that folder, unless another folder uses it. */
export async function deleteCluster(dataDir: string): Promise<void> {
  const home = (await movedHome(dataDir)) ?? join(dataDir, "postgres");
  if ((await originalOf(home, dataDir)) !== undefined) return;
  await endOrphan(join(home, "data"), () => undefined);
  // The initdb of a killed run may still be writing.
  await rm(home, { recursive: true, force: true, maxRetries: 10 });
}
