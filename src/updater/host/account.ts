/** Runs programs and reads files with the rights of the supervisor's service instead of ours. */
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import type { Clock } from "../clock.ts";
import { MAX_FOREIGN_BYTES } from "../disk/files.ts";
import { runProgram, type ProgramRun } from "./run-program.ts";
import type { ServiceAccount } from "./service.ts";

const SETPRIV = ["/usr/bin/setpriv", "/bin/setpriv"];
const READ_TIMEOUT_MS = 10_000;

/** Whether the updater can start a program as this account. */
export function canActAs({ uid, gid }: ServiceAccount): boolean {
  const own = process.getuid?.();
  return uid !== undefined && (uid === own || (own === 0 && gid !== undefined));
}

/** The owner to give a file for the supervisor. Undefined if no change of owner is needed or possible. */
export function ownerOf({ uid, gid }: ServiceAccount): { uid: number; gid: number } | undefined {
  return process.getuid?.() === 0 && uid !== undefined && uid !== 0 && gid !== undefined ? { uid, gid } : undefined;
}

/**
 * Node drops supplementary groups and capabilities when it changes user, so an account that has any is switched to with
 * `setpriv`.
 */
export function asAccount(account: ServiceAccount, run: ProgramRun): ProgramRun {
  const { environment, workingDirectory, groups = [], capabilities = [] } = account;
  const cwd = workingDirectory !== undefined && existsSync(workingDirectory) ? workingDirectory : undefined;
  const placed = { ...run, env: environment, cwd };
  const owner = ownerOf(account);
  if (owner === undefined) return placed;
  const setpriv = groups.length + capabilities.length > 0 ? SETPRIV.find((path) => existsSync(path)) : undefined;
  if (setpriv === undefined) return { ...placed, ...owner };
  const caps = capabilities.map((name) => `+${name}`).join(",");
  const args = [
    `--reuid=${owner.uid}`,
    `--regid=${owner.gid}`,
    `--groups=${[owner.gid, ...groups].join(",")}`,
    ...(caps === "" ? [] : [`--inh-caps=${caps}`, `--ambient-caps=${caps}`]),
  ];
  return { ...placed, file: setpriv, args: [...args, "--", run.file, ...run.args] };
}

/**
 * A file's text, or undefined if the account cannot read it. The supervisor's account may be able to choose the path, and
 * must not learn through us what only root can read.
 */
export async function readAsAccount(account: ServiceAccount, path: string, clock: Clock): Promise<string | undefined> {
  if (ownerOf(account) === undefined) return await readFile(path, "utf8").catch(() => undefined);
  const keep = { stream: "stdout", maxBytes: MAX_FOREIGN_BYTES } as const;
  const run = { file: "cat", args: ["--", path], timeoutMs: READ_TIMEOUT_MS, keep };
  const { code, output } = await runProgram(asAccount({ ...account, environment: undefined }, run), clock);
  return code === 0 ? output : undefined;
}
