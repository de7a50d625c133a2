/**
 * Runs the checks of package.json: types, lint, format, dependency rules, owners, dead code, generated code and unit
 * tests. A failure does not stop the later checks. Prints each check's duration, and the output of those that fail.
 */
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { recordCounts } from "./testing/counts.ts";
import { describeFailure } from "./testing/failures.ts";

const ROOT = dirname(dirname(fileURLToPath(import.meta.url)));
const { scripts } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")) as { scripts: Record<string, string> };
const STEPS: readonly { name: string; command: string | undefined }[] = [
  { name: "types", command: scripts["types"] },
  { name: "lint", command: scripts["lint"] },
  { name: "format", command: scripts["format:check"] },
  { name: "arrows", command: scripts["arrows"] },
  { name: "owners", command: "node scripts/check-owners.ts" },
  { name: "dead code", command: scripts["dead"] },
  { name: "generated protocol", command: "node scripts/generate-protocol.ts --check" },
  // `--no-units` is for callers that run the full test suite next.
  ...(process.argv.includes("--no-units") ? [] : [{ name: "unit tests", command: "vitest run --project unit" }]),
];

const failed: string[] = [];
const failures: string[] = [];
for (const { name, command } of STEPS) {
  if (command === undefined) throw new Error(`package.json has no script for ${name}`);
  const started = performance.now();
  const { passed, output } = await runStep(command);
  console.log(`${passed ? "ok    " : "FAILED"} ${name} (${((performance.now() - started) / 1000).toFixed(1)} s)`);
  if (passed) continue;
  console.log(output);
  failed.push(name);
  failures.push(describeFailure(`check: ${name}`, output));
}
recordCounts({ passed: STEPS.length - failed.length, failed: failed.length, skipped: 0 }, failures);
if (failed.length > 0) {
  console.log(`check failed: ${failed[0]}${failed.length > 1 ? ` (and ${failed.slice(1).join(", ")})` : ""}`);
  process.exitCode = 1;
}

function runStep(command: string): Promise<{ passed: boolean; output: string }> {
  return new Promise((resolve, reject) => {
    // The launcher put the pinned tools first on PATH.
    const child = spawn("/bin/sh", ["-c", command], { cwd: ROOT, stdio: ["ignore", "pipe", "pipe"] });
    const output: Buffer[] = [];
    child.stdout.on("data", (part: Buffer) => output.push(part));
    child.stderr.on("data", (part: Buffer) => output.push(part));
    child.once("error", reject);
    child.once("close", (code) => resolve({ passed: code === 0, output: Buffer.concat(output).toString("utf8") }));
  });
}
