/** Computes shell completions from the command definitions, and resource names from the server. */
import type { Argument, Command, Option } from "commander";
import { KINDS, kindOf } from "./kinds.ts";
import { readContexts } from "../../contexts.ts";
import type { Context } from "../../command.ts";

/** A shell inserts `value`, and may show `about`. */
export type Candidate = { value: string; about: string };

/** The position of the word being completed. */
type Place = {
  command: Command;
  /** Words that are neither commands nor options. */
  operands: string[];
  /** Set if the word being completed is the value of this option. */
  option: Option | undefined;
};

/** Short, because the user is waiting at the prompt. */
const SERVER_MS = 1_500;

/** Returns the candidates that start with the last word. `words` excludes the program's name. */
export async function complete(program: Command, words: readonly string[], context: Context): Promise<Candidate[]> {
  const last = words.at(-1) ?? "";
  const place = placeOf(program, words.slice(0, -1));
  // Parse --context and similar options, which select the server.
  program.parseOptions(words.slice(0, place.option === undefined ? -1 : -2));
  const all = await candidatesAt(place, last, program, context);
  return all.filter(({ value }) => value.startsWith(last));
}

function placeOf(program: Command, words: readonly string[]): Place {
  let command = program;
  let operands: string[] = [];
  let option: Option | undefined;
  for (const word of words) {
    if (option !== undefined) {
      option = undefined;
      continue;
    }
    if (word.startsWith("-")) {
      const found = optionsOf(command, program).find(({ long, short }) => long === word || short === word);
      option = found !== undefined && (found.required || found.optional) ? found : undefined;
      continue;
    }
    const child = operands.length === 0 ? command.commands.find((it) => isCalled(it, word)) : undefined;
    if (child === undefined) operands.push(word);
    else [command, operands] = [child, []];
  }
  return { command, operands, option };
}

const isCalled = (command: Command, word: string): boolean =>
  command.name() === word || command.aliases().includes(word);
const optionsOf = (command: Command, program: Command): Option[] =>
  [...command.options, ...(command === program ? [] : program.options)].filter(({ hidden }) => !hidden);

async function candidatesAt(
  { command, operands, option }: Place,
  last: string,
  program: Command,
  context: Context,
): Promise<Candidate[]> {
  if (option !== undefined)
    return option.argChoices?.map(plainly) ?? (await namesFor(option.attributeName(), [], context)).map(plainly);
  if (last.startsWith("-"))
    return optionsOf(command, program).map(({ long, short, description }) => ({
      value: long ?? short ?? "",
      about: description,
    }));
  const children = command.createHelp().visibleCommands(command);
  if (children.length > 0 && operands.length === 0)
    return children.map((child) => ({ value: child.name(), about: child.summary() || child.description() }));
  const argument = argumentAt(command, operands.length);
  if (argument === undefined) return [];
  return argument.argChoices?.map(plainly) ?? (await namesFor(argument.name(), operands, context)).map(plainly);
}

const plainly = (value: string): Candidate => ({ value, about: "" });
function argumentAt({ registeredArguments: all }: Command, index: number): Argument | undefined {
  const last = all.at(-1);
  return all[index] ?? (last?.variadic === true ? last : undefined);
}

/** Completion values for an argument or option name. Empty for free text. */
async function namesFor(called: string, operands: readonly string[], context: Context): Promise<string[]> {
  const ofKind = async (kind: string): Promise<string[]> => kindOf(kind).complete(await context.api(SERVER_MS));
  switch (called) {
    case "kind":
      return KINDS.map(({ names }) => names[operands.length === 0 ? 1 : 0]);
    case "name":
      return operands.length === 0 ? [] : ofKind(operands[0] ?? "");
    case "context":
      return Array.from((await readContexts(context.env)).byName.keys());
    case "rollout":
    case "fleet":
      return ofKind(called);
    case "fleet-or-rollout":
      return (await Promise.all(["fleet", "rollout"].map(ofKind))).flat();
    case "host":
      return ofKind("agent");
    case "node":
      return ofKind("depot");
    case "artifact":
      return ofKind("artifact");
    case "distribution":
      return distinct((await ofKind("release")).map((it) => it.split("/")[0] ?? ""));
    case "version":
      return distinct((await ofKind("release")).map((it) => it.split("/")[1] ?? ""));
    default:
      return [];
  }
}

const distinct = (names: readonly string[]): string[] => Array.from(new Set(names));
