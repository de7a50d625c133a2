/**
 * `myrctl validate`: checks a folder or a revision of a Git remote with the code that the server runs, for merge
 * requests and editors. It needs no server. Exit code 0: valid (warnings allowed), 1: invalid, 2: could not run.
 */
import { writeFile } from "node:fs/promises";
import { Option, type Command } from "commander";
import { ISSUE_CODES } from "../../domain/gitops/issue-codes.ts";
import { byPlace, isBlocking } from "../../domain/gitops/validate.ts";
import { addFetchOptions } from "../collectors/options.ts";
import { collect, formatOf, type Context } from "../command.ts";
import { UsageError } from "../usage-error.ts";
import { formatReport, VALIDATE_FORMATS, type ValidateFormat } from "../output/formats/formats.ts";
import { isValid } from "../output/formats/report.ts";
import { openCollector, type CollectorOptions } from "./run-collector.ts";
import { withValidator, readComponents, reportOf, type Running } from "./validation.ts";
import { addRemoteOptions, readRevision, type RemoteOptions } from "./revision.ts";

type Options = RemoteOptions &
  CollectorOptions & {
    failOn?: string[];
    ref?: string;
    format: ValidateFormat;
    output?: string;
    components?: string;
    strict?: boolean;
  };

const HELP = `
Formats:
  text     Each issue with its source line, a hint and a fix
  json     {valid, source, objects, issues}, with issues as the server stores them
  github   GitHub Actions annotations
  gitlab   GitLab Code Quality report (artifacts:reports:codequality)
  sarif    SARIF 2.1.0, for code scanning
  junit    JUnit XML, one test case per file
Except for text and github, standard output contains only the report.
Color is used only on a terminal. NO_COLOR=1 turns it off, and FORCE_COLOR=1 turns it on.

Exit codes: 0 valid, 1 invalid, 2 could not run.

Examples:
  myrctl validate                        Validate the working directory
  myrctl validate deploy --strict        Validate the folder deploy, and fail on warnings
  myrctl validate --format gitlab --output gl-code-quality-report.json
  myrctl validate --git https://git.example.com/fleet.git --ref main --path deploy
  myrctl validate --components <(otelcol-contrib components)
  myrctl validate --collector /usr/bin/otelcol-contrib
  myrctl validate --strict --fail-on open_receiver,unused_component`;

const WARNINGS = Object.entries(ISSUE_CODES).flatMap(([code, { severity }]) => (severity === "warning" ? [code] : []));

/** The code of an error is allowed, so that a pipeline survives when a warning becomes an error. */
function warningsOf(lists: readonly string[]): string[] {
  const codes = lists.flatMap((list) => list.split(",")).map((code) => code.trim());
  const unknown = codes.find((code) => code !== "all" && !Object.hasOwn(ISSUE_CODES, code));
  if (unknown !== undefined)
    throw new UsageError(`--fail-on: "${unknown}" is not a warning. Use all, or any of ${WARNINGS.join(", ")}`);
  return codes.includes("all") ? WARNINGS : codes;
}

export function addValidate(program: Command, context: Context): void {
  const command = program
    .command("validate")
    .description("Validate a folder or Git revision with the server's rules")
    .argument("[folder]", "Folder to validate (default: the working directory)");
  addRemoteOptions(command, "ref")
    .addOption(new Option("--format <format>", "Report format").choices([...VALIDATE_FORMATS]).default("text"))
    .option("--output <file>", "Write the report to this file, and print the text format to standard output")
    .option("--components <file>", "Check component names against the output of `otelcol components`")
    .option("--collector <path>", "Run this collector's `validate` on each distinct rendering")
    .addOption(
      new Option("--fetch-collectors", "Like --collector, but download each fleet's own collector").conflicts(
        "collector",
      ),
    )
    .option("--collector-env <name=value>", "Set a variable for --collector (repeatable)", collect)
    .option("--collector-fleet <name>", "Run --collector only for this fleet (repeatable)", collect)
    .option("--strict", "Treat warnings as errors, except advisory ones")
    .option(
      "--fail-on <codes>",
      "Treat these warnings as errors, also advisory ones: codes with commas, or all",
      collect,
    );
  addFetchOptions(command)
    .addHelpText("after", HELP)
    .action((folder: string | undefined, options: Options) => {
      const format = formatOf(program);
      if (format === "yaml") throw new UsageError("validate does not support -o yaml. Use -o json or --format.");
      const chosen = { ...options, ...(format === "json" && { format }) };
      return withValidator(context, (running) => runValidate(folder, chosen, context, running));
    });
}

async function runValidate(
  folder: string | undefined,
  options: Options,
  context: Context,
  running: Running,
): Promise<number> {
  const failOn = warningsOf(options.failOn ?? []);
  const collector = await openCollector(options, context, running.signal);
  const components = options.components === undefined ? undefined : await readComponents(options.components);
  const revision = await readRevision(folder, options, running.signal);
  const { validator, signal } = running;
  const verdict = await validator.validate(revision.files, revision.limits, {
    signal,
    ...(components && { components }),
  });
  if (revision.withoutGit !== undefined)
    context.io.err(`myrctl: submodules and .gitignore were not considered: ${revision.withoutGit}`);
  // An invalid revision may not render.
  const more = collector === undefined || verdict.issues.some(isBlocking) ? [] : await collector(revision, verdict);
  const issues = [...verdict.issues, ...more].toSorted(byPlace);
  const report = { ...reportOf(revision, { ...verdict, issues }, options.strict === true), failOn };
  const document = formatReport(options.format, report, context);
  if (options.output === undefined) context.io.out(document);
  else {
    await writeFile(options.output, `${document}\n`);
    context.io.out(formatReport("text", report, context));
  }
  return isValid(report) ? 0 : 1;
}
