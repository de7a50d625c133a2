/**
 * Runs test tiers (docs/internals/testing.md), side by side where the cores allow it, and prints the total counts last.
 * `node scripts/launch.mjs test [tier or group…] [-- argument of vitest…]`
 *
 * The name `rotation` stands for the late or slow part whose turn it is, followed by the parts that can start within
 * MYRIARCH_ROTATION_MINUTES.
 */
import { spawnSync } from "node:child_process";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ensureTemporal, ensureTemporalTestServer } from "../src/embedded/temporal-program.ts";
import { ALLOWED_SKIPS } from "../test/allowed-skips.ts";
import { addCounts, countLine, NONE, recordCounts } from "./testing/counts.ts";
import { NODE_WARNING } from "./testing/failures.ts";
import { areCoresIdle } from "./testing/idle-cores.ts";
import { MACHINE_SIZE } from "./testing/machine-size.ts";
import { suitesLeftOut } from "./testing/outside-data.ts";
import { progressLine, type Progress } from "./testing/progress.ts";
import { missingOf } from "./testing/requirements.ts";
import { resultTable, type TierRow } from "./testing/result-table.ts";
import { ROOT, runTier, type TierResult } from "./testing/run-tier.ts";
import { nextToStart, rotate } from "./testing/schedule.ts";
import { GROUPS, TIERS, type Tier } from "./tiers.ts";

type Named = Tier & { name: string };

const GRACE_MS = 20_000;
/** A tier that hangs must not use up the time in which CI could still report the others. */
const TIER_LIMIT_MINUTES = process.env["CI"] === "true" ? 60 : 180;
const ROTATION_SECONDS = 60 * Number(process.env["MYRIARCH_ROTATION_MINUTES"] ?? 0);
const PROGRESS_MS = process.env["CI"] === "true" ? 60_000 : 10_000;
const TIMES_FOLDER = join("build", "test-times");

const [names, vitestArgs] = splitAtDashes(process.argv.slice(2));
const tiers = resolveTiers(names.length > 0 ? names : ["default"]);
const isFiltered = vitestArgs.length > 0;
/** The live output of several tiers would overwrite each other, so they print only their progress and their failures. */
const isQuiet = tiers.length > 1;
if (names.length === 0) await downloadPrograms();
const interrupted = new AbortController();
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => interrupted.abort(signal));

const started = performance.now();
const results = new Map<Named, TierResult & { seconds: number }>();
const running = new Map<Named, Promise<unknown>>();
const waiting = new Set(tiers);
const notRun = new Map<Named, string>();
const progress = new Map<string, Progress | undefined>();
if (isQuiet) {
  console.log(`Running ${tiers.map(({ name }) => name).join(", ")}`);
  setInterval(() => console.log(progressLine(secondsSince(started), progress)), PROGRESS_MS).unref();
}
if (names.includes("all"))
  for (const tier of tiers) {
    const missing = missingOf(tier.needs);
    if (missing.length > 0) leaveOut(tier, `needs ${missing.join(", ")}`);
  }
for (let isIdle = false; !interrupted.signal.aborted;) {
  for (const tier of waiting)
    if (tier.isOptional === true && secondsSince(started) > ROTATION_SECONDS) leaveOut(tier, "no time left");
  if (waiting.size === 0) break;
  const isFull = MACHINE_SIZE.isSmall && running.size > 0;
  const tier = isFull ? undefined : nextToStart([...waiting], [...running.keys()], isIdle);
  if (tier === undefined) isIdle = (await Promise.race([...running.values(), areCoresIdle(running.size)])) === true;
  else {
    isIdle = false;
    waiting.delete(tier);
    running.set(
      tier,
      run(tier).then(() => void running.delete(tier)),
    );
  }
}
await Promise.all(running.values());

const all = [...results.values()];
const sum = all.map(({ counts }) => counts).reduce(addCounts, NONE);
const failures = [...results].flatMap(([{ name }, result]) => result.failures.map((text) => `[${name}] ${text}`));
recordCounts(sum, failures);
for (const failure of failures) console.log(`\n${failure}`);
if (all.length > 0) console.log(`\nMost expensive files, in CPU seconds (all are in ${TIMES_FOLDER}):`);
const files = all.flatMap((result) => result.files).toSorted((a, b) => b.cpuSeconds - a.cpuSeconds);
for (const { file, cpuSeconds } of files.slice(0, 10)) console.log(`${cpuSeconds.toFixed(0).padStart(6)} s  ${file}`);
console.log();
for (const suite of suitesLeftOut())
  if (files.some(({ file }) => file === suite.file)) console.log(`Left out ${suite.file}: ${suite.reason}`);
const rows = tiers.map((tier): TierRow => ({
  name: tier.name,
  ...(results.get(tier) ?? { notRun: notRun.get(tier) ?? "interrupted" }),
}));
console.log(`${resultTable(rows, secondsSince(started))}\n${countLine(sum)}`);
process.exitCode = sum.failed > 0 || interrupted.signal.aborted ? 1 : 0;

/** A download that fails is reported once and at once, instead of by each tier. */
async function downloadPrograms(): Promise<void> {
  const downloads = await Promise.allSettled([ensureTemporal(console.error), ensureTemporalTestServer(console.error)]);
  const failed = downloads.filter((it) => it.status === "rejected");
  for (const { reason } of failed) console.error(`myriarch: ${(reason as Error).message}`);
  if (failed.length > 0) process.exit(1);
}

function leaveOut(tier: Named, reason: string): void {
  waiting.delete(tier);
  notRun.set(tier, reason);
}

async function run(tier: Named): Promise<void> {
  const since = performance.now();
  progress.set(tier.name, undefined);
  const limit = new AbortController();
  const minutes = tier.limitMinutes ?? TIER_LIMIT_MINUTES;
  const timer = setTimeout(() => limit.abort(`not done after ${minutes} min`), minutes * 60_000);
  const result = await runTier(tier, {
    // A filter may match nothing in one of several tiers, and `-t` skips tests on purpose.
    vitestArgs: isFiltered && tiers.length > 1 ? ["--passWithNoTests", ...vitestArgs] : vitestArgs,
    allowedSkips: process.env["CI"] === "true" && !isFiltered ? ALLOWED_SKIPS : undefined,
    output: isQuiet ? "pipe" : "inherit",
    onProgress: (now) => progress.set(tier.name, now),
    graceMs: GRACE_MS,
    signal: AbortSignal.any([interrupted.signal, limit.signal]),
  });
  clearTimeout(timer);
  // Ctrl-C fails no test. The table lists the tier as interrupted, and the exit code is 1.
  if (interrupted.signal.reason === "SIGINT" && !result.hasFailedTest) return;
  results.set(tier, { ...result, seconds: secondsSince(since) });
  progress.delete(tier.name);
  const shown =
    result.counts.failed > 0 || process.env["MYRIARCH_TEST_LOGS"]
      ? result.output
      : NODE_WARNING.exec(result.output)?.[0];
  if (shown) console.log(shown);
  if (isQuiet)
    console.log(
      `${secondsSince(started).toFixed(0).padStart(4)} s  ${tier.name} ${result.counts.failed > 0 ? "FAILED" : "passed"}`,
    );
  if (result.files.length === 0) return;
  await mkdir(join(ROOT, TIMES_FOLDER), { recursive: true });
  const lines = result.files.map(
    ({ file, seconds, cpuSeconds }) => `${cpuSeconds.toFixed(1)}\t${seconds.toFixed(1)}\t${file}\n`,
  );
  await writeFile(join(ROOT, TIMES_FOLDER, `${tier.name}.tsv`), lines.join(""));
}

function resolveTiers(wanted: readonly string[]): Named[] {
  const groups = new Map<string, readonly string[]>(Object.entries(GROUPS));
  const table = new Map(Object.entries(TIERS));
  const named = (name: string): Named => {
    const tier = table.get(name);
    if (tier !== undefined) return { ...tier, name };
    console.error(`Unknown test tier "${name}". Use one of: ${[...groups.keys(), ...table.keys()].join(", ")}`);
    return process.exit(2);
  };
  const listed = new Set(wanted.flatMap((name) => groups.get(name) ?? name));
  return [...listed].flatMap((name): Named[] =>
    name === "rotation" ? rotate([GROUPS.late.map(named), GROUPS.slow.map(named)], turn()) : [named(name)],
  );
}

/** The number of commits, so that the same commit always starts with the same part. 0 without Git. */
function turn(): number {
  return Number(spawnSync("git", ["rev-list", "--count", "HEAD"], { cwd: ROOT, encoding: "utf8" }).stdout ?? 0);
}

function secondsSince(start: number): number {
  return (performance.now() - start) / 1000;
}

function splitAtDashes(all: string[]): [string[], string[]] {
  const at = all.indexOf("--");
  return at < 0 ? [all, []] : [all.slice(0, at), all.slice(at + 1)];
}
