/** `myrctl import`: turns collector configurations into blueprints, fleets and samples. */
import { InvalidArgumentError, type Command } from "commander";
import { NAME } from "../../domain/gitops/kinds/fields.ts";
import type { Context } from "../command.ts";
import { groupArgument } from "../commands/watched/group-argument.ts";
import { UsageError } from "../usage-error.ts";
import type { ImportFlags } from "./run-import.ts";

const HELP = `
Each configuration becomes a Blueprint, a Fleet and a sample agent. Nothing is written unless the result
is valid and renders equal to the original, and no existing file is changed. A new fleet selects only
hosts with the label imported=NAME. Secrets are replaced with \${env:...} references and never printed.

A file can also hold Kubernetes objects, as YAML or JSON. Configurations are read from ConfigMaps and
OpenTelemetryCollector resources, never from Secrets. The output lists what was left out.

--group and --agent need the configuration as written: an exact report (see myrctl watch snippet), or
the configuration that the server sent. A collector's default report omits settings, so it is refused.

Exit codes: 0 imported, 1 refused, 2 could not run, 3 no response from the server.

Examples:
  myrctl import /etc/otelcol-contrib/config.yaml --name web --into fleet
  myrctl import web.yaml db.yaml --into fleet    Also extract what both share
  myrctl import base.yaml site.yaml --merge      Merge the files of one collector
  helm get manifest otel | myrctl import -       Read Kubernetes objects from standard input
  myrctl import --agent web-1 --into fleet       Start from a connected collector
  myrctl import --group ID --into fleet          Start from a group of watched collectors`;

function objectName(text: string): string {
  if (NAME.test(text)) return text;
  throw new InvalidArgumentError("Expected at most 63 lowercase letters, digits and hyphens.");
}

export function addImport(program: Command, context: Context): void {
  program
    .command("import")
    .description("Convert collector configurations to blueprints and fleets")
    .argument("[files...]", "Collector configurations or Kubernetes manifests; - is standard input")
    .option("--into <folder>", "Repository folder to write to", ".")
    .option("--agent <host>", "Import what this collector reports (host name or UID); needs a server")
    .option("--group <id>", "Import what this group in myrctl watch report runs; needs a server", groupArgument)
    .option(
      "--name <name>",
      "Name of the blueprint and fleet (default: from the file, object, host or group)",
      objectName,
    )
    .option(
      "--only <object>",
      "Import only this Kubernetes object, as [NAMESPACE/]NAME (repeatable)",
      (text, earlier: string[] | undefined) => [...(earlier ?? []), text],
    )
    .option("--merge", "Merge the files in order into one fleet, as repeated --config options do")
    .option("--base <name>", "Name of the blueprint that similar files share", objectName, "shared")
    .option("--no-base", "Do not extract a shared blueprint")
    .option("--dry-run", "Check and report, but write nothing")
    .addHelpText("after", HELP)
    .action(async (files: string[], flags: ImportFlags) => {
      checkUsage(files, flags);
      const { runImport } = await import("./run-import.ts");
      await runImport(files, flags, context);
    });
}

function checkUsage(files: readonly string[], { agent, group, only, merge }: ImportFlags): void {
  if ([files[0], agent, group].filter((it) => it !== undefined).length !== 1)
    throw new UsageError("pass either files (- for standard input), --agent HOST or --group ID");
  if (files.filter((file) => file === "-").length > 1) throw new UsageError("pass - only once");
  if (files.length > 0) return;
  const option = agent === undefined ? "--group" : "--agent";
  if (only !== undefined) throw new UsageError(`--only does not work with ${option}`);
  if (merge === true) throw new UsageError(`--merge does not work with ${option}`);
}
