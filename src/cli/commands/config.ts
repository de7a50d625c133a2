/** `myrctl config …`: the servers that a person works with. Tokens go in, and never out. */
import type { Command } from "commander";
import { resolve } from "node:path";
import type { Context } from "../command.ts";
import { asToken, type ConnectionOptions } from "../connection.ts";
import { changeContexts, CONTEXT_NAME, readContexts, type Contexts, type StoredContext } from "../contexts.ts";
import { table } from "../output/print.ts";
import { UsageError } from "../usage-error.ts";

const HELP = `
Contexts are kept in $MYRIARCH_CONFIG, else myriarch/myrctl.yaml in $XDG_CONFIG_HOME or ~/.config, readable by you alone.
Options and MYRIARCH_* variables win over the current context.

Examples:
  myrctl config set-context prod --server https://fleet.example.com --token-stdin < token
  myrctl config set-context lab --server https://lab.example.com --token-file ~/lab.token --ca-file ~/lab-ca.pem
  myrctl config use-context prod
  myrctl --context lab get rollouts`;

/** Adds the commands to `program`, whose options name server, token file and CA. */
export function addConfig(program: Command, context: Context): void {
  const config = program
    .command("config")
    .description("servers by name, and which one is meant")
    .addHelpText("after", HELP);
  config
    .command("get-contexts")
    .description("list contexts; tokens are never shown")
    .action(async () => {
      const contexts = await readContexts(context.env);
      const rows = Array.from(contexts.byName, ([name, it]) => rowOf(contexts, name, it));
      const none = `no contexts in ${contexts.file}: myrctl config set-context NAME --server URL --token-file FILE`;
      context.show(rows, (fit) =>
        table(
          rows,
          [
            ["CURRENT", (it) => (it.current ? "*" : "")],
            ["NAME", (it) => it.name],
            ["SERVER", (it) => it.server],
            ["TOKEN", (it) => it.token],
            ["CA", (it) => it.caFile],
          ],
          none,
          fit,
        ),
      );
    });
  config
    .command("current-context")
    .description("print the name of the current context; exit 1 when there is none")
    .action(async () => {
      const { current } = await readContexts(context.env);
      if (current === undefined) context.exitCode(1);
      context.show({ current: current ?? null }, () => current ?? "none: myrctl config use-context NAME");
    });
  config
    .command("use-context")
    .argument("<context>", "its name, as get-contexts shows it")
    .description("make it the one that is meant when nothing else is said")
    .action(async (name: string) => {
      const { byName } = await changeContexts(context.env, (document, now) => {
        mustKnow(now, name);
        document.set("current", name);
      });
      context.show({ current: name }, () => `current context: ${name} (${byName.get(name)?.server})`);
    });
  addChanges(config, program, context);
}

function addChanges(config: Command, program: Command, context: Context): void {
  config
    .command("set-context")
    .argument("<name>", "how you call this server")
    .option("--token-stdin", "read a token from standard input and keep it in the file")
    .option("--use", "make it the current one too")
    .description(
      "make or change a context: --server, --token-file or --token-stdin, --ca-file; the first becomes the current one",
    )
    .action(async (name: string, options: { tokenStdin?: boolean; use?: boolean }) => {
      if (!CONTEXT_NAME.test(name))
        throw new UsageError(`${name} is no name: letters, digits, dot, dash and underscore`);
      const set = await valuesOf(program.opts<ConnectionOptions>(), options.tokenStdin === true, context);
      const { file, current } = await changeContexts(context.env, (document, now) => {
        if (set.server === undefined && !now.byName.has(name))
          throw new UsageError(`a new context needs --server URL, for example https://fleet.example.com`);
        for (const [key, value] of Object.entries(set)) document.setIn(["contexts", name, key], value);
        // one token, not two of which only one counts
        if (set.token !== undefined) document.deleteIn(["contexts", name, "tokenFile"]);
        if (set.tokenFile !== undefined) document.deleteIn(["contexts", name, "token"]);
        if (options.use === true || now.current === undefined) document.set("current", name);
      });
      const which = current === name ? ", the current one" : "";
      context.show({ name, file, current }, () => `context ${name} written to ${file}${which}`);
    });
  config
    .command("delete-context")
    .argument("<context>", "its name, as get-contexts shows it")
    .description(
      "forget a context, and its token if the file holds it; the token itself stays valid until it is revoked",
    )
    .action(async (name: string) => {
      const { current } = await changeContexts(context.env, (document, now) => {
        mustKnow(now, name);
        document.deleteIn(["contexts", name]);
        if (now.current === name) document.delete("current");
      });
      context.show({ name, current: current ?? null }, () => `context ${name} deleted`);
    });
}

function mustKnow({ byName, file }: Contexts, name: string): void {
  if (byName.has(name)) return;
  throw new UsageError(
    `there is no context ${name} in ${file}; there are: ${Array.from(byName.keys()).join(", ") || "none"}`,
  );
}

async function valuesOf(
  { server, tokenFile, caFile }: ConnectionOptions,
  isTokenGiven: boolean,
  context: Context,
): Promise<Partial<StoredContext>> {
  if (isTokenGiven && tokenFile !== undefined) throw new UsageError("give --token-file or --token-stdin, not both");
  const url = server === undefined ? undefined : URL.parse(server);
  if (url === null || (url !== undefined && !["http:", "https:"].includes(url.protocol)))
    throw new UsageError(`${server} is not an http or https URL`);
  return {
    ...(url !== undefined && { server: url.origin }),
    // the file is found again from any folder
    ...(tokenFile !== undefined && { tokenFile: resolve(tokenFile) }),
    ...(caFile !== undefined && { caFile: resolve(caFile) }),
    ...(isTokenGiven && { token: asToken(await context.input(), "standard input") }),
  };
}

/** What may be shown of a context. */
function rowOf({ current }: Contexts, name: string, it: StoredContext) {
  const token = it.token !== undefined ? "kept here" : (it.tokenFile ?? "none");
  return { name, current: name === current, server: it.server, token, caFile: it.caFile ?? null };
}
