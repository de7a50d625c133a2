/** Simulates an operator's machine that runs the documented `myriarchd standalone` commands. */
import { execFileSync, spawnSync } from "node:child_process";
import { chmod, copyFile, mkdir, writeFile } from "node:fs/promises";
import { delimiter, dirname, join } from "node:path";
import { stringify } from "yaml";
import { logTail, type Child } from "../../../src/embedded/child.ts";
import { programPath } from "../../../src/embedded/program.ts";
import { ensureTemporal } from "../../../src/embedded/temporal-program.ts";
import { asAccount, CLONE, outputOf, replaceEach, startScript, untilPrinted, type Place } from "../page-steps.ts";

export type StandaloneMachine = {
  /** `~/myriarch-data` */
  data: string;
  /** Runs commands to their end, and resolves with their output. */
  run(commands: string, env?: NodeJS.ProcessEnv): Promise<string>;
  /** Starts commands, the last of which keeps running. */
  start(commands: string): Promise<Child>;
  /** Like `start`, but waits until the installation is ready. */
  serve(commands: string): Promise<Child & { said: string }>;
  stop(): Promise<void>;
};

/**
 * `places` maps example values in the docs to their replacements. `settings`, if given, is written to `settings.yaml`. When the
 * test runs as root, `account` runs all commands as another user.
 */
export async function openStandaloneMachine(
  home: string,
  places: Readonly<Record<string, string>>,
  settings: object | undefined,
  account?: { id: number; env: NodeJS.ProcessEnv },
): Promise<StandaloneMachine> {
  const [bin, data] = [join(home, "bin"), join(home, "myriarch-data")];
  for (const folder of [bin, data]) await mkdir(folder, { recursive: true });
  await chmod(home, 0o711); // PostgreSQL's account must traverse it
  for (const name of ["myriarchd", "myrctl", "myriarch-sim", "myriarch-first-token"])
    await writeFile(join(bin, name), `#!/bin/sh\nexec '${process.execPath}' '${programPath(name)}' "$@"\n`, {
      mode: 0o755,
    });
  // Concurrent tests may be using the default metrics port.
  const text = stringify({ telemetry: { metricsListen: "127.0.0.1:0" }, ...settings });
  if (settings !== undefined) await writeFile(join(data, "settings.yaml"), text, { mode: 0o600 });
  const { MYRIARCH_CACHE, MYRIARCH_TEMPORAL_BIN, MYRIARCH_POSTGRES_BIN, XDG_CACHE_HOME, HOME, PATH } = process.env;
  const programs = {
    MYRIARCH_CACHE,
    MYRIARCH_TEMPORAL_BIN,
    MYRIARCH_POSTGRES_BIN,
    XDG_CACHE_HOME: XDG_CACHE_HOME ?? `${HOME}/.cache`,
  };
  const place: Place = { cwd: home, logs: home, env: { ...programs, HOME: home, PATH: `${bin}${delimiter}${PATH}` } };
  if (account !== undefined) execFileSync("chown", ["-R", `${account.id}:${account.id}`, home]);
  const started: Child[] = [];
  const script = async (commands: string, env?: NodeJS.ProcessEnv): Promise<Child> => {
    const child = await startScript(
      { ...place, env: { ...place.env, ...account?.env, ...env } },
      `step-${started.length}`,
      replaceEach(commands, places),
      account && asAccount(account.id),
    );
    started.push(child);
    return child;
  };
  const start: StandaloneMachine["start"] = (commands) => script(commands.trim().replace(/.*$/, "exec $&"));
  return {
    data,
    run: async (commands, env) => outputOf(await script(commands, env)),
    start,
    serve: async (commands) => {
      const child = await start(commands);
      await untilPrinted(child, commands.includes("--no-server") ? "without the server" : "myriarch-updater enroll");
      return { ...child, said: logTail(child, Infinity) };
    },
    stop: async () => {
      for (const child of started.toReversed()) await child.stop();
    },
  };
}

const NOBODY = 65_534;

/** If the test runs as root, returns the account `nobody` for the commands, provided that it can run the clone. */
export async function unprivilegedAccount(home: string): Promise<{ id: number; env: NodeJS.ProcessEnv } | undefined> {
  const folder = dirname(home);
  const [setpriv = "", ...args] = asAccount(NOBODY);
  const probe = [process.execPath, join(CLONE, "src/bin/myrctl.ts"), "--version"];
  if (process.getuid?.() !== 0 || spawnSync(setpriv, [...args, ...probe], { cwd: folder }).status !== 0)
    return undefined;
  // That account cannot read root's cache, so it gets a copy of Temporal.
  const temporal = join(folder, "temporal");
  await copyFile((await ensureTemporal(console.error)).path, temporal);
  const cache = join(home, ".cache");
  return { id: NOBODY, env: { MYRIARCH_TEMPORAL_BIN: temporal, MYRIARCH_CACHE: cache, NODE_COMPILE_CACHE: cache } };
}
