/**
 * Summarizes why `otelcol validate` failed, for the report to the server. The output may quote secrets, so only the kind of
 * failure and the names of components leave the host.
 */

const NAME = String.raw`[\w./-]{1,100}`;
const SECTION = "(receivers|processors|exporters|connectors|extensions)";

const KINDS: readonly (readonly [pattern: RegExp, cause: string])[] = [
  [/permission denied|access is denied/i, "the supervisor's account has no permission to read a required file"],
  [/no such file or directory|cannot find the (?:file|path)/i, "a required file does not exist"],
  [/has invalid keys/, "the configuration has settings that this version does not support"],
  [/feature ?gate/i, "a feature gate is missing, unknown or can no longer be changed"],
  [
    /unknown flag|flag provided but not defined/,
    "this version does not support an argument in the supervisor's agent.args",
  ],
  [/which is not configured/, "a pipeline or the service uses a component that is not defined"],
];

export type ValidationCause = {
  /** Components that the collector says it lacks, as `receivers/kafka`. */
  unknown: string[];
  /** Undefined when the output is not recognized. */
  summary: string | undefined;
};

export function validationCause(output: string): ValidationCause {
  const types = output.matchAll(new RegExp(`'${SECTION}':? unknown type: "(${NAME})"`, "g"));
  const unknown = [...new Set(Array.from(types, ([, section, type]) => `${section}/${type}`))].toSorted();
  const kind = KINDS.find(([pattern]) => pattern.test(output))?.[1];
  const [, section, id] =
    new RegExp(`'${SECTION}':? error reading configuration for "(${NAME})"`).exec(output) ??
    new RegExp(`${SECTION}::(${NAME})`).exec(output) ??
    [];
  if (id === undefined) return { unknown, summary: kind };
  return { unknown, summary: `${section}/${id}: ${kind ?? "its settings are invalid"}` };
}
