/**
 * `myrctl render`: prints a fleet's configuration for its sample agents as the server would send it, or its diff
 * against another revision.
 */
import { readFile } from "node:fs/promises";
import type { Command } from "commander";
import { closest } from "../../domain/config/closest.ts";
import { readFile as readGitopsFile } from "../../domain/gitops/parse/file-reading.ts";
import type { Fleet } from "../../domain/gitops/kinds.ts";
import type { Sample } from "../../domain/gitops/parse/read-sample.ts";
import { fleets } from "../../domain/gitops/snapshot.ts";
import type { Verdict } from "../../domain/gitops/validate.ts";
import { plural } from "../../domain/plural.ts";
import type { Context } from "../command.ts";
import { renderFleet, type Configuration, type Rendering } from "./configurations.ts";
import { UsageError } from "../usage-error.ts";
import { withValidator, requireValid, type Running } from "./validation.ts";
import { paintPatch, patchOf } from "../output/patch.ts";
import {
  addRemoteOptions,
  CannotRun,
  openSource,
  readRevision,
  type ReadRevision,
  type RemoteOptions,
} from "./revision.ts";
import { visible } from "../output/terminal.ts";
import { addFallbackOptions, checkFallbackUsage, printFallback, type FallbackOptions } from "./fallback.ts";
import { knownSecrets } from "../../domain/gitops/known-secrets.ts";
import { shownConfigurations } from "./shown-configuration.ts";

type Options = RemoteOptions &
  FallbackOptions & {
    fleet: string;
    ref?: string;
    agent?: string;
    diff?: string;
    collectorVersion?: string;
    counting?: boolean;
  };

const HELP = `
Renders the configuration for each sample agent in samples/agents that the fleet's selector matches.
With --agent FILE, it uses the agents in that file instead, which has the format of a sample:
  name: web-1
  attributes: {host.name: web-1, os.type: linux, service.name: otelcol-contrib}

A single configuration is printed byte for byte. Several are printed as separate YAML documents, each starting
with a comment (host, version, SHA-256). With --json, they are printed as JSON.
On a terminal, secrets are masked. A file or pipe gets the exact text, and needs --mask or --no-mask if it has a secret.

By default, the server adds counting by service for each host that can count. --counting shows those components.

With --fallback, it uses no sample. The names of host, node, pod and namespace become references to the
environment variables of the collector chart. Any other attribute that a template reads needs --attribute.

Exit codes: 0 rendered; 1 the revision is invalid, no agent matches, no fallback suits all pods or the output has a
secret; 2 could not run.

Examples:
  myrctl render --fleet edge
  myrctl render --fleet edge --agent web-1.yaml --collector-version 0.163.0
  myrctl render --fleet edge --diff main
  myrctl render --fleet gateway --fallback --attribute k8s.cluster.name=prod > fallback.yaml
  myrctl render --fleet edge --git https://git.example.com/fleet.git --ref release`;

export function addRender(program: Command, context: Context): void {
  const command = program
    .command("render")
    .description("Print a fleet's collector configuration for its sample agents")
    .argument("[folder]", "Folder to read (default: the working directory)")
    .requiredOption("--fleet <name>", "Fleet to render")
    .option("--agent <file>", "Render for the agents in this file instead of samples/agents")
    .option("--diff <revision>", "Print the diff against this revision of the same repository")
    .option("--collector-version <version>", "Collector version that templates see (default: the fleet's)")
    .option("--counting", "Add the counting by service that hosts get by default")
    .option("--mask", "Mask secrets (default: only on a terminal and with --diff)")
    .option("--no-mask", "Print the exact configuration, including its secrets");
  addFallbackOptions(command);
  addRemoteOptions(command, "ref")
    .addHelpText("after", HELP)
    .action((folder: string | undefined, options: Options) =>
      withValidator(context, (running) => runRender(folder, options, context, running)),
    );
}

async function runRender(
  folder: string | undefined,
  options: Options,
  context: Context,
  running: Running,
): Promise<number> {
  checkFallbackUsage(options);
  if (options.diff !== undefined && options.mask === false)
    throw new UsageError("--diff always masks secrets: remove --no-mask");
  if (options.diff !== undefined) return runDiff(folder, { ...options, diff: options.diff }, context, running);
  const revision = await readRevision(folder, options, running.signal);
  const verdict = await requireValid(revision, context, running);
  if (verdict === undefined) return 1;
  const fleet = fleetOf(verdict, options.fleet, revision);
  if (options.fallback === true) return printFallback(verdict, fleet, versionOf(options), options, context);
  const samples = options.agent === undefined ? verdict.samples : await readAgents(options.agent);
  const render = (withCounting = false): Rendering =>
    renderFleet(verdict.objects, fleet, samples, versionOf(options), withCounting);
  const rendering = render(options.counting);
  explainEmpty(rendering, options, context);
  if (render(true).configurations.some(({ text }, at) => text !== rendering.configurations[at]?.text))
    context.io.err("note: hosts that can count by service also get the components that --counting shows");
  const configurations = shownConfigurations(rendering.configurations, verdict, options, context);
  if (configurations === undefined) return 1;
  if (configurations.length > 0) context.showFile(configurations, () => print(configurations));
  return codeOf(rendering);
}

/**
 * Compares the work tree (or `--ref`) with `--diff REV`. Both sides use the same agents, so that only the revisions
 * differ.
 */
async function runDiff(
  folder: string | undefined,
  options: Options & { diff: string },
  context: Context,
  running: Running,
): Promise<number> {
  const source = await openSource(folder, options, running.signal);
  try {
    if (options.ref !== undefined && options.git === undefined) {
      throw new UsageError("--ref requires --git URL; a folder is read as it is on disk");
    }
    const newer = await (source.onDisk?.() ?? source.at(options.ref ?? "HEAD"));
    const older = await source.at(options.diff);
    const [is, was] = [await requireValid(newer, context, running), await requireValid(older, context, running)];
    if (is === undefined || was === undefined) return 1;
    const fleet = fleetOf(is, options.fleet, newer);
    const samples = options.agent === undefined ? is.samples : await readAgents(options.agent);
    const rendering = renderFleet(is.objects, fleet, samples, versionOf(options), options.counting);
    const before = fleets(was).find(({ name }) => name === fleet.name);
    const old =
      before === undefined
        ? []
        : renderFleet(was.objects, before, samples, versionOf(options), options.counting).configurations;
    explainEmpty(rendering, options, context);
    const known = knownSecrets(was.objects, is.objects);
    const patches = rendering.configurations.flatMap((configuration) => {
      const earlier = old.find(({ sample }) => sample === configuration.sample);
      const name = (label: string): string => `${label} ${fleet.name}/${visible(configuration.sample)}`;
      const patch = patchOf(
        { name: name(older.label), text: earlier?.text },
        { name: name(newer.label), text: configuration.text },
        known,
      );
      return patch === undefined ? [] : [patch];
    });
    const none = `No differences in ${plural(rendering.configurations.length, "configuration")} of fleet ${fleet.name}.`;
    context.io.out(patches.length === 0 ? none : patches.map((patch) => paintPatch(patch, context.paint)).join("\n"));
    return codeOf(rendering);
  } finally {
    await source.remove();
  }
}

const codeOf = ({ configurations, unrendered }: Rendering): number =>
  unrendered.length > 0 || configurations.length === 0 ? 1 : 0;

function explainEmpty({ configurations, unrendered }: Rendering, options: Options, context: Context): void {
  const { agent, fleet } = options;
  for (const { sample, message } of unrendered) context.io.err(`myrctl: ${visible(sample)}: ${visible(message)}`);
  for (const { sample, belongsTo } of configurations) {
    if (belongsTo === undefined) continue;
    context.io.err(`note: ${visible(sample)} belongs to fleet ${belongsTo}, which has the higher priority`);
  }
  if (configurations.length > 0 || unrendered.length > 0) return;
  const advice =
    agent === undefined ? "Add one to samples/agents, or pass --agent FILE." : "Compare it with spec.selector.";
  context.io.err(`myrctl: fleet ${fleet} matches no agent of ${agent ?? "samples/agents"}. ${advice}`);
}

/** The result has no final line break, because printing adds one. */
function print(configurations: readonly Configuration[]): string {
  const [first] = configurations;
  if (configurations.length === 1 && first !== undefined) return first.text.replace(/\n$/, "");
  const parts = configurations.map(({ fleet, host, version, sha256, text }) => {
    const of = version === "" ? "" : `, version ${visible(version)}`;
    return `# fleet ${fleet}, host ${visible(host)}${of}, sha256 ${sha256}\n${text}`;
  });
  return parts.join("---\n").replace(/\n$/, "");
}

function fleetOf(verdict: Verdict, name: string, { label }: ReadRevision): Fleet {
  const known = fleets(verdict);
  const found = known.find((fleet) => fleet.name === name);
  if (found !== undefined) return found;
  const names = known.map((fleet) => fleet.name);
  const near = closest(name, names);
  const hint = near === undefined ? `Available fleets: ${names.join(", ") || "none"}.` : `Did you mean ${near}?`;
  throw new CannotRun(`${label} has no fleet ${visible(name)}. ${hint}`);
}

/** Reads the file of `--agent`, which has the format of a sample. Throws CannotRun. */
async function readAgents(file: string): Promise<Sample[]> {
  const { issues, samples } = readGitopsFile({ file, contains: "samples", bytes: await readFile(file) });
  const [first] = issues;
  if (first !== undefined) {
    const hint = first.hint === undefined ? "" : ` (${first.hint})`;
    throw new CannotRun(`${file}:${first.line}:${first.column}: ${visible(first.message)}${hint}`);
  }
  if (samples.length === 0)
    throw new CannotRun(`${file} contains no agent. Use the format of the files in samples/agents.`);
  return samples;
}

function versionOf({ collectorVersion: version }: Options): string | undefined {
  if (version === undefined) return undefined;
  const plain = version.replace(/^v/, "");
  if (!/^\d+\.\d+\.\d+(?:[-+][\w.+-]+)?$/.test(plain)) {
    throw new UsageError("--collector-version must be a version such as 0.162.0");
  }
  return plain;
}
