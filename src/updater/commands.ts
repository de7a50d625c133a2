/** The commands of myriarch-updater. Exit codes: 0 success, 1 refused or failed, 2 usage error or unable to run. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { Command, CommanderError } from "commander";
import { pino } from "pino";
import { hostLayoutOf } from "../domain/agents/host-layout.ts";
import { formatIssue } from "../domain/config/strict-yaml.ts";
import { readText } from "../files/read.ts";
import { logProxies } from "../net/proxy-settings.ts";
import { trustSystemCertificates } from "../net/system-ca.ts";
import { systemClock } from "./clock.ts";
import { parseUpdaterConfig, type UpdaterSettings } from "./config.ts";
import { handOverFirstProcess } from "./container/first-process.ts";
import { addEnrollCommand } from "./enroll/command.ts";
import { prepareSupervisor } from "./enroll/prepare-supervisor.ts";
import { Refused } from "./enroll/refused.ts";
import { CannotStart } from "./disk/host-folder.ts";
import type { CreatePorts } from "./host-ports.ts";
import { credentialProblems } from "./setup/credentials.ts";
import { installService } from "./setup/install-service.ts";
import { namedFileWarnings } from "./setup/named-files.ts";
import { recoverOnce, run, type RunOptions } from "./run.ts";
import { NO_COLLECTOR } from "./setup/service-file.ts";
import { describeStatus, readStatus } from "./status.ts";
import { healthProblem } from "./wait-healthy.ts";
import { logOutput } from "../files/log-output.ts";
import { safeJson } from "../domain/text/unshown.ts";

export type CommandContext = {
  /** The command-line arguments, without the program and script names. */
  argv: readonly string[];
  version: string;
  /** How this program is started, for service files. */
  program: readonly string[];
  env: NodeJS.ProcessEnv;
  createPorts?: CreatePorts | undefined;
  /** Aborted on a shutdown signal. */
  signal: AbortSignal;
  /** The license texts of the bundled software. Undefined when running from source. */
  licences?: (() => string) | undefined;
};

const say = (line: string): void => void process.stdout.write(`${line}\n`);
const complain = (line: string): void => void process.stderr.write(`${line}\n`);

const DEFAULT_CONFIG = hostLayoutOf(process.platform).paths.updater;

const HELP = `
Exit codes:
  0  Success
  1  Failure: invalid configuration, failed repair, rejected signature, unhealthy host, or status could not read a file
  2  Usage error, or the command could not run; the message says what to fix
  3  prepare-supervisor only: no collector is installed yet

\`run\` logs to standard error. It prints {"ready":true} to standard output after recovery, as it starts to connect.`;

type Options = { config: string; json?: boolean; dryRun?: boolean; force?: boolean; root: string };
type Action = (file: string, options: Options) => Promise<number>;

/** Runs one command; the result is the exit code. */
export async function runCommand(context: CommandContext): Promise<number> {
  if (["run", "enroll", "unenroll", "verify-bundle"].includes(context.argv[0] ?? "")) trustSystemCertificates();
  // verify-bundle parses its own arguments.
  if (context.argv[0] === "verify-bundle") {
    const { runVerifyBundle } = await import("../verify/verify-bundle.ts");
    return await runVerifyBundle(context.argv.slice(1));
  }
  if (context.argv[0] === "--licences") return showLicences(context);
  let code = 0;
  const program = createProgram(context, (ended) => void (code = ended));
  try {
    await program.parseAsync(context.argv, { from: "user" });
    return code;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
    if (!(error instanceof CannotStart)) throw error;
    complain(`cannot ${context.argv[0] === "run" ? "start" : "run this command"}: ${error.message}`);
    return 2;
  }
}

function createProgram(context: CommandContext, ended: (code: number) => void): Command {
  const program = new Command("myriarch-updater")
    .description("Install collector versions on this host: download, verify, switch, check health and roll back.")
    .version(context.version)
    .option("--licences", "Print the licenses of the software in this executable")
    .showHelpAfterError("(Run myriarch-updater --help for commands and exit codes.)")
    .addHelpText("after", HELP)
    .exitOverride();
  const command = (name: string, description: string, action: Action): Command =>
    program
      .command(name)
      .description(description)
      .option("--config <file>", "Configuration file (YAML)", DEFAULT_CONFIG)
      .action(async (options: Options) => ended(await action(resolve(options.config), options)));
  addEnrollCommand(program, { ...context, say, complain, ended });
  command(
    "unenroll",
    "Hand this host back to the adopted service, stop managing it, and revoke its credential",
    async (file, options) => await handBack(file, options, context),
  )
    .option("--dry-run", "Print the steps without changing anything")
    .option("--force", "Continue if the adopted service does not start");
  command(
    "run",
    "Connect to the server and install the versions it offers",
    async (file) => await runForever(file, context),
  );
  command("check-config", "Validate the configuration file", checkConfig);
  command("status", "Show the connection, the installed versions and the last update", showStatus).option(
    "--json",
    "Print JSON",
  );
  command("wait-healthy", "Wait until the supervisor and the collector are healthy", waitUntilHealthy);
  command(
    "recover",
    "Repair the host after an interrupted update, then exit",
    async (file) => await recoverNow(file, context),
  );
  command(
    "install-service",
    "Write the systemd unit, or create the Windows scheduled task",
    async (file, options) => await install(file, options, context),
  )
    .option("--dry-run", "Print the files without writing them")
    .option("--root <folder>", "Write under this directory instead of /, for example to build an image", "");
  command(
    "prepare-supervisor",
    "Adapt the supervisor's configuration to its version (run by its systemd unit)",
    prepare,
  );
  program
    .command("verify-bundle")
    .description("Verify a Sigstore bundle with the rules used for updates (see verify-bundle --help)");
  return program;
}

function showLicences({ licences }: CommandContext): number {
  if (licences === undefined) {
    complain("Only the built executable includes the licenses. In a source checkout, see node_modules.");
    return 2;
  }
  say(licences());
  return 0;
}

/**
 * Reads the settings and prints every issue. Undefined if the file is invalid. `lookAtFiles` also checks the files that
 * it refers to.
 */
async function load(file: string, lookAtFiles = false): Promise<UpdaterSettings | undefined> {
  let text: string;
  try {
    text = await readText(file);
  } catch (error) {
    throw new CannotStart(
      `${file} cannot be read (${String((error as NodeJS.ErrnoException).code)}); pass the configuration file with --config`,
    );
  }
  const read = parseUpdaterConfig(text, file);
  for (const issue of read.ok ? read.warnings : read.issues) complain(formatIssue(issue));
  if (!read.ok) return undefined;
  if (!lookAtFiles) return read.settings;
  const [errors, warnings] = [credentialProblems(read.settings.server), await namedFileWarnings(read.settings)];
  for (const [severity, found] of [
    ["error", errors],
    ["warning", warnings],
  ] as const)
    for (const { path, message } of found)
      complain(formatIssue({ severity, ...read.locate(path), path: path.join("."), message }));
  if (errors.length > 0) return undefined;
  return read.settings;
}

async function checkConfig(file: string): Promise<number> {
  const settings = await load(file, true);
  if (settings === undefined) return 1;
  say(`${file}: ok`);
  return 0;
}

async function prepare(file: string): Promise<number> {
  if (!existsSync(file)) return 0; // the package is installed, but the host is not enrolled
  const settings = await load(file);
  if (settings === undefined) return 1;
  return (await prepareSupervisor(settings, say)) === "no_collector" ? NO_COLLECTOR : 0;
}

async function showStatus(file: string, { json }: Options): Promise<number> {
  const settings = await load(file);
  if (settings === undefined) return 1;
  const status = await readStatus(settings, systemClock);
  say(json === true ? safeJson(status, 2) : describeStatus(status));
  return status.unreadable.length === 0 ? 0 : 1;
}

async function waitUntilHealthy(file: string): Promise<number> {
  const settings = await load(file);
  if (settings === undefined) return 1;
  if (settings.supervisor.manager === "process")
    throw new CannotStart("wait-healthy needs a supervisor that runs as a service, but supervisor.manager is process");
  const problem = await healthProblem(settings);
  if (problem !== undefined) complain(problem);
  return problem === undefined ? 0 : 1;
}

function runOptions(settings: UpdaterSettings, configFile: string, context: CommandContext): RunOptions {
  const { version, env, createPorts } = context;
  // Log to standard error, because standard output is reserved for the ready message.
  const log = pino({ base: null, timestamp: pino.stdTimeFunctions.isoTime }, logOutput("stderr"));
  return { settings, configFile, version, log, env, createPorts };
}

async function runForever(file: string, context: CommandContext): Promise<number> {
  logOutput("stderr"); // From here on, a warning that cannot be written does not end the process.
  const [program = "", ...script] = context.program;
  // Node's options must precede a script. The single-file executable has its options built in.
  const options = script.length > 0 ? process.execArgv : [];
  if (handOverFirstProcess([program, ...options, ...script, ...context.argv]) === "no_shell")
    complain("warning: /bin/sh is missing, so orphaned processes cannot be reaped and will remain as zombies");
  const settings = await load(file);
  if (settings === undefined) return 1;
  // in a container SIGHUP can only be meant as a reload, so it must not stop the updater
  if (settings.container !== undefined) process.on("SIGHUP", () => undefined);
  const running = runOptions(settings, file, context);
  logProxies(running.log);
  await run(running, context.signal, () => logOutput("stdout").write(`${JSON.stringify({ ready: true })}\n`));
  return 0;
}

async function recoverNow(file: string, context: CommandContext): Promise<number> {
  const settings = await load(file);
  if (settings === undefined) return 1;
  const recovered = await recoverOnce(runOptions(settings, file, context), context.signal);
  if (recovered.repair === "none") say("nothing to recover");
  else say(recovered.ok ? `v${recovered.version} is active and healthy (${recovered.repair})` : recovered.error);
  return recovered.repair === "none" || recovered.ok ? 0 : 1;
}

async function handBack(
  file: string,
  { dryRun = false, force = false }: Options,
  { signal }: CommandContext,
): Promise<number> {
  if (process.platform !== "linux" || process.getuid?.() !== 0 || !existsSync("/run/systemd/system"))
    throw new CannotStart("unenroll must run as root on a Linux host with systemd");
  const settings = await load(file);
  if (settings === undefined) return 1;
  const { manager, service } = settings.supervisor;
  if (manager !== "systemd" || service?.replace(/\.service$/, "") !== "opampsupervisor")
    throw new CannotStart(`${file} does not manage the service opampsupervisor, so enroll did not set up this host`);
  const { unenroll } = await import("./enroll/unenroll.ts"); // Loaded lazily, because `run` does not need it.
  try {
    await unenroll({ settings, dryRun, force, signal, say });
    return 0;
  } catch (error) {
    if (!(error instanceof Refused)) throw error;
    complain(error.message);
    return 1;
  }
}

async function install(file: string, { dryRun = false, root }: Options, { program }: CommandContext): Promise<number> {
  const settings = await load(file);
  if (settings === undefined) return 1;
  await installService({ settings, configFile: file, program, dryRun, root: root === "" ? "" : resolve(root), say });
  return 0;
}
