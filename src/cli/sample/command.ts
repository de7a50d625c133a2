/** `myrctl sample`: its options and help. The rest is loaded when the command runs. */
import { InvalidArgumentError, Option, type Command } from "commander";
import { SAMPLE_LIMITS } from "../../domain/sampling/limits.ts";
import { wholeNumber, type Context } from "../command.ts";
import type { SampleOptions } from "./take-sample.ts";

const { least, usual, most } = SAMPLE_LIMITS.seconds;

const HELP = `
Records what one host's receivers accept, by default before any processor, in samples/private/FLEET.jsonl. Only you
can read that file, and Git ignores it. "myrctl forecast" and "myrctl plan" use it.

The host must have consented (diagnostics.samples). Its collector reloads at the start and at the end, which has the
effect of two short restarts. The host ends the sample automatically, even if this command is interrupted.

Examples:
  myrctl sample web           Take a sample
  myrctl sample web --mask    Write a copy without its values to samples/data/web.jsonl, to commit for CI`;

function secondsOf(text: string): number {
  const seconds = wholeNumber(text, least, most);
  if (seconds === undefined) throw new InvalidArgumentError(`Expected a whole number from ${least} to ${most}.`);
  return seconds;
}

export function addSample(program: Command, context: Context): void {
  program
    .command("sample")
    .description("Take a sample of a fleet's telemetry, for the forecast")
    .argument("<fleet>", "Fleet name")
    .argument("[folder]", "Folder of the repository (default: the working directory)")
    .option("--path <folder>", "Use this subfolder, like gitops.path")
    .option("--host <host>", "Use this host instead of the busiest one")
    .option("--seconds <n>", `How long to record, at most ${most}`, secondsOf, usual)
    .option("--enriched", "Record behind k8s_attributes and resource_detection")
    .option("--reason <text>", "Reason, recorded in the audit log")
    .addOption(
      new Option("--mask", "Mask the existing sample instead of taking one").conflicts([
        "host",
        "seconds",
        "reason",
        "enriched",
      ]),
    )
    .addHelpText("after", HELP)
    .action(async (fleet: string, folder: string | undefined, options: SampleOptions) => {
      const { maskSample, takeSample } = await import("./take-sample.ts");
      await (options.mask === true ? maskSample : takeSample)(fleet, folder ?? ".", options, context);
    });
}
