/** myrctl: its commands, and which exit code says what. */
import { Command, CommanderError, Option } from "commander";
import { createJudge, DEFAULT_BUDGET, type Judge } from "../git/reader/run-validation.ts";
import { addAgents } from "./commands/agents.ts";
import { addArtifacts } from "./commands/artifact/artifacts.ts";
import { addAudit } from "./commands/audit.ts";
import { ApiProblem, NoAnswer } from "../client/client.ts";
import { addCompletion } from "./commands/completion.ts";
import { contextOf, OUTPUT_FORMATS } from "./command.ts";
import { addConfig } from "./commands/config.ts";
import { UsageError } from "./usage-error.ts";
import { addDepots } from "./commands/artifact/depots.ts";
import { addDiff } from "./repo/diff.ts";
import { addExplain } from "./commands/explain.ts";
import { addControls } from "./commands/controls.ts";
import { addFleets } from "./commands/fleets.ts";
import { addFreezes } from "./commands/freezes.ts";
import { addGet } from "./commands/get.ts";
import { addGitops } from "./commands/gitops.ts";
import { addNotices } from "./commands/notices.ts";
import { addNotifications } from "./commands/notifications.ts";
import type { Output } from "./output/print.ts";
import { addInit } from "./repo/init.ts";
import { addPlan } from "./commands/plan.ts";
import { addRender } from "./repo/render.ts";
import { addReleases } from "./commands/artifact/releases.ts";
import { addRollouts } from "./commands/rollouts.ts";
import { addSchema } from "./repo/schema.ts";
import { addSessions } from "./commands/sessions.ts";
import { addTokens } from "./commands/tokens.ts";
import { addUpload } from "./commands/artifact/upload.ts";
import { addValidate } from "./repo/validate.ts";

const EXIT = { done: 0, refused: 1, usage: 2, noAnswer: 3 } as const;

const EXIT_HELP = `
Which server, as whom: --server and --token-file, else --context, else MYRIARCH_SERVER and MYRIARCH_TOKEN_FILE, else the
current context (myrctl config), else what a running quickstart left in .myriarch/cli.json (or $MYRIARCH_DATA/cli.json).
Exit codes: 0 done, 1 refused by the server or found wrong, 2 wrong use, 3 no answer (repeating is safe).`;

/** Runs one command line (without node and program). Never throws; resolves to the exit code. */
export async function runMyrctl(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
  io: Output,
  version: string,
  judge = (): Judge => createJudge(DEFAULT_BUDGET),
): Promise<number> {
  let exitCode: number = EXIT.done;
  const program = new Command("myrctl")
    .description("The command line of Myriarch for people and CI.")
    .version(version)
    .option("--server <url>", "the server, for example https://fleet.example.com")
    .option("--token-file <file>", "file with an API token")
    .option("--ca-file <file>", "certificates in PEM that are trusted besides the system's")
    .option("--context <name>", "this context instead of the current one")
    .addOption(new Option("-o <format>", "what to print").choices(OUTPUT_FORMATS))
    .option("--json", "the same as -o json")
    .addHelpText("after", EXIT_HELP)
    .configureOutput({ writeOut: (text) => io.out(text.trimEnd()), writeErr: (text) => io.err(text.trimEnd()) })
    .exitOverride();
  const context = contextOf(program, env, io, judge, (code) => {
    exitCode = code;
  });
  const own = [addConfig, addCompletion];
  const repository = [addInit, addValidate, addRender, addDiff, addSchema];
  const server = [
    addGet,
    addControls,
    addFreezes,
    addAgents,
    addExplain,
    addFleets,
    addRollouts,
    addGitops,
    addPlan,
    addArtifacts,
    addDepots,
    addUpload,
    addReleases,
    addNotices,
    addNotifications,
    addTokens,
    addSessions,
    addAudit,
  ];
  for (const add of [...server, ...repository, ...own]) add(program, context);
  inherit(program);
  try {
    await program.parseAsync(argv, { from: "user" });
    return exitCode;
  } catch (error) {
    return explain(error, io, context.servedBy());
  }
}

/** Subcommands end by error and write like the program. */
function inherit(command: Command): void {
  for (const child of command.commands) {
    child.copyInheritedSettings(command);
    inherit(child);
  }
}

/** What to do about a refusal, where its own text cannot know: it does not know who asked by what. */
const ADVICE: Readonly<Record<string, (from: string) => string>> = {
  unauthenticated: (from) =>
    `the token of ${from} is unknown here, revoked or expired; an admin makes another: myrctl tokens create api NAME --role ROLE`,
  forbidden: (from) => `you asked as ${from}; an admin's or operator's token may`,
};

function explain(error: unknown, io: Output, servedBy: string | undefined): number {
  // commander has written help or its own message already
  if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.done : EXIT.usage;
  if (error instanceof UsageError) {
    io.err(`myrctl: ${error.message}`);
    return EXIT.usage;
  }
  if (error instanceof ApiProblem) {
    const { code, detail, status, requestId, issues = [] } = error.problem;
    io.err(`myrctl: ${detail} (${code}, request ${requestId})`);
    for (const issue of issues) io.err(`  ${issue.path}: ${issue.message}`);
    const advice = ADVICE[code]?.(servedBy ?? "the token");
    if (advice !== undefined) io.err(`  ${advice}`);
    return status >= 500 ? EXIT.noAnswer : EXIT.refused;
  }
  if (error instanceof NoAnswer) {
    io.err(`myrctl: ${error.message}`);
    return EXIT.noAnswer;
  }
  if (error instanceof TypeError && servedBy !== undefined) {
    io.err(`myrctl: the server's answer is not what this version of myrctl knows (${error.message})`);
    io.err("  use the myrctl of the server's own release; -o json shows the answer as it came");
    return EXIT.noAnswer;
  }
  io.err(`myrctl: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`);
  return EXIT.refused;
}
