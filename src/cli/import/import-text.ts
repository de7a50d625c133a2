/** What `myrctl import` reports. */
import type { LeftOut } from "../../domain/import/kubernetes/extract.ts";
import type { Addition, ImageVersion, RemovedExtension, SecretPlace } from "../../domain/import/plan-import.ts";
import { AS_TEXT } from "../../domain/import/keep-types.ts";
import { WATCH_EXTENSION } from "../../domain/fleet/components.ts";
import type { Step } from "../../domain/explain/explain-watched.ts";
import type { HostValue } from "../../domain/import/watched-group.ts";
import { listText } from "../../domain/plural.ts";
import type { Fit } from "../output/print.ts";
import { stepsText } from "../output/steps-text.ts";
import { visible } from "../output/terminal.ts";

export type WatchedImport = {
  group: string;
  hosts: number;
  /** Values that differ between the hosts. */
  hostValues: HostValue[];
  removedExtensions: string[];
  noVersionBecause: string | null;
  /** How to move the hosts into the fleet. */
  steps: Step[];
};

/** The output of `-o json`. */
export type ImportReport = {
  folder: string;
  written: boolean;
  files: string[];
  base: string | null;
  fleets: { name: string; source: string; label: string; version?: ImageVersion; ephemeral?: boolean }[];
  secrets: SecretPlace[];
  additions?: Addition[];
  removedExtensions?: RemovedExtension[];
  fromAgent: boolean;
  watched?: WatchedImport;
  /** The agent reports its configuration as written. Otherwise the source is what the server sent to the agent. */
  fromRawReport?: true;
  /** Always empty, because a report that omits settings is refused. */
  missing: string[];
  leftOut: LeftOut[];
  /** `file` and `line` are in the repository; `source` is the same place in the input. */
  warnings: { file: string; line: number; code: string; message: string; hint?: string; source: string | null }[];
  originalsInFolder: string[];
};

const list = (title: string, items: readonly string[]): string[] =>
  items.length === 0 ? [] : [[title, ...items.map((item) => `  ${item}`)].map(visible).join("\n")];

function originalOf({ fromAgent, fromRawReport, watched }: ImportReport, source: string): string {
  if (!fromAgent) return source;
  if (fromRawReport !== true) return `the configuration that the server sent to ${source}`;
  return `the configuration of ${source} as written${watched === undefined ? ", without the supervisor's additions" : ""}`;
}

function provenLines(report: ImportReport): string[] {
  const { fleets, secrets, watched, additions = [], removedExtensions = [] } = report;
  return fleets.map(({ name, source }) => {
    const isChanged = secrets.some((secret) => fleets.length === 1 || secret.source === source);
    const exceptions = [
      ...((watched?.hostValues.length ?? 0) > 0 ? ["host values"] : []),
      ...(isChanged ? ["secrets"] : []),
      ...(additions.some(({ fleet }) => fleet === name) ? ["additions"] : []),
      ...(removedExtensions.some(({ fleet }) => fleet === name) ? ["opamp extensions"] : []),
    ];
    const except = exceptions.length === 0 ? "" : `, except for the ${listText(exceptions)} below`;
    return `Fleet ${name} renders equal to ${originalOf(report, source)}${except}.`;
  });
}

function watchedSections({ hostValues, noVersionBecause }: WatchedImport): string[] {
  const lines = (mustBeSet: boolean): string[] =>
    hostValues
      .filter((it) => it.mustBeSet === mustBeSet)
      .flatMap(({ name, replacement, paths }) => paths.map((path) => `${path}  ${name} is ${replacement}`));
  return [
    ...list("These values were one host's own. Each host now gets its own:", lines(false)),
    ...list("These values were one host's own. Set the variables on each host before it joins the fleet:", lines(true)),
    ...(noVersionBecause === null
      ? []
      : [visible(`The fleet has no version, so it manages only the configuration: ${noVersionBecause}.`)]),
  ];
}

const VALIDATE = "Validate the repository with the hosts' collector binary.";
const HIDDEN_VALUES =
  "The server does not know these secrets. Each variable needs the text that the host's configuration has in its place, " +
  "including a prefix such as Bearer that the blueprint lacks. " +
  'A collector also hides an empty value. For one of those, set no variable, and write "" in the blueprint.';
const PARTS =
  "A variable marked (part) takes only the secret inside a longer value, such as the password in a URL. The blueprint shows the text around it.";
const OTHER_SERVER =
  "If one of these reports to another server, that server loses each host that joins the fleet. To keep reporting to it, " +
  "add the extension to the blueprint with a name such as opamp/other. The name opamp belongs to the supervisor.";

function secretNotes({ secrets, fromAgent }: ImportReport): string[] {
  const asText = `${AS_TEXT} after a variable keeps a value such as 0123 a string. Leave KEEP_AS_TEXT unset.`;
  return [
    ...(fromAgent && secrets.length > 0 ? [HIDDEN_VALUES] : []),
    ...(secrets.some((it) => it.isPart) ? [PARTS] : []),
    ...(secrets.some((it) => it.asText) ? [asText] : []),
  ];
}

const opampSections = ({ fleets, removedExtensions = [] }: ImportReport): string[] => [
  ...list(
    "Left out, because the supervisor connects a managed collector:",
    removedExtensions.map(({ fleet, id }) => (fleets.length === 1 ? id : `${fleet}: ${id}`)),
  ),
  ...(removedExtensions.some(({ id }) => id !== WATCH_EXTENSION) ? [OTHER_SERVER] : []),
];

function nextSections({ folder, fleets, written, watched }: ImportReport, self: string, fit: Fit): string[] {
  const validate = `${self} validate ${folder}`;
  if (watched !== undefined) {
    const steps = [{ text: VALIDATE, command: `${validate} --collector BINARY` }, ...watched.steps];
    return written ? [stepsText("To move the group's hosts into the fleet:", steps, fit)] : [];
  }
  return [
    ...list(
      "A host joins a new fleet only when it has the fleet's label, from an Inventory or its enrollment token:",
      fleets.map(({ label }) => label),
    ),
    ...(written ? list("Next step:", [validate]) : []),
  ];
}

export function importText(report: ImportReport, self: string, fit?: Fit): string {
  const { folder, fleets, secrets, watched, additions = [] } = report;
  return [
    ...list(report.written ? `Wrote to ${folder}:` : `Would write to ${folder}:`, report.files),
    provenLines(report).map(visible).join("\n"),
    ...(watched === undefined ? [] : watchedSections(watched)),
    ...opampSections(report),
    ...list(
      "Added, so that the new pods do not read their own logs:",
      additions.map(({ fleet, path, value }) => `${fleet}: ${path}  ${value}`),
    ),
    ...list(
      watched === undefined ? "Versions, taken from the images:" : "Version, as the hosts report it:",
      fleets.flatMap(({ name, version }) =>
        version === undefined ? [] : `${name}: ${version.distribution} ${version.target}`,
      ),
    ),
    ...list(
      "Declared ephemeral, so that a pod that is gone delays no rollout:",
      fleets.filter(({ ephemeral }) => ephemeral).map(({ name }) => name),
    ),
    ...list(
      "Left out. Give the new pods what they need of this:",
      report.leftOut.flatMap(({ file, line, object, parts }) => [
        `${file}:${line}  ${parts.length === 0 ? object : `of ${object}:`}`,
        ...parts.map((part) => `  - ${part}`),
      ]),
    ),
    ...list(
      "These secrets were replaced. Set the variables on each host before it joins the fleet:",
      secrets.map(
        ({ source, line, path, variable, asText, isPart }) =>
          `${source}${line === null ? "" : `:${line}`}  ${path}  \${env:${variable}}${asText ? AS_TEXT : ""}${isPart ? " (part)" : ""}`,
      ),
    ),
    ...secretNotes(report),
    ...list(
      "Warnings:",
      report.warnings.flatMap(({ file, line, code, message, hint, source }) => [
        `${file}:${line}  ${message} (${code})${source === null ? "" : `; from ${source}`}`,
        ...(hint === undefined ? [] : [`  hint: ${hint}`]),
      ]),
    ),
    ...list(`Move these originals out of ${folder} before you commit:`, report.originalsInFolder),
    ...nextSections(report, self, fit),
  ].join("\n\n");
}
