/**
 * Copies the supervisor's output to the container's log and to the log file. On a host the output goes only to the
 * file, because a pipe would close with the updater while the supervisor keeps running.
 */
import type { ChildProcess } from "node:child_process";
import { appendFileSync, renameSync, statSync } from "node:fs";
import type { Log } from "../host/service.ts";

/** Follows a supervisor whose output is piped, until it ends. */
export type FollowOutput = (child: ChildProcess) => void;

export type OutputSettings = {
  logFile: string;
  /** The file is rotated at this size. One old file is kept. */
  maxBytes: number;
  log: Log;
  /** The container's log. */
  stdout: (chunk: Buffer) => void;
  stderr: (chunk: Buffer) => void;
};

/**
 * Output that cannot be written to the file (full disk) still reaches the container's log. The first failure is
 * logged.
 */
export function followOutput({ logFile, maxBytes, log, stdout, stderr }: OutputSettings): FollowOutput {
  let size: number | undefined;
  let failing = false;
  const keep = (chunk: Buffer): void => {
    try {
      size ??= statSync(logFile, { throwIfNoEntry: false })?.size ?? 0;
      if (size >= maxBytes) {
        renameSync(logFile, `${logFile}.1`);
        size = 0;
      }
      appendFileSync(logFile, chunk, { mode: 0o600 });
      size += chunk.byteLength;
      failing = false;
    } catch (error) {
      size = undefined; // unknown after a possible rename or partial write
      if (!failing) log.warn({ file: logFile, error: String(error) }, "cannot write the supervisor's log");
      failing = true;
    }
  };
  return (child) => {
    const tee = (echo: (chunk: Buffer) => void) => (chunk: Buffer) => {
      echo(chunk);
      keep(chunk);
    };
    child.stdout?.on("data", tee(stdout));
    child.stderr?.on("data", tee(stderr));
  };
}
