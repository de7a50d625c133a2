/** Reads what is to be imported: files, or the configuration that an agent reports. */
import { readFile, stat } from "node:fs/promises";
import { resolve } from "node:path";
import { parse, stringify } from "yaml";
import { writtenPipelines } from "../../domain/collector/config.ts";
import { answered } from "../../client/client.ts";
import { DEFAULT_LIMITS } from "../../domain/gitops/repository-files.ts";
import { ImportRefused } from "../../domain/import/refused.ts";
import { fleetNameOf, stepsAfterImport } from "../../domain/explain/explain-watched.ts";
import type { Config } from "../../domain/import/collector-file.ts";
import { replaceHostValues, versionOfGroup } from "../../domain/import/watched-group.ts";
import {
  configOfSupervised,
  configOfWatched,
  exactReport,
  opampExtensionsOf,
  type ReportedFiles,
} from "../../domain/import/effective-config.ts";
import { refuseInexact } from "../../domain/import/inexact.ts";
import { nameOf, namesOfFiles } from "../../domain/import/names.ts";
import type { Source } from "../../domain/import/plan-import.ts";
import { decodeText, isIntact } from "../../domain/text/decode.ts";
import { uidOf } from "../host-name.ts";
import { UsageError } from "../usage-error.ts";
import { extractSources, type LeftOut } from "../../domain/import/kubernetes/extract.ts";
import { readManifests, type Manifests } from "../../domain/import/kubernetes/manifests.ts";
import type { Context } from "../command.ts";
import type { WatchedImport } from "./import-text.ts";

/** `isRaw`: the agent reports its configuration as written. */
export type Sources = {
  sources: Source[];
  isRaw?: boolean;
  watched?: WatchedImport;
  leftOut: LeftOut[];
  files: readonly string[];
};

const STDIN = "stdin";
/** A rendered chart can be far larger than the configurations in it. */
const MAX_INPUT_BYTES = 32 * 1024 ** 2;

export async function readFiles(
  files: readonly string[],
  { name, only = [], merge = false }: { name?: string; merge?: boolean; only?: string[] },
  context: Context,
): Promise<Sources> {
  const plain: Omit<Source, "name">[] = [];
  const manifests: Manifests[] = [];
  for (const file of files) {
    const [label, text] = file === "-" ? [STDIN, await readInput(context)] : [file, await readText(file)];
    // Only manifests may exceed this limit. Check before parsing, which takes seconds for a large file.
    if (!text.includes("apiVersion")) refuseLarge(label, Buffer.byteLength(text), DEFAULT_LIMITS.maxFileBytes);
    const objects = readManifests(text, label);
    if (objects === undefined) plain.push({ label, text, isMasked: false });
    else if (merge) throw new UsageError(`--merge takes collector files, but ${label} has Kubernetes objects`);
    else manifests.push(objects);
  }
  const overlays = merge ? plain.splice(1) : [];
  const names = plain.length === 0 ? [] : namesOfFiles(plain.map(({ label }) => resolve(label)));
  const { sources: embedded, leftOut } = extractSources(manifests, only);
  const sources = [...plain.map((it, index) => ({ ...it, overlays, name: names[index] ?? "" })), ...embedded];
  for (const { label, text } of [...sources, ...overlays])
    refuseLarge(label, Buffer.byteLength(text), DEFAULT_LIMITS.maxFileBytes);
  if (name !== undefined && sources.length > 1) {
    const labels = sources.map(({ label }) => label).join(", ");
    throw new UsageError(
      `--name needs a single configuration, but found: ${labels}. Pass one file, combine files with --merge, or select an object with --only.`,
    );
  }
  return { sources: sources.map((it) => ({ ...it, name: name ?? it.name })), leftOut, files };
}

function refuseLarge(label: string, size: number, limit: number): void {
  if (size > limit) throw new ImportRefused(`${label} has ${size} bytes; the limit is ${limit}`);
}

async function readInput(context: Context): Promise<string> {
  const text = await context.input();
  refuseLarge(STDIN, Buffer.byteLength(text), MAX_INPUT_BYTES);
  if (text.includes("\uFFFD"))
    throw new ImportRefused(`${STDIN} is not UTF-8. Save it as a UTF-8 file, and import that.`);
  return text;
}

async function readText(file: string): Promise<string> {
  const unreadable = (error: Error): never => {
    throw new UsageError(`cannot read ${file}: ${error.message}`);
  };
  const stats = await stat(file).catch(unreadable);
  if (stats.isDirectory()) throw new UsageError(`${file} is a folder. Pass its files, for example with *.yaml.`);
  refuseLarge(file, stats.size, MAX_INPUT_BYTES);
  const bytes = await readFile(file).catch(unreadable);
  if (!isIntact(bytes)) throw new ImportRefused(`${file} is not UTF-8. Save it as UTF-8.`);
  return decodeText(bytes);
}

const dataOf = (yaml: string | null | undefined): unknown =>
  parse(yaml ?? "", { intAsBigInt: true, uniqueKeys: false });

const filesOf = (files: readonly { name: string; yaml: string | null }[]): ReportedFiles =>
  files.map(({ name, yaml }) => ({ name, data: dataOf(yaml) }));

export async function readAgent(context: Context, host: string, name: string | undefined): Promise<Sources> {
  const api = await context.api();
  const params = { path: { uid: await uidOf(context, host) } };
  const agent = await answered(api.GET("/api/v1/agents/{uid}", { params }));
  const label = agent.hostName;
  if (!agent.connected) throw refusal(label, "is offline, so its last report may be out of date");
  if (agent.watched !== undefined) {
    if (agent.watched.group === null) throw refuseInexact(label, { cause: "unreadable" }, true);
    // Import the group: it has this host's configuration without the host-specific values.
    return readGroup(context, agent.watched.group, name ?? nameOf(label));
  }
  const { effective, sent, drift } = await answered(api.GET("/api/v1/agents/{uid}/config", { params }));
  const isApplied = agent.remoteConfig.state === "applied" && drift?.length === 0;
  const report = exactReport(filesOf(effective?.files ?? []), isApplied ? dataOf(sent?.yaml) : undefined);
  if ("cause" in report) throw refuseInexact(label, report, false);
  const text = textOf(label, configOfSupervised(report, Object.keys(agent.attributes)));
  return {
    sources: [{ name: name ?? nameOf(label), label, text, isMasked: true }],
    isRaw: report.isRaw,
    leftOut: [],
    files: [],
  };
}

export async function readGroup(context: Context, id: string, name = fleetNameOf(id)): Promise<Sources> {
  const api = await context.api();
  const group = await answered(api.GET("/api/v1/watched/groups/{id}", { params: { path: { id } } }));
  const label = `group ${id}`;
  const report = exactReport(filesOf(group.files));
  if ("cause" in report) throw refuseInexact(label, report, true);
  const { config, templates, values } = replaceHostValues(configOfWatched(report.written), group);
  const version = versionOfGroup(group, report.written);
  const source: Source = {
    name,
    label,
    text: textOf(label, config),
    isMasked: true,
    templates,
    variables: values.flatMap(({ replacement, mustBeSet }) =>
      mustBeSet ? replacement.slice("${env:".length, -1) : [],
    ),
    ...(group.isKubernetes && { isEphemeral: true, pods: { containers: [], workloads: [] } }),
    ...(typeof version !== "string" && { version }),
  };
  const watched = {
    group: id,
    hosts: group.hosts,
    hostValues: values,
    removedExtensions: opampExtensionsOf(report.written),
    noVersionBecause: typeof version === "string" ? version : null,
    steps: stepsAfterImport(name, { ...group, isPod: group.isKubernetes }),
  };
  return { sources: [source], isRaw: report.isRaw, watched, leftOut: [], files: [] };
}

const refusal = (label: string, why: string): ImportRefused =>
  new ImportRefused(`${label} ${why}. Import its configuration file instead: myrctl import FILE`);

function textOf(label: string, config: Config): string {
  if (Object.keys(writtenPipelines(config) ?? {}).length === 0) {
    throw refusal(label, "runs no pipeline of its own");
  }
  // YAML 1.1 quotes every string that a collector would read as a number.
  return stringify(config, { lineWidth: 0, aliasDuplicateObjects: false, compat: "yaml-1.1" });
}
