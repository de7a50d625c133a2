/** `myrctl forecast`: its options and help. The rest is loaded when the command runs. */
import { Option, type Command } from "commander";
import { type Context, collect } from "../command.ts";
import { withValidator } from "../repo/validation.ts";
import { UsageError } from "../usage-error.ts";
import { addForecastOptions, type CommandOptions } from "./options.ts";

const HELP = `
Sends a sample through each changed fleet's pipelines in both revisions, in a real collector. The sample is --sample,
or that of "myrctl sample", or samples/data/FLEET.jsonl, or else the tests' inputs and a built-in one. If a server is
configured and has applied a commit of this repository, its live rates scale the result.

Exit codes: 0 done, 1 a revision is invalid, a service or its name is lost without a declaration, or --write left a
change undeclared, 2 could not run, or the new revision fails on the sample.

Examples:
  myrctl forecast                                Show what your change does to the data
  myrctl forecast --sample logs.jsonl --write    Declare the result, so that the canary checks it`;

function marginOf(text: string): string {
  if (/^(?:100|[1-9]\d?)%?$/.test(text)) return `${Number.parseInt(text)}%`;
  throw new UsageError("--margin must be a whole number of percentage points from 1 to 100");
}

export function addForecast(program: Command, context: Context): void {
  const command = program
    .command("forecast")
    .description("Show what a change does to the fleets' data")
    .argument("[folder]", "Folder of the repository (default: the working directory)")
    .option("--path <folder>", "Read only this subfolder, like gitops.path")
    .option("--fleet <name>", "Forecast only this fleet")
    .option("--write", "Declare the figures in the fleet's policy, for the canary to check")
    .option(
      "--accept-loss <service>",
      "With --write: accept that this service loses its data or its name (repeatable)",
      collect,
    )
    .option(
      "--margin <points>",
      "With --write: how far a host may differ (default: 10%, more for a small sample)",
      marginOf,
    )
    // CI files pass it. It asks for nothing that this command does not do anyway.
    .addOption(new Option("--fail-on-loss").hideHelp());
  addForecastOptions(command, "the server's commit, origin's default branch, or HEAD")
    .addHelpText("after", HELP)
    .action(async (folder: string | undefined, options: CommandOptions) => {
      if (options.margin !== undefined && options.write !== true) throw new UsageError("--margin requires --write");
      if (options.acceptLoss !== undefined && options.write !== true)
        throw new UsageError("--accept-loss requires --write");
      const { forecastFolder } = await import("./forecast-folder.ts");
      await withValidator(context, (running) => forecastFolder(folder ?? ".", options, context, running));
    });
}
