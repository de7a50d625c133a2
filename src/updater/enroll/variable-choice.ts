/** The options of `enroll` that set the collector's variables. No error repeats a word that could be a value. */
import { TOKEN_VARIABLE } from "../../domain/agents/enrollment-snippet.ts";
import { readVariables, VARIABLE_NAME, type VariableChanges } from "../../domain/agents/environment-file.ts";
import { CannotStart } from "../disk/host-folder.ts";

export type VariableOptions = { env?: string[]; unsetEnv?: string[] };

/** Upstream's unit takes the supervisor's arguments from `OPAMP_OPTIONS`. */
const RESERVED = [TOKEN_VARIABLE, "OPAMP_OPTIONS"];

/** `files` are the contents of the `--env-file` files, which `--env` overrides. Throws `CannotStart`. */
export function variableChoice(
  { env: names = [], unsetEnv = [] }: VariableOptions,
  files: readonly string[],
  environment: NodeJS.ProcessEnv,
): VariableChanges {
  const changes = new Map<string, string | undefined>();
  for (const { variables, problems } of files.map(readVariables)) {
    if (problems.length > 0) throw new CannotStart(`--env-file: ${problems.join("; ")}`);
    for (const [name, value] of variables) changes.set(name, value);
  }
  if (![...names, ...unsetEnv].every((name) => VARIABLE_NAME.test(name)))
    throw new CannotStart("--env and --unset-env take only a name, because other users can read a command line");
  for (const name of names) {
    const shown = /^[A-Z_]+$/.test(name) ? name : "a variable";
    if (!environment[name])
      throw new CannotStart(`--env: ${shown} is empty or not exported. With sudo, use --preserve-env=NAME`);
    changes.set(name, environment[name]);
  }
  for (const name of unsetEnv) {
    if (changes.get(name) !== undefined) throw new CannotStart(`${name} cannot be both set and unset`);
    changes.set(name, undefined);
  }
  const reserved = RESERVED.find((name) => changes.has(name));
  if (reserved !== undefined) throw new CannotStart(`${reserved} belongs to the supervisor and cannot be changed here`);
  return changes;
}
