/** Finds the API fuzzer. Set `MYRIARCH_SCHEMATHESIS` to use another program than the one pinned in schemathesis.txt. */
import { spawn } from "node:child_process";
import { findPythonTool, type PythonTool } from "./python-tool.ts";

export const findSchemathesis = (): Promise<PythonTool> => findPythonTool("schemathesis", "MYRIARCH_SCHEMATHESIS");

/** Runs schemathesis. After `forMs` it gets SIGINT, and reports its findings so far. `text` is its complete output. */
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
