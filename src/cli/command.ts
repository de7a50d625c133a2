/** What every command needs: a lazily created API client, output streams and the output format. */
import type { Command } from "commander";
import { createAuthorizedApi } from "../client/authorized.ts";
import type { Api } from "../client/client.ts";
import { followEvents, type StreamNews } from "../client/events.ts";
import { findConnection, type ConnectionOptions } from "./connection.ts";
import type { Validator } from "../git/reader/run-validation.ts";
import { forPeople, type Fit, type Output } from "./output/print.ts";
import { paintFor, type Paint } from "./output/terminal.ts";
import { fetchFor } from "./server-fetch.ts";
import { UsageError } from "./usage-error.ts";
import { safeJson } from "../domain/text/unshown.ts";
import { safeYaml } from "./output/safe-yaml.ts";

export type Context = {
  /** A client for the selected server and token. `timeoutMs` is per request. Rejects with `UsageError`. */
  api: (timeoutMs?: number) => Promise<Api>;
  io: Output;
  env: NodeJS.ProcessEnv;
  /** Reads standard input to its end. */
  input: () => Promise<string>;
  /** Creates a revision validator. The caller closes it. */
  validator: () => Validator;
  /** Adds color if the output allows it. */
  paint: Paint;
  /** The version of myrctl. */
  version: string;
  /** The command that runs this program, for use in hints. */
  self: string;
  /** Streams the selected server's events until `signal` aborts. */
  follow: (signal: AbortSignal) => Promise<AsyncGenerator<StreamNews>>;
  /** The terminal's width in columns. Undefined if the output is not a terminal, so that nothing is truncated. */
  fit: Fit;
  format: () => OutputFormat;
  /** Prints `value` if the output format is JSON or YAML. Otherwise prints the result of `text`. */
  show: (value: unknown, text: (fit: Fit) => string) => void;
  /** Like `show`, for a configuration or a script. The text is printed unchanged unless the output is a terminal. */
  showFile: (value: unknown, text: () => string) => void;
  exitCode: (code: number) => void;
  /** Where the token came from, for error messages. Undefined before the first request. */
  servedBy: () => string | undefined;
};

/** Global options. */
export type Globals = ConnectionOptions & { json?: boolean; o?: OutputFormat };
export const OUTPUT_FORMATS = ["table", "json", "yaml"] as const;
export type OutputFormat = (typeof OUTPUT_FORMATS)[number];

/** `--json` is the older spelling of `-o json`. */
export const formatOf = (program: Command): OutputFormat => {
  const { json, o } = program.opts<Globals>();
  return o ?? (json === true ? "json" : "table");
};

export function contextOf(
  program: Command,
  env: NodeJS.ProcessEnv,
  io: Output,
  validator: () => Validator,
  exitCode: (code: number) => void,
): Context {
  const fit = io.isTerminal === true ? io.columns : undefined;
  let servedBy: string | undefined;
  const marked = forPeople(io);
  const showOn =
    (textOutput: Output): Context["show"] =>
    (value, text) => {
      const format = formatOf(program);
      if (format === "table") textOutput.out(text(fit));
      else io.out(format === "json" ? safeJson(value, 2) : safeYaml(value));
    };
  return {
    io: marked,
    validator,
    exitCode,
    servedBy: () => servedBy,
    paint: paintFor(env, io.isTerminal === true),
    version: program.version() ?? "",
    self: env["npm_command"] === "exec" ? "npx myrctl" : "myrctl",
    env,
    fit,
    input: async () => {
      if (io.input === undefined) throw new UsageError("standard input is not available");
      return io.input();
    },
    api: async (timeoutMs) => {
      const { ca, from, server, token } = await findConnection(program.opts<Globals>(), env);
      servedBy = from;
      return createAuthorizedApi({
        server,
        token,
        ...(timeoutMs !== undefined && { timeoutMs }),
        ...(await fetchFor(server, ca, env)),
      });
    },
    follow: async (signal) => {
      const { ca, server, token } = await findConnection(program.opts<Globals>(), env);
      return followEvents({ server, token, signal, ...(await fetchFor(server, ca, env)) });
    },
    format: () => formatOf(program),
    show: showOn(marked),
    showFile: showOn(io.isTerminal === true ? marked : io),
  };
}

/** Undefined unless `text` is an integer within the bounds. */
export const wholeNumber = (text: string, min: number, max: number): number | undefined => {
  const number = Number(text);
  return /^\d+$/.test(text) && number >= min && number <= max ? number : undefined;
};

/** Parses `--limit`. Throws `UsageError`. */
export function limitOf(text: string, max = 1_000_000): number {
  const limit = wholeNumber(text, 1, max);
  if (limit === undefined) throw new UsageError(`--limit must be a whole number from 1 to ${max}`);
  return limit;
}

/** Parses a repeatable option. */
export const collect = (value: string, before: string[] = []): string[] => [...before, value];
