/**
 * `npm run bench [-- NAME… [--against RELEASE] [--runs N] [--write]]`: runs each benchmark in its own process, and
 * prints its figures. `--runs` reports the worst of several runs. `--write` saves the figures in benchmarks.md.
 */
import { execFile } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { cpus } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs, promisify } from "node:util";
import { ratiosTo, withCheckout } from "./release.ts";
import { tableOf, withResults, worstOfEach, type Figure } from "./report.ts";

const run = promisify(execFile);
/** The slowest benchmarks run last. Each result is reported as soon as it is measured. */
const NAMES = [
  "myrctl",
  "pipelines",
  "forecast",
  "sample",
  "services",
  "import",
  "secrets",
  "download",
  "depot",
  "validate",
  "serve",
  "updater",
  "status",
  "ui",
  "plan",
  "start",
  "pod",
  "webhook",
  "storage",
  "flow",
  "idle",
  "actions",
  "opamp",
  "restart",
  "turnover",
  "watched",
  "changes",
  "rollout",
  "fleets",
  "replicas",
] as const;
const ROOT = join(import.meta.dirname, "..");
const LIMIT_MS = 45 * 60_000;
const RESULTS = fileURLToPath(new URL("../docs/reference/benchmarks.md", import.meta.url));

const { positionals: asked, values: options } = parseArgs({
  allowPositionals: true,
  options: { against: { type: "string" }, runs: { type: "string", default: "1" }, write: { type: "boolean" } },
});
const runs = Number(options.runs);
if (!Number.isInteger(runs) || runs < 1) {
  console.error("--runs must be a positive integer");
  process.exit(2);
}
const unknown = asked.filter((name) => !NAMES.some((known) => known === name));
if (unknown.length > 0) {
  console.error(`unknown benchmark ${unknown.join(", ")}; choose from: ${NAMES.join(", ")}`);
  process.exit(2);
}
for (const name of NAMES.filter((known) => asked.length === 0 || asked.includes(known))) {
  // A benchmark that cannot run here (no Go, no Chromium) does not stop the others.
  await measure(name).catch((error: Error) => {
    console.error(`${name} was not measured: ${error.message}`);
    process.exitCode = 1;
  });
}

async function runIn(root: string, name: string, env = process.env): Promise<{ figures: Figure[]; notes: string[] }> {
  const script = join(root, "bench", `${name}.ts`);
  const { stdout } = await run(process.execPath, [script], {
    cwd: root,
    env,
    timeout: LIMIT_MS,
    maxBuffer: 64 * 1024 ** 2,
  });
  const lines = stdout.split("\n").filter((line) => line !== "");
  const figures = lines.filter((line) => line.startsWith('{"name"')).map((line) => JSON.parse(line) as Figure);
  const notes = lines.filter((line) => !line.startsWith('{"name"'));
  if (figures.length === 0) throw new Error(notes.join(" "));
  return { figures, notes };
}

async function measure(name: string): Promise<void> {
  const [all, notes]: [Figure[], string[]] = [[], []];
  for (let i = 0; i < runs; i++) {
    const once = await runIn(ROOT, name);
    if (runs > 1) console.log(`Run ${i + 1} of ${runs}:\n${tableOf(once.figures)}\n`);
    all.push(...once.figures);
    notes.push(...once.notes);
  }
  const figures = worstOfEach(all);
  console.log([`## ${name}`, "", ...notes, "", tableOf(figures), ""].join("\n"));
  const { against } = options;
  if (against !== undefined) {
    const theirs = await withCheckout(against, (root) =>
      // Both executables get the same host.
      name === "updater" ? runIn(ROOT, name, { ...process.env, BENCH_RELEASE_ROOT: root }) : runIn(root, name),
    );
    const ratios = ratiosTo(against, figures, theirs.figures);
    console.log([...theirs.notes.map((note) => `${against}: ${note}`), "", tableOf(ratios), ""].join("\n"));
    figures.push(...ratios.filter(({ target }) => target !== "none"));
  }
  for (const figure of figures) console.log(JSON.stringify(figure));
  if (options.write !== true) return;
  const load = notes.findLast((note) => note.startsWith("Load average")) ?? "";
  const results =
    `${tableOf(figures)}\n\n${runs > 1 ? `The worst of ${runs} runs. ` : ""}${await describeRun()} ${load}`.trimEnd();
  await writeFile(RESULTS, withResults(await readFile(RESULTS, "utf8"), name, results));
}

async function describeRun(): Promise<string> {
  const { stdout: commit } = await run("git", ["rev-parse", "--short", "HEAD"], { cwd: import.meta.dirname });
  return `Commit ${commit.trim()}, ${cpus().length} cores (${cpus()[0]?.model}), Node.js ${process.version}.`;
}
