/** `myrctl get` and `myrctl describe`: one way to look at every kind of thing. */
import type { Command } from "commander";
import { limitOf, type Context } from "../command.ts";
import { KINDS, kindOf } from "./kinds.ts";
import { table } from "../output/print.ts";
import { UsageError } from "../usage-error.ts";

const HELP = `
Kinds: ${KINDS.map(({ names: [plural, , ...short] }) => [plural, ...short].join(" or ")).join(", ")}.

Examples:
  myrctl get agents                  every collector
  myrctl get rollout edge/9          one row
  myrctl get fleets -o json          for programs
  myrctl describe rollout edge/9     state, why, what comes next, waves, causes, controls
  myrctl describe rollout edge/9/web-1   one of its targets, with every attempt`;

/** Adds the commands to `program`. */
export function addGet(program: Command, context: Context): void {
  program
    .command("get")
    .argument("[kind]", "what to list; without it: which kinds there are")
    .argument("[name]", "only this one")
    .option("--limit <n>", "at most so many", "10000")
    .description("list things of a kind, or show one of them as a row")
    .addHelpText("after", HELP)
    .action(async (kind: string | undefined, name: string | undefined, { limit }: { limit: string }) => {
      if (kind === undefined) return showKinds(context);
      await kindOf(kind).get(context, name, limitOf(limit));
    });
  program
    .command("describe")
    .argument("<kind>", "what it is")
    .argument("<name>", "which one")
    .description("everything about one thing: state and why first, then where it comes from")
    .addHelpText("after", HELP)
    .action(async (kind: string, name: string) => {
      const { describe, names } = kindOf(kind);
      if (describe === undefined)
        throw new UsageError(`a row says all there is of a ${names[1]}: myrctl get ${names[1]} ${name}`);
      await describe(context, name);
    });
}

function showKinds(context: Context): void {
  const rows = KINDS.map(({ names: [plural, singular, ...short], describe }) => ({
    kind: plural,
    names: [singular, ...short],
    described: describe !== undefined,
  }));
  context.show(rows, (fit) =>
    table(
      rows,
      [
        ["KIND", (it) => it.kind],
        ["ALSO", (it) => it.names.join(", ")],
        ["DESCRIBE", (it) => (it.described ? "yes" : "a row is everything")],
      ],
      "",
      fit,
    ),
  );
}
