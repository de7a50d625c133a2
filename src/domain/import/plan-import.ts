/** Decides which files an import writes, and what each fleet must render to. */
import { isSeq, Scalar } from "yaml";
import { BRAND } from "../brand.ts";
import { valueAt } from "../value-at.ts";
import { listsThatExclude, OWN_LOGS, type PodNames } from "./kubernetes/own-logs.ts";
import { mapLeaves, placeText, type Config } from "./collector-file.ts";
import { ImportRefused } from "./refused.ts";
import { changeComments, expandAliases, printConfig, respell, setString, type ConfigText } from "./config-text.ts";
import { insertTemplates, withHostValues, type TemplatedValue } from "./host-templates.ts";
import { refuseSecret } from "./inexact.ts";
import { keepTypes } from "./keep-types.ts";
import { removeOpamp, replacedBySupervisor } from "./opamp-extensions.ts";
import { readSource, type SourcePart } from "./read-source.ts";
import { commentScrubber, findSecrets } from "./secrets.ts";
import { toStandardYaml } from "./yaml/go-dialect.ts";
import { areSimilar, extractBase } from "./shared-base.ts";
import { blueprintPath, scalarsOf, type Places } from "./lines.ts";

export type ImageVersion = { distribution: string; target: string };
export type Source = SourcePart & {
  /** Name of the blueprint, the fleet and the sample. */
  name: string;
  /** Files that are merged over this one, in order. */
  overlays?: readonly SourcePart[];
  /** Whether the server has masked the secrets in `text`. */
  isMasked: boolean;
  isEphemeral?: boolean;
  version?: ImageVersion;
  /** Set if the configuration runs on Kubernetes. */
  pods?: PodNames;
  /** Placeholders in `text` that become templates. */
  templates?: readonly TemplatedValue[];
  /** Variables that each host must set, besides those of secrets. */
  variables?: readonly string[];
};
export type ImportOptions = {
  /** Name of the blueprint for what similar sources share. Undefined keeps them separate. */
  base: string | undefined;
  /** The priority of the new fleets. */
  priority: number;
};
/** A secret's position, without its value. `isPart`: the variable replaces only a part of the setting's value. */
export type SecretPlace = {
  source: string;
  line: number | null;
  path: string;
  variable: string;
  asText?: true;
  isPart?: true;
};
/** An `opamp` extension that the import left out. */
export type RemovedExtension = { fleet: string; id: string };
/** An item that the import appended to a list of the original. */
export type Addition = { fleet: string; path: string; value: string };
export type ImportPlan = {
  files: { path: string; text: string; source: string; lines?: Places }[];
  /** `expected` is the original, with the additions, and with references in place of the replaced secrets. */
  fleets: { name: string; source: string; expected: Config; version: ImageVersion | undefined; isEphemeral: boolean }[];
  base: string | undefined;
  secrets: SecretPlace[];
  additions: Addition[];
  removedExtensions: RemovedExtension[];
};

/** The label that moves a host into an imported fleet. No host has it until a user sets it. */
export const IMPORT_LABEL = "imported";

/** Throws ImportRefused. */
export function planImport(sources: readonly Source[], options: ImportOptions): ImportPlan {
  refuseSameNames(sources);
  const drafts = sources.map(draftOf);
  const base = areSimilar(drafts.map(({ expected }) => expected)) ? options.base : undefined;
  if (sources.some(({ name }) => name === base)) {
    throw new ImportRefused(
      `a file and the shared blueprint would both be named ${base}. Pass --base with another name.`,
    );
  }
  const files: ImportPlan["files"] = [];
  if (base !== undefined) {
    for (const { syntax } of drafts) expandAliases(syntax);
    const shared = extractBase(drafts.map(({ syntax, expected }) => ({ map: syntax.root, data: expected })));
    const text = blueprintText(base, undefined, printConfig(shared));
    files.push({
      path: `blueprints/${base}.yaml`,
      text,
      source: `the shared part of ${drafts[0]?.source.label}`,
      lines: drafts[0]?.lines ?? new Map(),
    });
  }
  for (const { source, syntax, places, lines } of drafts) {
    const { name, label } = source;
    const ofSecrets = places.map(({ variable }) => variable);
    const variables = [...new Set([...ofSecrets, ...(source.variables ?? [])])];
    const blueprint = blueprintText(name, base, printConfig(syntax.root, syntax.document));
    files.push(
      { path: `blueprints/${name}.yaml`, text: blueprint, source: label, lines },
      { path: `fleets/${name}.yaml`, text: fleetText(source, options.priority, variables), source: label },
      { path: `samples/agents/${name}.yaml`, text: sampleText(name), source: label },
    );
  }
  return {
    files,
    fleets: drafts.map(({ source, expected }) => ({
      name: source.name,
      source: source.label,
      expected,
      version: source.version,
      isEphemeral: source.isEphemeral === true,
    })),
    base,
    secrets: drafts.flatMap(({ places }) => places),
    additions: drafts.flatMap(({ additions }) => additions),
    removedExtensions: drafts.flatMap(({ source, opamp }) => opamp.map((id) => ({ fleet: source.name, id }))),
  };
}

function refuseSameNames(sources: readonly Source[]): void {
  for (const [name, alike] of Map.groupBy(sources, (source) => source.name)) {
    if (alike.length === 1) continue;
    const labels = alike.map(({ label }) => label).join(" and ");
    throw new ImportRefused(`${labels} would get the same name, ${name}. Import each separately, with --name.`);
  }
}

type Draft = {
  source: Source;
  syntax: ConfigText;
  expected: Config;
  places: SecretPlace[];
  lines: Places;
  additions: Addition[];
  opamp: string[];
};

function draftOf(source: Source): Draft {
  const parts = [source, ...(source.overlays ?? [])];
  const label = parts.map((part) => part.label).join(" + ");
  const { data: whole, earlier, syntax, places: read } = readSource(parts, label);
  const data = removeOpamp(syntax, whole);
  const lines: Places = source.isMasked ? new Map() : read;
  const secrets = findSecrets(data, source.isMasked);
  if (secrets.length > 0) expandAliases(syntax);
  const scalars = scalarsOf(syntax.root);
  const places = secrets.flatMap(({ path, variables, replacement, asText, inexact }) => {
    if (inexact !== undefined) throw refuseSecret(label, placeText(path), inexact, source.isMasked);
    const node = scalars.get(JSON.stringify(path));
    if (node === undefined) throw new ImportRefused(`${label}: quote the keys of ${placeText(path)}`);
    setString(node, replacement);
    const place = lines.get(blueprintPath(path)) ?? {
      source: label,
      line: source.isMasked ? null : syntax.lineOf(node),
    };
    return variables.map((variable): SecretPlace => {
      const isPart = asText !== true && replacement !== `\${env:${variable}}`;
      return { ...place, path: placeText(path), variable, ...(asText && { asText }), ...(isPart && { isPart }) };
    });
  });
  // A comment can repeat a secret that a later file replaced, or that was left out.
  const known = [
    ...secrets,
    ...[...earlier, ...(whole === data ? [] : [whole])].flatMap((config) => findSecrets(config, false)),
  ];
  changeComments(
    syntax.document,
    commentScrubber(parts.map(({ text }) => toStandardYaml(text)).join("\n---\n"), known),
  );
  const texts = keepTypes(syntax);
  for (const { path, replacement } of secrets) texts.set(JSON.stringify(path), replacement);
  const expected = mapLeaves(data, (leaf, path) => texts.get(JSON.stringify(path)) ?? leaf) as Config;
  const additions = excludeOwnLogs(source, syntax, expected);
  respell(syntax);
  const { name, templates = [] } = source;
  insertTemplates(syntax, templates);
  const ofSample = withHostValues(expected, templates, { "host.name": `sample-${name}` });
  return {
    source: { ...source, label },
    syntax,
    expected: ofSample,
    places,
    lines,
    additions,
    opamp: replacedBySupervisor(whole),
  };
}

/** Adds the new pods' own log path to the receivers' `exclude` lists. Mutates `syntax` and `expected`. */
function excludeOwnLogs({ name, pods }: Source, syntax: ConfigText, expected: Config): Addition[] {
  const lists = pods === undefined ? [] : listsThatExclude(expected, pods);
  if (lists.length > 0) expandAliases(syntax);
  return lists.flatMap((path) => {
    const [node, items] = [syntax.root.getIn(path), valueAt(expected, path)];
    if (!isSeq(node) || !Array.isArray(items)) return [];
    const item = new Scalar("");
    setString(item, OWN_LOGS);
    node.items.push(item);
    items.push(OWN_LOGS);
    return [{ fleet: name, path: placeText(path), value: OWN_LOGS }];
  });
}

/** A name such as `123` or `true` needs quotes. */
const quoted = (name: string): string => (/^\d|^(?:true|false|null)$/.test(name) ? `"${name}"` : name);

const head = (kind: string, name: string): string =>
  `apiVersion: ${BRAND.apiVersion}\nkind: ${kind}\nmetadata:\n  name: ${quoted(name)}\nspec:\n`;

const blueprintText = (name: string, base: string | undefined, config: string): string =>
  head("Blueprint", name) +
  (base === undefined ? "" : `  extends: ${quoted(base)}\n`) +
  `  config:\n${config.replace(/(?<=^|\n)(?=[^\n])/g, "    ")}`;

function fleetText({ name, version, isEphemeral }: Source, priority: number, variables: readonly string[]): string {
  const needs = variables.map((variable) => `  #   ${variable}\n`).join("");
  return `${head("Fleet", name)}\
  # No host has this label until you set it in an Inventory or on an enrollment token.
${needs === "" ? "" : `  # Before you do, set these variables in the collector's environment:\n${needs}`}\
  selector:
    matchLabels: {${IMPORT_LABEL}: ${quoted(name)}}
  priority: ${priority}
  blueprint: ${quoted(name)}
${isEphemeral === true ? "  hosts: {ephemeral: true}\n" : ""}\
${version === undefined ? "" : `  version:\n    distribution: ${version.distribution}\n    target: ${version.target}\n`}`;
}

/** The sample has few attributes, so that few other fleets match it. */
const sampleText = (name: string): string => `\
name: ${quoted(name)}
attributes:
  host.name: sample-${name}
tokenLabels: {${IMPORT_LABEL}: ${quoted(name)}}
`;
