/**
 * `myrctl init DIR`: creates a repository from examples/starter, with sample agents, editor schemas and CI files. It
 * never changes an existing file.
 */
import { existsSync } from "node:fs";
import { mkdir, readdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { Command } from "commander";
import type { Context } from "../command.ts";
import { commitStarter } from "./first-commit.ts";
import { starterWith, type StarterOptions } from "./starter.ts";
import { withValidator } from "./validation.ts";
import { CannotRun } from "./revision.ts";
import { schemaFiles } from "./schema.ts";

type Options = StarterOptions & { force?: boolean; commit?: boolean };

const SCHEMA_FOLDER = ".schema";

const HELP = `
Exit codes: 0 written, 2 could not write.`;

export function addInit(program: Command, context: Context): void {
  program
    .command("init")
    .description("Create a starter repository with a fleet, samples and CI files")
    .argument("<folder>", "Target folder, created if it does not exist")
    .option("--force", "Allow a folder that is not empty; existing files are never changed")
    .option("--endpoint <url>", "Send telemetry to this OTLP/HTTP backend")
    .option("--trial", "Use a fast rollout policy without maintenance windows")
    .option("--commit", "Commit the files, in a new Git repository if the folder is none")
    .addHelpText("after", HELP)
    .action((folder: string, options: Options) => withValidator(context, () => runInit(folder, options, context)));
}

async function runInit(folder: string, options: Options, { io, self, env }: Context): Promise<number> {
  if (options.force !== true && existsSync(folder)) await refuseFilled(folder);
  const { written, left } = await copyStarter(folder, options);
  const commits = options.commit === true && written.length > 0;
  if (commits) await commitStarter(folder, written, env);
  io.out(
    [
      `${folder}: ${written.length} files written${commits ? " and committed" : ""}`,
      ...written.map((path) => `  ${path}`),
      ...(left.length === 0 ? [] : ["Skipped, because they already exist:", ...left.map((path) => `  ${path}`)]),
      "",
      "Next steps:",
      `  ${self} validate ${folder}`.padEnd(COMMAND) + "  Validate the repository",
      `  ${self} render --fleet linux ${folder}`.padEnd(COMMAND) + "  Show the configuration that hosts would get",
      `Then read ${join(folder, "README.md")}, ${commits ? "" : "commit the folder, "}and set the server's gitops.url to the repository.`,
      "Each host needs the backend's token in the variable OTLP_TOKEN: myriarch-updater enroll --env-file FILE",
    ].join("\n"),
  );
  return 0;
}
const COMMAND = 44;

/** A folder that contains only `.git` counts as empty. */
async function refuseFilled(folder: string): Promise<void> {
  const names = (await readdir(folder)).filter((name) => name !== ".git");
  if (names.length === 0) return;
  throw new CannotRun(`${folder} is not empty. Use another folder, or pass --force to add only the missing files.`);
}

async function copyStarter(folder: string, options: StarterOptions): Promise<{ written: string[]; left: string[] }> {
  const files = starterWith(options);
  for (const [name, text] of schemaFiles()) files.set(join(SCHEMA_FOLDER, name), text);
  const [written, left]: [string[], string[]] = [[], []];
  for (const [path, content] of [...files].toSorted(([a], [b]) => (a < b ? -1 : 1))) {
    await mkdir(dirname(join(folder, path)), { recursive: true });
    ((await writeNew(join(folder, path), content)) ? written : left).push(path);
  }
  return { written, left };
}

/** Returns false, and writes nothing, if the path already exists. */
async function writeNew(path: string, content: string): Promise<boolean> {
  try {
    await writeFile(path, content, { flag: "wx" });
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST") return false;
    throw error;
  }
}
