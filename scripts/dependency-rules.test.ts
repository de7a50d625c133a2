/** Runs the dependency rules on a small tree of forbidden imports, to show that each rule can fail. */
import { execFile } from "node:child_process";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";

const ROOT = dirname(import.meta.dirname);
const FORBIDDEN = [
  { name: "activities-not-workflows", from: "src/activities/plan/a.ts", to: "src/workflows/b.ts" },
  { name: "cli-not-activities", from: "src/cli/commands/a.ts", to: "src/activities/b.ts" },
  { name: "production-not-demo", from: "src/bin/a.ts", to: "src/demo/signing/b.ts" },
  { name: "production-not-embedded", from: "src/server/a.ts", to: "src/embedded/b.ts" },
  { name: "standalone-is-a-root", from: "src/server/d.ts", to: "src/standalone/b.ts" },
  { name: "standalone-column", from: "src/standalone/a.ts", to: "src/api/b.ts" },
  { name: "production-not-tests", from: "src/updater/a.ts", to: "test/support/b.ts" },
  { name: "git-is-shared", from: "src/git/a.ts", to: "src/store/b.ts" },
  { name: "temporal-is-shared", from: "src/temporal/a.ts", to: "src/workflows/b.ts" },
  { name: "simulator-is-a-tool", from: "src/server/c.ts", to: "src/sim/b.ts" },
  { name: "server-is-a-root", from: "src/api/a.ts", to: "src/server/b.ts" },
  { name: "ui-is-shared", from: "web/src/ui/a.ts", to: "web/src/features/b.ts" },
];

type Report = { summary: { violations: { from: string; to: string; rule: { name: string; severity: string } }[] } };

test("each forbidden import is reported as an error by the expected rule", async () => {
  const tree = await mkdtemp(join(tmpdir(), "dependency-rules-"));
  onTestFinished(() => rm(tree, { recursive: true }));
  const write = async (file: string, text: string): Promise<void> => {
    await mkdir(dirname(join(tree, file)), { recursive: true });
    await writeFile(join(tree, file), text);
  };
  for (const { from, to } of FORBIDDEN) {
    await write(to, "export const value = 1;\n");
    await write(from, `export { value } from "${relative(dirname(from), to)}";\n`);
  }
  const args = ["--config", join(ROOT, ".dependency-cruiser.mjs"), "--output-type", "json", "src", "web/src"];
  const depcruise = join(ROOT, "node_modules/.bin/depcruise");
  const { stdout } = await promisify(execFile)(process.execPath, [depcruise, ...args], { cwd: tree });
  const errors = (JSON.parse(stdout) as Report).summary.violations
    .filter(({ rule }) => rule.severity === "error")
    .map(({ rule, from, to }) => ({ name: rule.name, from, to }));
  expect(errors).toEqual(expect.arrayContaining(FORBIDDEN));
});
