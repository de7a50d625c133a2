/** `myrctl test`: its options and help. The rest is loaded when the command runs. */
import { Option, type Command } from "commander";
import { addFetchOptions } from "../collectors/options.ts";
import { collect, formatOf, wholeNumber, type Context } from "../command.ts";
import { withValidator } from "../repo/validation.ts";
import { UsageError } from "../usage-error.ts";
import { FORMATS, type TestOptions } from "./options.ts";

const MAX_TIMEOUT_SECONDS = 300;

const HELP = `
Tests are YAML files in samples/tests. Each sends input through a fleet's processors and connectors, in the collector
of the fleet's version, and checks what the exporters get. A test contacts nothing outside this machine.

Exit codes: 0 passed, 1 a test failed or a file is invalid, 2 could not run.

Examples:
  myrctl test                            Run all tests of the working directory
  myrctl test --run redact --verbose     Run some tests, and show all their output
  myrctl test --against origin/main      Show how your change affects the output
  myrctl test --format junit --output tests.xml`;

function seconds(text: string): number {
  const value = wholeNumber(text, 1, MAX_TIMEOUT_SECONDS);
  if (value === undefined) throw new UsageError(`--timeout must be a whole number from 1 to ${MAX_TIMEOUT_SECONDS}`);
  return value;
}

export function addTest(program: Command, context: Context): void {
  const command = program
    .command("test")
    .description("Test the fleets' pipelines in a real collector")
    .argument("[folder]", "Folder of the repository (default: the working directory)")
    .option(
      "--collector <path>",
      "Use this collector instead of a download (repeatable, one for each version)",
      collect,
    )
    .option("--fleet <name>", "Run only this fleet's tests")
    .option("--run <text>", "Run only tests with this text in their name or file name")
    .addOption(new Option("--update", "Write the snapshots").conflicts("against"))
    .option("--against <ref>", "Compare the output with this Git revision's, instead of checking expectations")
    .option("--exit-code", "With --against: exit with 1 if the output differs")
    .option("--verbose", "Show what each exporter got")
    .addOption(new Option("--format <format>", "Report format").choices(FORMATS).default("text"))
    .option("--output <file>", "Write the report to this file, and print the text format")
    .option("--timeout <seconds>", "Fail a test whose collector runs longer", seconds, 60);
  addFetchOptions(command)
    .addHelpText("after", HELP)
    .action(async (folder: string | undefined, options: TestOptions) => {
      const format = formatOf(program);
      if (format === "yaml") throw new UsageError("test does not support -o yaml. Use -o json or --format.");
      if (options.exitCode === true && options.against === undefined)
        throw new UsageError("--exit-code requires --against REF");
      const chosen = { ...options, ...(format === "json" && { format }) };
      const { runSuite } = await import("./run-suite.ts");
      await withValidator(context, (running) => runSuite(folder ?? ".", chosen, context, running));
    });
}
