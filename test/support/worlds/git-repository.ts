/**
 * A real Git remote for tests: a bare repository on disk and a clone to commit from, isolated from the user's Git
 * configuration.
 */
import { execFile } from "node:child_process";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";

const run = promisify(execFile);

export type GitRepository = {
  folder: string;
  /** The URL for a server's `gitops.url`. */
  url: string;
  bare: string;
  work: string;
  git: (...args: string[]) => Promise<string>;
  write: (files: Record<string, string>) => Promise<void>;
  /** Writes, commits everything and pushes; returns the commit. */
  push(message: string, files?: Record<string, string>): Promise<string>;
  remove(): Promise<void>;
};

const IDENTITY = ["-c", "user.name=Kim Tester", "-c", "user.email=kim@example.com", "-c", "commit.gpgsign=false"];
/**
 * `CREATE` and `PUSH` are shell scripts, because starting a process from a large test process costs more than these
 * commands.
 */
const CREATE = `git init -q --bare -b "$1" "$2"
git -C "$2" config receive.autogc false
git init -q -b "$1" "$3"
git -C "$3" remote add origin "$2"`;
const PUSH = `git add -A
git ${IDENTITY.map((word) => `'${word}'`).join(" ")} -c maintenance.auto=false commit -q --allow-empty -m "$2"
git push -q origin "HEAD:$1"
exec git rev-parse HEAD`;

export async function createGitRepository(branch = "main"): Promise<GitRepository> {
  const folder = await mkdtemp(join(tmpdir(), "myriarch-git-"));
  const [bare, work] = [join(folder, "origin.git"), join(folder, "work")];
  const env = { PATH: process.env["PATH"], HOME: folder, GIT_CONFIG_NOSYSTEM: "1", LC_ALL: "C" };
  const output = async (cwd: string, command: string, args: string[]): Promise<string> =>
    (await run(command, args, { cwd, env })).stdout.trim();
  await output(folder, "sh", ["-ec", CREATE, "sh", branch, bare, work]);
  const git = (...args: string[]): Promise<string> => output(work, "git", [...IDENTITY, ...args]);
  const write = async (files: Record<string, string>): Promise<void> => {
    for (const [path, text] of Object.entries(files)) {
      await mkdir(dirname(join(work, path)), { recursive: true });
      await writeFile(join(work, path), text);
    }
  };
  return {
    folder,
    bare,
    work,
    url: `file://${bare}`,
    git,
    write,
    push: async (message, files = {}) => {
      await write(files);
      return output(work, "sh", ["-ec", PUSH, "sh", branch, message]);
    },
    // Retry, because a worker may still be fetching into the folder.
    remove: () => rm(folder, { recursive: true, force: true, maxRetries: 10 }),
  };
}

/** The text of an object; `spec` is YAML in one line. */
export const object = (kind: string, name: string, spec: string): string =>
  `apiVersion: myriarch.dev/v1alpha1\nkind: ${kind}\nmetadata: {name: ${name}}\nspec: ${spec}\n`;
/** A minimal collector configuration, for the `config` of a Blueprint. */
export const CONFIG =
  "{receivers: {otlp: {}}, exporters: {debug: {}}, service: {pipelines: {metrics: {receivers: [otlp], exporters: [debug]}}}}";
