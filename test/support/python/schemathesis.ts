/** The fuzzing client. `MYRIARCH_SCHEMATHESIS` names another one than that of schemathesis.txt. */
import { spawn } from "node:child_process";
import { findPythonTool, type PythonTool } from "./python-tool.ts";

export const findSchemathesis = (): Promise<PythonTool> => findPythonTool("schemathesis", "MYRIARCH_SCHEMATHESIS");

/**
 * Runs it to its end, or until `forMs` is over: then it is interrupted as by Ctrl-C, and says what it found so far. The text
 * is everything that it printed.
 */
export function runSchemathesis(
  path: string,
  args: readonly string[],
  { cwd, forMs }: { cwd: string; forMs: number },
): Promise<{ code: number | null; text: string }> {
  return new Promise((resolve, reject) => {
    const child = spawn(path, args, {
      cwd,
      timeout: forMs,
      killSignal: "SIGINT",
      env: { ...process.env, PYTHONUNBUFFERED: "1" },
      stdio: ["ignore", "pipe", "pipe"],
    });
    let text = "";
    const hear = (part: string): void => void (text += part);
    child.stdout.setEncoding("utf8").on("data", hear);
    child.stderr.setEncoding("utf8").on("data", hear);
    child.once("error", reject);
    child.once("close", (code) => resolve({ code, text }));
  });
}
