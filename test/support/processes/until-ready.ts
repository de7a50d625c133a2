import type { ChildProcess } from "node:child_process";

/** Resolves at the next IPC message of a worker process, and rejects if it exits first. */
export const untilReady = (child: ChildProcess): Promise<ChildProcess> =>
  new Promise((resolve, reject) => {
    const onExit = (code: number | null): void => reject(new Error(`the worker exited with code ${code}`));
    child.once("exit", onExit);
    child.once("message", () => {
      child.off("exit", onExit);
      resolve(child);
    });
  });
