/** Option parsing and usage errors for all chaos commands. */
import { parseArgs, type ParseArgsConfig } from "node:util";

/** The exit code for a usage error. */
export const EXIT_USAGE = 2;

type Known = NonNullable<ParseArgsConfig["options"]>;
export type Values<O extends Known> = ReturnType<typeof parseArgs<{ args: string[]; options: O }>>["values"];
type Part<O extends Known> = {
  options: O;
  /** Options that must be positive integers, if given. */
  numbers: readonly (keyof O & string)[];
  usage: string;
  /** Additional validation. */
  problemOf?: (values: Values<O>) => string | undefined;
};

/** Prints a usage error and returns undefined if the options are invalid. */
export function readOptions<const O extends Known>(args: readonly string[], part: Part<O>): Values<O> | undefined {
  try {
    const { values } = parseArgs<{ args: string[]; options: O }>({ args: [...args], options: part.options });
    const problem = wrongNumber(values, part.numbers) ?? part.problemOf?.(values);
    if (problem === undefined) return values;
    console.error(`${problem}\n${part.usage}`);
  } catch (error) {
    console.error(`${(error as Error).message}\n${part.usage}`);
  }
  return undefined;
}

function wrongNumber(values: object, numbers: readonly string[]): string | undefined {
  const wrong = Object.entries(values).find(
    ([name, value]: [string, unknown]) => numbers.includes(name) && !(typeof value === "string" && WHOLE.test(value)),
  );
  return wrong === undefined ? undefined : `--${wrong[0]} must be a whole number above 0`;
}
const WHOLE = /^[1-9]\d*$/;

/**
 * Catches SIGINT and SIGTERM so that runs can clean up. The returned function names the signal, once one has arrived.
 */
export function endsBySignal(): () => string | undefined {
  let stopped: string | undefined;
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => (stopped ??= `ended by ${signal}`));
  return () => stopped;
}
