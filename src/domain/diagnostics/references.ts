/** The variables and files that a configuration needs from its host. A reference is `env:NAME` or `file:PATH`. */
import { isMap } from "../agents/config-compare.ts";
import type { ReferenceReport } from "./wire.ts";

/** `$$` is a literal dollar sign. A variable with a default is skipped as a whole, including references in the default. */
const EXPRESSION =
  /\$\$|\$\{(?:env:)?\w+:-(?:[^{}]|\{[^{}]*\})*\}|\$\{(?:env:)?([A-Za-z_]\w*)\}|\$\{file:([^${}\p{Cc}]+)\}/gu;

/**
 * The sorted, unique references in `config`, which is parsed YAML. For nested references, only the innermost one is
 * returned.
 */
export function referencesOf(config: unknown): string[] {
  const references = matchesOf(config, EXPRESSION).flatMap(([, name, path]) => {
    if (name !== undefined) return `env:${name}`;
    return path === undefined ? [] : `file:${path}`;
  });
  return [...new Set(references)].toSorted();
}

/** The names of all variables in `config`, also of those with a default. */
export const variablesOf = (config: unknown): string[] => [
  ...new Set(matchesOf(config, /\$\{(?:env:)?(\w+)(?:\}|:-)/g).map(([, name = ""]) => name)),
];

function matchesOf(value: unknown, pattern: RegExp): RegExpExecArray[] {
  if (Array.isArray(value) || isMap(value)) return Object.values(value).flatMap((it) => matchesOf(it, pattern));
  return typeof value === "string" && value.includes("${") ? [...value.matchAll(pattern)] : [];
}

export const filesOf = (references: readonly string[]): string[] =>
  references.flatMap((it) => (it.startsWith("file:") ? it.slice("file:".length) : []));

/** The collector treats an empty variable like an unset one. */
export const hasValue = (value: string | undefined): boolean => value !== undefined && value.trim() !== "";

export const asWritten = (reference: string): string => `\${${reference}}`;

/** `needs_reload`: the variable is in the host's file, but the supervisor started without it. */
export const REFERENCE_STATES = ["resolved", "missing", "empty", "unreadable", "needs_reload", "unknown"] as const;
export type ReferenceState = (typeof REFERENCE_STATES)[number];

export function stateOf(reference: string, report: ReferenceReport | null): ReferenceState {
  const name = reference.slice(reference.indexOf(":") + 1);
  if (report === null) return "unknown";
  if (reference.startsWith("file:")) {
    if (report.readableFiles.includes(name)) return "resolved";
    if (report.unreadableFiles?.includes(name) === true) return "unreadable";
    return report.missingFiles.includes(name) ? "missing" : "unknown";
  }
  if (report.variables === null) return "unknown";
  if (report.variables.includes(name)) return "resolved";
  if (report.afterReload.includes(name)) return "needs_reload";
  return report.emptyVariables?.includes(name) === true ? "empty" : "missing";
}

/** `restarts`: the change restarts the supervisor, which then loads the host's file. */
export type AddedReferences = { added: readonly string[]; restarts: boolean };

export const unresolvedOf = ({ added, restarts }: AddedReferences, report: ReferenceReport | null): string[] =>
  added.filter((reference) => {
    const state = stateOf(reference, report);
    return state === "needs_reload" ? !restarts : state !== "resolved" && state !== "unknown";
  });
