/** myriarch-depot: one artifact store node; content-addressed files on one or more disks. */
import { Command, Option } from "commander";
import { pino } from "pino";
import { parseDepotConfig, type DepotSettings } from "../depot/config.ts";
import { askStatus, runDepot } from "../depot/run.ts";
import { describeNode } from "../domain/depot/node-status.ts";
import { isFailure } from "../domain/errors.ts";
import { readText } from "../files/read.ts";
import { ownVersion } from "../cli/own-files.ts";
import { logOutput } from "../files/log-output.ts";

const EXIT_CONFIG = 78;

const log = pino({ name: "myriarch-depot" }, logOutput("stderr"));

async function main(): Promise<void> {
  const program = new Command("myriarch-depot")
    .description(
      "Run a Myriarch depot. A depot stores collector archives on one or more disks, receives them from the server " +
        "or from other depots, and serves them by SHA-256.",
    )
    .version(ownVersion(), "-V, --version", "Print the version")
    .enablePositionalOptions();
  const config = () => new Option("--config <file>", "Configuration file (YAML)");
  program.addOption(config()).action(() => withConfig(program, run));
  const status = program.command("status").description("Show this depot's status");
  status
    .addOption(config())
    .option("--json", "Print JSON")
    .action(() => withConfig(status, showStatus));
  await program.parseAsync();
}

/** Exits with code 78 if the configuration file is invalid, because a restart would not help. */
async function withConfig(command: Command, work: (settings: DepotSettings, command: Command) => Promise<void>) {
  const { config: file } = command.optsWithGlobals<{ config?: string }>();
  if (file === undefined) command.error("error: required option '--config <file>' not specified");
  try {
    await work(parseDepotConfig(await readText(file), file), command);
  } catch (error) {
    const bad = isFailure(error) && error.code === "config_invalid";
    console.error(`myriarch-depot: ${error instanceof Error ? error.message : String(error)}`);
    process.exitCode = bad ? EXIT_CONFIG : 1;
  }
}

async function run(settings: DepotSettings): Promise<void> {
  const child = log.child({ node: settings.nodeId });
  const depot = await runDepot(settings, (message, fields) => child.info(fields, message));
  const ready = { ready: true, url: depot.controlUrl, control: depot.controlUrl, read: depot.readUrl };
  logOutput("stdout").write(`${JSON.stringify(ready)}\n`);
  await new Promise<void>((resolve) => {
    for (const signal of ["SIGTERM", "SIGINT"] as const) process.once(signal, () => resolve());
  });
  await depot.close();
}

async function showStatus(settings: DepotSettings, command: Command): Promise<void> {
  const status = await askStatus(settings);
  console.log(command.opts<{ json?: boolean }>().json ? JSON.stringify(status) : describeNode(settings.nodeId, status));
}

await main();
