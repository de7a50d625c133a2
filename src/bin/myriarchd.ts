/**
 * myriarchd, the server. By default it supervises one API process and one worker process; `--roles` runs one of them.
 * Each of the three imports only its own code, because loading everything costs over a second of CPU.
 */
import { Command } from "commander";
import { fileURLToPath } from "node:url";
import { createLogger } from "../api/http/logger.ts";
import { runCheckConfig } from "../server/check-config.ts";
import { describeUse } from "../domain/agents/server-urls.ts";
import { isFailure } from "../domain/errors.ts";
import { prepareOutbound } from "../net/prepare-outbound.ts";
import { trustSystemCertificates } from "../net/system-ca.ts";
import type { RestoreOptions } from "../server/after-restore.ts";
import { addDoctor } from "../server/doctor/command.ts";
import { loadSettings } from "../server/load.ts";
import { EXIT_CONFIG, supervise } from "../server/supervise.ts";
import type { StandaloneOptions } from "../standalone/run.ts";
import { ownVersion } from "../cli/own-files.ts";
import { logOutput } from "../files/log-output.ts";

const command = new Command("myriarchd")
  .description(
    "Run the Myriarch server: REST API, web UI, Git webhook, OpAMP endpoint, artifact downloads and Temporal workers.\n" +
      "Without --roles, myriarchd supervises one API process and one worker process.",
  )
  .version(ownVersion(), "-V, --version", "Print the version")
  .helpOption("-h, --help", "Show help")
  .option("--config <file>", "Configuration file (YAML); see docs/reference/configuration.md")
  .option("--roles <role>", "Run only this role: api or worker")
  .action(async (options: { roles?: string }) => run({ ...options, config: configFile() }));
command
  .command("check-config")
  .description("Validate the configuration file and print it without secrets; exit 1 if it is invalid")
  .action(async () => {
    process.exitCode = await runCheckConfig(configFile());
  });
addDoctor(command, configFile);
command
  .command("after-restore")
  .description("Prepare a restored database before any server starts; see docs/operate/backup.md")
  .option("--without-depot <node...>", "Skip these depots, because they are lost")
  .option("--finish", "Finish the restore once the servers are running, so that new rollouts start automatically")
  .action(async (options: RestoreOptions) => {
    const settings = await loadSettings(configFile());
    trustSystemCertificates();
    const { afterRestore } = await import("../server/after-restore.ts");
    const log = createLogger({ name: "myriarchd", level: "warn" }, logOutput("stdout"));
    console.log((await afterRestore(settings, options, log)).join("\n"));
  });
command
  .command("standalone")
  .description(
    "Run a production installation on this machine, with PostgreSQL, Temporal and a depot; see docs/operate/standalone.md",
  )
  .requiredOption("--data <folder>", "Folder for all data; it remembers the next three options")
  .option("--git <url>", "Git repository of the fleets (not needed for watching; you can add it later)")
  .option("--git-token-file <file>", "File with a token that can read the repository over HTTPS")
  .option("--url <url>", "URL at which hosts and users reach the server (default: https://HOSTNAME:8443)")
  .option("--drop-url <url...>", "Stop answering under these earlier URLs")
  .option("--without-depot <node...>", "Skip these lost depots at the first start after a restore")
  .option("--no-server", "Start only PostgreSQL, Temporal and the depot, for example for pg_dump")
  .action(async (options: StandaloneOptions) => {
    if (Object.keys(command.opts()).length > 0)
      command.error(
        "error: standalone takes neither --config nor --roles; put settings into settings.yaml in the data folder",
      );
    await (await import("../standalone/run.ts")).runStandalone(options);
  });
command
  .command("backup")
  .description("Back up a standalone installation, running or stopped; see docs/operate/standalone.md")
  .requiredOption("--data <folder>", "Data folder of the installation")
  .argument("<file>", "Archive to create (.tar.gz)")
  .action(async (file: string, { data }: { data: string }) =>
    (await import("../standalone/backup/back-up.ts")).backUp(data, file, console.log),
  );
command
  .command("restore")
  .description("Restore a standalone installation, with its rollouts paused; see docs/operate/standalone.md")
  .requiredOption("--data <folder>", "New or empty data folder")
  .argument("<file>", "Archive from myriarchd backup, or a tar archive of a stopped installation")
  .action(async (file: string, { data }: { data: string }) =>
    (await import("../standalone/backup/restore.ts")).restore(data, file, console.log),
  );
command
  .command("urls")
  .description("List the hosts that use each of the server's URLs")
  .option("--json", "Print the list as JSON")
  .action(async ({ json }: { json?: true }) => {
    const urls = await (await import("../server/doctor/urls.ts")).readUrlUses(await loadSettings(configFile()));
    if (urls === undefined) throw new Error("the database is not migrated yet; start the server first");
    console.log(json ? JSON.stringify({ urls }, null, 2) : urls.map((use) => describeUse(use, Infinity)).join("\n"));
  });
command
  .command("demo")
  .description("Run a demo installation with simulated hosts on this machine; see myriarchd demo --help")
  .helpOption(false)
  .allowUnknownOption()
  .argument("[options...]")
  .action(async (options: string[]) => {
    // The quickstart is a program that reads its own command line.
    process.argv.splice(2, Infinity, ...options);
    await import("../demo/quickstart.ts");
  });

/** Returns the value of `--config`, or exits with a usage error. Not every subcommand needs the option. */
function configFile(): string {
  const { config } = command.opts<{ config?: string }>();
  return config ?? command.error("error: required option '--config <file>' not specified");
}

async function run(options: { config: string; roles?: string }): Promise<void> {
  const settings = await loadSettings(options.config);
  const log = createLogger(
    {
      name: `myriarchd${options.roles ? `-${options.roles}` : ""}`,
      level: settings.telemetry.logLevel,
      ...(options.roles === "worker" && { ids: (await import("../telemetry/observe-worker.ts")).activityIds }),
    },
    logOutput("stdout"),
  );
  if (options.roles === undefined) {
    const program = fileURLToPath(import.meta.url);
    process.exitCode = await supervise({
      program,
      args: ["--config", options.config],
      log,
      drainTimeoutMs: settings.artifacts.drainTimeoutMs,
    });
    return;
  }
  await prepareOutbound(log);
  if (options.roles === "api") return (await import("../server/api.ts")).runApi(settings, log);
  if (options.roles === "worker") return (await import("../server/worker.ts")).runWorker(settings, log);
  throw new Error(`--roles must be api or worker, not ${options.roles}`);
}

try {
  await command.parseAsync();
} catch (error) {
  console.error(`myriarchd: ${error instanceof Error ? error.message : String(error)}`);
  // Open handles would keep the failed process alive. Exit, so that its supervisor restarts it.
  process.exit(
    isFailure(error) && ["config_invalid", "schema_too_new", "database_unsupported"].includes(error.code)
      ? EXIT_CONFIG
      : 1,
  );
}
