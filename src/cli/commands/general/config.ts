/** `myrctl config …`: manages contexts. Tokens are stored but never printed. */
import type { Command } from "commander";
import { resolve } from "node:path";
import type { Context } from "../../command.ts";
import { asToken, type ConnectionOptions } from "../../connection.ts";
import { changeContexts, CONTEXT_NAME, readContexts, type Contexts, type StoredContext } from "../../contexts.ts";
import { table } from "../../output/print.ts";
import { UsageError } from "../../usage-error.ts";

const HELP = `
Contexts are stored in $MYRIARCH_CONFIG, or else in myriarch/myrctl.yaml under $XDG_CONFIG_HOME or ~/.config.
Only you can read the file. Options and MYRIARCH_* variables override the current context.

Examples:
  myrctl config set-context prod --server https://fleet.example.com --token-stdin < token
  myrctl config set-context lab --server https://lab.example.com --token-file ~/lab.token --ca-file ~/lab-ca.pem
  myrctl config use-context prod
  myrctl --context lab get rollouts`;

/** `set-context` takes the server, token file and CA file from the global options of `program`. */
export function addConfig(program: Command, context: Context): void {
  const config = program
    .command("config")
    .description("Manage contexts (named servers and their tokens)")
    .addHelpText("after", HELP);
  config
    .command("get-contexts")
    .description("List contexts, without their tokens")
    .action(async () => {
      const contexts = await readContexts(context.env);
      const rows = Array.from(contexts.byName, ([name, it]) => rowOf(contexts, name, it));
      const none = `No contexts in ${contexts.file}. To create one, run: myrctl config set-context NAME --server URL --token-file FILE`;
      context.show(rows, (fit) =>
        table(
          rows,
          [
            ["CURRENT", (it) => (it.current ? "*" : "")],
            ["NAME", (it) => it.name],
            ["SERVER", (it) => it.server],
            ["TOKEN", (it) => (it.token === STORED ? "(stored)" : it.token)],
            ["CA", (it) => it.caFile],
          ],
          none,
          fit,
        ),
      );
    });
  config
    .command("current-context")
    .description("Print the current context; exit 1 if none is set")
    .action(async () => {
      const { current } = await readContexts(context.env);
      if (current === undefined) context.exitCode(1);
      context.show(
        { current: current ?? null },
        () => current ?? "No current context. To set one, run: myrctl config use-context NAME",
      );
    });
  config
    .command("use-context")
    .argument("<context>", "Context name")
    .description("Set the current context")
    .action(async (name: string) => {
      const { byName } = await changeContexts(context.env, (document, now) => {
        mustKnow(now, name);
        document.set("current", name);
      });
      context.show({ current: name }, () => `Switched to context ${name} (${byName.get(name)?.server}).`);
    });
  addChanges(config, program, context);
}

function addChanges(config: Command, program: Command, context: Context): void {
  config
    .command("set-context")
    .argument("<name>", "Context name")
    .option("--token-stdin", "Read a token from standard input and store it in the contexts file")
    .option("--use", "Also make it the current context (automatic if none is set)")
    .description("Create or update a context from --server, --token-file or --token-stdin, and --ca-file")
    .action(async (name: string, options: { tokenStdin?: boolean; use?: boolean }) => {
      if (!CONTEXT_NAME.test(name))
        throw new UsageError(`invalid context name ${name}: use letters, digits, dots, dashes and underscores`);
      const set = await valuesOf(program.opts<ConnectionOptions>(), options.tokenStdin === true, context);
      const { file, current } = await changeContexts(context.env, (document, now) => {
        if (set.server === undefined && !now.byName.has(name))
          throw new UsageError(`a new context needs --server URL, for example https://fleet.example.com`);
        for (const [key, value] of Object.entries(set)) document.setIn(["contexts", name, key], value);
        // A context has either a token or a token file.
        if (set.token !== undefined) document.deleteIn(["contexts", name, "tokenFile"]);
        if (set.tokenFile !== undefined) document.deleteIn(["contexts", name, "token"]);
        if (options.use === true || now.current === undefined) document.set("current", name);
      });
      const which = current === name ? " It is the current context." : "";
      context.show({ name, file, current }, () => `Context ${name} saved to ${file}.${which}`);
    });
  config
    .command("delete-context")
    .argument("<context>", "Context name")
    .description("Delete a context and its stored token; the token stays valid until it is revoked")
    .action(async (name: string) => {
      const { current } = await changeContexts(context.env, (document, now) => {
        mustKnow(now, name);
        document.deleteIn(["contexts", name]);
        if (now.current === name) document.delete("current");
      });
      context.show({ name, current: current ?? null }, () => `Context ${name} deleted.`);
    });
}

function mustKnow({ byName, file }: Contexts, name: string): void {
  if (byName.has(name)) return;
  throw new UsageError(
    `context ${name} not found in ${file}. Available contexts: ${Array.from(byName.keys()).join(", ") || "none"}`,
  );
}

async function valuesOf(
  { server, tokenFile, caFile }: ConnectionOptions,
  isTokenGiven: boolean,
  context: Context,
): Promise<Partial<StoredContext>> {
  if (isTokenGiven && tokenFile !== undefined) throw new UsageError("use --token-file or --token-stdin, not both");
  const url = server === undefined ? undefined : URL.parse(server);
  if (url === null || (url !== undefined && !["http:", "https:"].includes(url.protocol)))
    throw new UsageError(`${server} is not an http or https URL`);
  return {
    ...(url !== undefined && { server: url.origin }),
    // An absolute path works from any folder.
    ...(tokenFile !== undefined && { tokenFile: resolve(tokenFile) }),
    ...(caFile !== undefined && { caFile: resolve(caFile) }),
    ...(isTokenGiven && { token: asToken(await context.input(), "standard input") }),
  };
}

/** The released `-o json` value for a token that is stored in the contexts file. */
const STORED = "kept here";

/** A context without its token. */
function rowOf({ current }: Contexts, name: string, it: StoredContext) {
  const token = it.token !== undefined ? STORED : (it.tokenFile ?? "none");
  return { name, current: name === current, server: it.server, token, caFile: it.caFile ?? null };
}
