/** The quickstart's Git remote: a local bare repository filled from `examples/quickstart`, and a clone to commit from. */
import { cp, mkdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { simpleGit, type SimpleGit } from "simple-git";
import { parseDocument } from "yaml";
import { failOnExitCode } from "../../git/local.ts";

const EXAMPLE = fileURLToPath(new URL("../../../examples/quickstart/", import.meta.url));

export type DemoRepository = {
  /** The URL of the bare repository, which the server reads. */
  url: string;
  /** The working clone. */
  work: string;
  head(): Promise<string>;
  /** Edits the clone, commits and pushes; returns the new commit. */
  commit(message: string, edit: (work: string) => Promise<void>): Promise<string>;
  /** `git revert` of the newest commits, newest first, as one push; returns the new head. */
  revert(count: number): Promise<string>;
};

/** Opens the repository in `folder`. The first call creates it from the example, and later calls leave it unchanged. */
export async function openDemoRepository(folder: string): Promise<DemoRepository> {
  const bare = join(folder, "origin.git");
  const work = join(folder, "work");
  const git = async (...args: string[]): Promise<string> => await openGit(work).raw(args);
  if (!(await exists(join(folder, "ready")))) {
    await rm(folder, { recursive: true, force: true });
    await mkdir(folder, { recursive: true });
    await openGit(folder).init(true, ["-b", "main", bare]);
    await cp(EXAMPLE, work, { recursive: true });
    await openGit(work).init(["-b", "main"]);
    await git("remote", "add", "origin", bare);
    // The first revision has no fleet: hosts connect and are left unchanged. Then the fleet is committed.
    await git("add", "-A");
    await git("rm", "-q", "-r", "--cached", "fleets");
    await git("commit", "-q", "-m", "Blueprint, policies, executor and inventory");
    // With an upstream, the user's plain `git push` works.
    await git("push", "-q", "--set-upstream", "origin", "main");
    await writeFile(join(folder, "ready"), "");
  }
  // The folder may have moved.
  if ((await git("remote", "get-url", "origin")) !== bare) await git("remote", "set-url", "origin", bare);
  const head = (): Promise<string> => git("rev-parse", "HEAD");
  return {
    url: pathToFileURL(bare).href,
    work,
    head,
    commit: async (message, edit) => {
      await edit(work);
      await git("add", "-A");
      await git("commit", "-q", "-m", message);
      await git("push", "-q", "origin", "main");
      return head();
    },
    revert: async (count) => {
      await git("revert", "--no-edit", `HEAD~${count}..HEAD`);
      await git("push", "-q", "origin", "main");
      return head();
    },
  };
}

/** Sets one value of a YAML file (undefined: removes it) and keeps its comments. */
export async function editYaml(file: string, path: readonly (string | number)[], value: unknown): Promise<void> {
  const document = parseDocument(await readFile(file, "utf8"));
  if (value === undefined) document.deleteIn(path);
  else document.setIn(path, value);
  await writeFile(file, document.toString());
}

const IDENTITY = ["user.name=Demo Operator", "user.email=operator@example.com", "commit.gpgsign=false"];

function openGit(baseDir: string): SimpleGit {
  const env = gitEnv();
  return simpleGit({
    baseDir,
    config: IDENTITY,
    trimmed: true,
    allowEnvironment: Object.keys(env),
    errors: failOnExitCode,
  }).env(env);
}

/** Ignores the user's Git configuration, so that the demo behaves the same everywhere. */
const gitEnv = (): NodeJS.ProcessEnv => ({
  PATH: process.env["PATH"],
  HOME: "/nonexistent",
  GIT_CONFIG_NOSYSTEM: "1",
  GIT_TERMINAL_PROMPT: "0",
  LC_ALL: "C",
});

const exists = (path: string): Promise<boolean> =>
  stat(path).then(
    () => true,
    (error: NodeJS.ErrnoException) => {
      if (error.code === "ENOENT") return false;
      throw error;
    },
  );
