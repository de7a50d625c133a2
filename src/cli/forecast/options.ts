/** The options that `myrctl forecast` and `myrctl plan` share. */
import { Option, type Command } from "commander";
import { addFetchOptions, type FetchOptions } from "../collectors/options.ts";
import { collect } from "../command.ts";

export type CommandOptions = ForecastOptions & {
  fleet?: string;
  write?: boolean;
  acceptLoss?: string[];
  margin?: string;
};

export type ForecastOptions = FetchOptions & {
  against?: string;
  sample?: string[];
  collector?: string[];
  path?: string;
};

export function addForecastOptions(command: Command, base: string): Command {
  const options = [
    new Option("--against <ref>", `Compare with this Git revision (default: ${base})`),
    new Option("--sample <[receiver=]file>", "Use this file of the collector's file exporter (repeatable)").argParser(
      collect,
    ),
    new Option("--collector <path>", "Use this collector instead of a download (repeatable)").argParser(collect),
  ];
  for (const option of options) command.addOption(option.helpGroup("Forecast:"));
  return addFetchOptions(command);
}
