/** A configuration chooses the paths of a collector's storage, so only the supervisor's account changes those files. */
import { asAccount } from "../host/account.ts";
import { runProgram, type ProgramRun } from "../host/run-program.ts";
import type { SenderDeps } from "./run-sender.ts";

export type ShellDeps = Pick<SenderDeps, "launch" | "clock">;

const COMMAND_MS = 600_000;

/** Throws if the script fails. */
export async function shell(
  deps: ShellDeps,
  script: string,
  paths: readonly string[],
  options: Partial<Pick<ProgramRun, "signal" | "input" | "timeoutMs">> = {},
): Promise<void> {
  const account = { ...(await deps.launch()), environment: { PATH: "/usr/bin:/bin" } };
  const run = { file: "/bin/sh", args: ["-c", script, "sh", ...paths], timeoutMs: COMMAND_MS, ...options };
  const { code, output } = await runProgram(asAccount(account, run), deps.clock);
  if (code !== 0) throw new Error(output.trim() || `${paths[0]} is in use`);
}
