/** The names that other programs depend on, one per line, as this checkout has them. */
import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { Command } from "commander";
import { metricsPage } from "../../../scripts/generate-metrics.ts";
import { KINDS } from "../../../src/cli/commands/general/kinds.ts";
import { variableOf } from "../../../src/domain/config/server-config.ts";
import { serverSchema } from "../../../src/domain/config/server-schema.ts";
import { overridablePaths } from "../../../src/domain/config/strict-yaml.ts";
import { ERRORS } from "../../../src/domain/errors.ts";
import { ISSUE_CODES } from "../../../src/domain/gitops/issue-codes.ts";
import { VERIFY_BUNDLE_USAGE } from "../../../src/verify/verify-bundle.ts";
import * as workflows from "../../../src/workflows/index.ts";
import * as messages from "../../../src/temporal/messages.ts";
import { loadParsers } from "../../support/program-parsers.ts";

export const AREAS = ["commands", "variables", "metrics", "temporal", "codes"] as const;
export type Names = Record<(typeof AREAS)[number], string[]> & {
  /** The required arguments and flags of each command. A new release may not add any. */
  required: Record<string, string[]>;
};

const QUICKSTART = fileURLToPath(new URL("../../../src/demo/quickstart.ts", import.meta.url));

export async function readNames(): Promise<Names> {
  const commands = [...(await loadParsers()).values()].flatMap((program) => withSubcommands(program, ""));
  return {
    commands: [
      ...commands.flatMap(([path, command]) => syntaxOf(path, command)),
      ...KINDS.flatMap(({ names }) => names.map((name) => `myrctl get ${name}`)),
      ...flagsIn("myriarch-updater verify-bundle", VERIFY_BUNDLE_USAGE),
      ...flagsIn("quickstart", execFileSync(process.execPath, [QUICKSTART, "--help"], { encoding: "utf8" })),
    ],
    required: Object.fromEntries(commands.map(([path, command]) => [path, requiredBy(command)])),
    variables: overridablePaths(serverSchema).map(variableOf),
    metrics: metricsIn(await metricsPage()),
    temporal: temporalNames(),
    codes: [
      ...Object.entries(ERRORS).map(([code, { status }]) => `error ${code} ${status}`),
      ...Object.keys(ISSUE_CODES).map((code) => `issue ${code}`),
    ],
  };
}

function withSubcommands(command: Command, parent: string): [string, Command][] {
  return [command.name(), ...command.aliases()].flatMap((name): [string, Command][] => {
    const path = `${parent} ${name}`.trim();
    return [[path, command], ...command.commands.flatMap((child) => withSubcommands(child, path))];
  });
}

function syntaxOf(path: string, command: Command): string[] {
  const takes = (name: string, it: { variadic: boolean; argChoices?: readonly string[] | undefined }): string[] => [
    `${path} ${name}`,
    ...(it.variadic ? [`${path} ${name}...`] : []),
    ...(it.argChoices ?? []).map((choice) => `${path} ${name}=${choice}`),
  ];
  const options = command.options.flatMap((option) =>
    [option.short, option.long].flatMap((flag) =>
      flag === undefined ? [] : takes(option.required || option.optional ? `${flag} VALUE` : flag, option),
    ),
  );
  return [path, ...command.registeredArguments.flatMap((it, index) => takes(`ARGUMENT_${index + 1}`, it)), ...options];
}

const requiredBy = (command: Command): string[] => [
  ...command.registeredArguments.flatMap(({ required }, index) => (required ? [`ARGUMENT_${index + 1}`] : [])),
  ...command.options.filter(({ mandatory }) => mandatory).map((option) => option.long ?? option.flags),
];

/** For programs that parse their arguments without commander. */
const flagsIn = (path: string, usage: string): string[] =>
  Array.from(new Set(usage.match(/--[a-z][a-z-]+/g)), (flag) => `${path} ${flag}`);

/**
 * Extracts metrics and labels from the metrics reference page, which is generated from the registries of all programs.
 */
const metricsIn = (page: string): string[] =>
  [...page.matchAll(/^\| `(\w+)` \| (\w+) \| ([^|]*)\|/gm)].flatMap(([, name, type, labels = ""]) => [
    `${name} ${type}`,
    ...(labels.match(/\w+/g) ?? []).map((label) => `${name}{${label}}`),
  ]);

function temporalNames(): string[] {
  const { controlSignals, controlUpdates, poke, supersede, refresh, progress } = messages;
  const definitions = [...Object.values(controlSignals), ...Object.values(controlUpdates)];
  const ids = Object.values<string | ((...parts: never[]) => string)>(messages.WORKFLOW_IDS);
  return [
    ...[...definitions, poke, supersede, refresh, progress].map(({ type, name }) => `${type} ${name}`),
    ...Object.keys(workflows).map((name) => `workflow ${name}`),
    ...ids.map((id) => `id ${typeof id === "string" ? id : id(...(["A", "B", "C"] as never[]))}`),
    ...[...Object.values(messages.QUEUES), messages.stagingQueue("HOST")].map((queue) => `queue ${queue}`),
    ...messages.SEARCH_ATTRIBUTES.map((name) => `search attribute ${name}`),
  ];
}
