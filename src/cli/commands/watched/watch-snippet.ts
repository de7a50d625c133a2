/** `myrctl watch snippet`: the configuration that connects an existing collector. The user's files stay on this machine. */
import { randomBytes, randomUUID } from "node:crypto";
import { readFile, stat, writeFile } from "node:fs/promises";
import { Option, type Command } from "commander";
import { answered, type Api } from "../../../client/client.ts";
import { WATCH_EXTENSION } from "../../../domain/fleet/components.ts";
import { ImportRefused } from "../../../domain/import/refused.ts";
import type { Input } from "../../../domain/import/yaml/parse-input.ts";
import { listText } from "../../../domain/plural.ts";
import { maskEveryValue } from "../../../domain/secrets/yaml.ts";
import { readSnippetBase, SNIPPET_TARGETS, type SnippetTarget } from "../../../domain/watch/snippet-base.ts";
import { supportOfVersion, type Support } from "../../../domain/watch/snippet-support.ts";
import {
  secretVariables,
  watchSnippet,
  type SnippetRequest,
  type WatchSnippet,
} from "../../../domain/watch/snippet.ts";
import { readSecretText, readText } from "../../../files/read.ts";
import { collect, type Context, type Globals } from "../../command.ts";
import { findConnection } from "../../connection.ts";
import { visible } from "../../output/terminal.ts";
import { UsageError } from "../../usage-error.ts";
import { readLabel } from "../access/tokens.ts";
import { askCollector } from "./ask-collector.ts";

type Options = {
  for: SnippetTarget;
  config?: string[];
  out?: string;
  name?: string;
  label?: string[];
  watchTokenFile?: string;
  rawConfig?: boolean;
  collector?: string;
  collectorVersion?: string;
};

const HELP = `
The snippet goes to --out or standard output, and the next steps to standard error. For Kubernetes, the token is only in
those steps. A snippet replaces your list of extensions, so pass --config to keep its entries. Helm and the
Operator require it.

An import needs the exact report: the configuration as written. Old collectors do not start with that setting, so the
snippet has it only if --collector, --collector-version or the image's tag shows that the collector supports it. Secrets
that are written into the configuration, such as header values, can then leave the host, unencrypted over ws://.

Examples:
  myrctl watch snippet --config config.yaml --collector otelcol-contrib --out watch.yaml
  helm get values RELEASE -o yaml | myrctl watch snippet --for helm --config - --out watch.yaml
  myrctl watch snippet --for operator --config collector.yaml --out watch.yaml`;

export function addWatchSnippet(watch: Command, context: Context): void {
  watch
    .command("snippet")
    .description("Create a watch-only token, and print the configuration that connects a collector")
    .addOption(
      new Option("--for <target>", "A configuration file, upstream's Helm chart, or an OpenTelemetryCollector resource")
        .choices(SNIPPET_TARGETS)
        .default("file"),
    )
    .option("--config <file>", "Your configuration, values or resource, or - for standard input (repeatable)", collect)
    .option("--out <file>", "Write the snippet to this file, which a refusal leaves unchanged")
    .option("--collector <path>", "The binary that will run the snippet; it is asked what it supports")
    .addOption(
      new Option("--collector-version <version>", "The oldest upstream release that will run the snippet").conflicts(
        "collector",
      ),
    )
    .option("--raw-config", "Use the exact report even if the collector's version is unknown")
    .option("--no-raw-config", "Do not use the exact report")
    .option("--name <name>", "Name of the new token (default: watch-DATE-RANDOM)")
    .option("--label <key=value...>", "Labels for the collectors that use the new token")
    .option("--watch-token-file <file>", "Use the watch-only token in this file instead of creating one")
    .addHelpText("after", HELP)
    .action(async (options: Options, command: Command) =>
      printSnippet(context, options, command.optsWithGlobals<Globals>()).catch((error: unknown) => {
        throw error instanceof ImportRefused ? new UsageError(error.message) : error;
      }),
    );
}

async function printSnippet(context: Context, options: Options, globals: Globals): Promise<void> {
  if (options.out !== undefined) await refuseOtherFile(options.out);
  if (options.for !== "file" && options.config === undefined)
    throw new UsageError(
      `--for ${options.for} requires --config, so that the snippet keeps your variables and extensions. See the examples in --help.`,
    );
  const base = readSnippetBase(options.for, await readFiles(options.config ?? [], context));
  const secrets = secretVariables(base);
  if (secrets.length > 0 && options.out === undefined)
    throw new UsageError(
      `the snippet would print the secrets in ${visible(listText(secrets))}. Move them to a Secret with valueFrom, or pass --out FILE.`,
    );
  const given = await readGivenToken(options);
  const labels = Object.fromEntries((options.label ?? []).map(readLabel));
  const collector = await supportOf(options, context);
  const api = await context.api();
  const request = {
    target: options.for,
    base,
    instanceUid: randomUUID(),
    collector,
    rawConfig: options.rawConfig,
    file: options.out,
    server: await serverOf(api, globals, context),
  };
  // Validate the request before creating the token, so that a failure leaves no unused token.
  watchSnippet(request);
  const name = options.name ?? defaultName();
  const { token, id } =
    given ?? (await answered(api.POST("/api/v1/tokens/enrollment", { body: { name, labels, watchOnly: true } })));
  const snippet = watchSnippet(request, token);
  if (options.out !== undefined) await save(options.out, snippet.content, id === undefined ? undefined : name);
  const content = secrets.length === 0 ? snippet.content : maskEveryValue(snippet.content);
  context.showFile(
    { for: options.for, ...snippet, content, token, ...(id !== undefined && { tokenId: id, tokenName: name }) },
    () => {
      if (id !== undefined) context.io.err(`Created watch-only token ${name} (${id}). It cannot be shown again.`);
      context.io.err(stepsText(snippet, hintsOf(options, snippet), context.self));
      return options.out === undefined ? snippet.content.trimEnd() : `\nWrote the snippet to ${options.out}.`;
    },
  );
}

/** `--out` replaces only an earlier snippet, so that a slip does not destroy a collector's configuration. */
async function refuseOtherFile(file: string): Promise<void> {
  const isFile = (await stat(file).catch(() => undefined))?.isFile() === true;
  const text = isFile ? await readFile(file, "utf8").catch(() => undefined) : "";
  if (text === undefined) throw new UsageError(`--out ${file} exists, and cannot be read. Choose another file.`);
  if (text.trim() === "" || (text.includes(WATCH_EXTENSION) && !/\b(?:receivers|pipelines)"?:/.test(text))) return;
  throw new UsageError(`--out ${file} exists, and is not a watch snippet. Choose another file.`);
}

/** Writes in place, so that an existing file keeps the owner and mode with which a collector reads it. */
async function save(file: string, content: string, newToken: string | undefined): Promise<void> {
  await writeFile(file, content).catch(({ message }: Error) => {
    const unused = newToken === undefined ? "" : `. The new token ${newToken} is unused, so revoke it.`;
    throw new UsageError(`cannot write --out ${file}: ${message}${unused}`);
  });
}

/** Never looks for a binary on its own: a collector on this machine says nothing about the host that gets the snippet. */
async function supportOf({ collector, collectorVersion }: Options, { env }: Context): Promise<Support | undefined> {
  if (collector !== undefined) return await askCollector(collector, env);
  return collectorVersion === undefined ? undefined : supportOfVersion(collectorVersion);
}

function hintsOf({ config, collector, collectorVersion, rawConfig }: Options, { isExact }: WatchSnippet): string[] {
  const isUndecided = !isExact && (collector ?? collectorVersion ?? rawConfig) === undefined;
  return [
    ...(isUndecided ? ["For an exact report, pass --collector BINARY or --collector-version VERSION."] : []),
    ...(isExact && rawConfig === undefined
      ? ["With --no-raw-config, header values stay on the host, but you cannot import the report."]
      : []),
    ...(config === undefined ? ["With --config FILE, this command merges the lists for you."] : []),
  ];
}

const defaultName = (): string =>
  `watch-${new Date().toISOString().slice(0, 10).replaceAll("-", "")}-${randomBytes(3).toString("hex")}`;

/** Commands are not indented, because one of them has a here-document. */
function stepsText({ warnings, steps }: WatchSnippet, hints: readonly string[], self: string): string {
  const all = [...steps, { text: "See the collectors.", command: `${self} watch report` }];
  return [
    ...warnings.map((warning) => `Warning: ${warning}`),
    ...hints,
    ...all.flatMap(({ text, command }, index) => ["", `${index + 1}. ${text}`].concat(command ?? [])),
  ].join("\n");
}

async function readFiles(files: readonly string[], context: Context): Promise<Input[]> {
  const read = async (file: string): Promise<Input> => {
    if (file !== "-") return { label: file, text: await readText(file.replace(/^file:/, "")) };
    const text = await context.input();
    // Empty input usually means that the piped command failed.
    if (text.trim() === "") throw new Error("standard input is empty");
    return { label: "standard input", text };
  };
  return await Promise.all(
    files.map((file) =>
      read(file).catch((error: Error) => {
        throw new UsageError(`cannot read --config ${file}: ${error.message}`);
      }),
    ),
  );
}

/** The errors do not repeat the path, because a token may have been passed in its place. */
async function readGivenToken({
  watchTokenFile,
  name,
  label,
}: Options): Promise<{ token: string; id?: never } | undefined> {
  if (watchTokenFile === undefined) return undefined;
  if (name !== undefined || label !== undefined)
    throw new UsageError("--name and --label describe a new token, so they exclude --watch-token-file");
  const text = await readSecretText(watchTokenFile).catch(({ code }: NodeJS.ErrnoException) => {
    throw new UsageError(`the file named by --watch-token-file cannot be read (${code})`);
  });
  if (/^myr_enroll_[\w-]+$/.test(text.trim())) return { token: text.trim() };
  throw new UsageError(
    "--watch-token-file must contain a token from: myrctl tokens create enrollment NAME --watch-only",
  );
}

/**
 * The server's URL and CA for the snippet. A server behind a proxy does not know its CA, so this falls back to the CA
 * that myrctl trusts for the same address.
 */
async function serverOf(api: Api, globals: Globals, { env }: Context): Promise<SnippetRequest["server"]> {
  const { server: url, ca } = (await answered(api.GET("/api/v1/tokens/enrollment/snippet"))).enroll;
  const own = await findConnection(globals, env);
  if (ca !== undefined || own.ca === undefined || own.server !== new URL(url).origin) return { url, ca };
  // Copy only the certificates, because the file could also contain a private key.
  const certificates = own.ca.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return { url, ca: `${certificates.join("\n")}\n`, mayBePublic: true };
}
