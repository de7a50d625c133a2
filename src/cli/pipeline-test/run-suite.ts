/** Runs the selected tests of a folder, one collector for each core at a time, and reports them. */
import { setMaxListeners } from "node:events";
import { writeFile } from "node:fs/promises";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { knownSecrets } from "../../domain/gitops/known-secrets.ts";
import type { Verdict } from "../../domain/gitops/validate.ts";
import type { PipelineTest } from "../../domain/pipeline-test/read-tests.ts";
import { TESTS_FOLDER } from "../../domain/pipeline-test/test-schema.ts";
import { maskInText } from "../../domain/secrets/mask.ts";
import type { Context } from "../command.ts";
import { CannotRun, openSource, readRevision } from "../repo/revision.ts";
import { requireValid, type Running } from "../repo/validation.ts";
import { collectorChooser } from "./choose-collector.ts";
import type { TestOptions } from "./options.ts";
import { formatTests, hasPassed, noPaint, type TestReport } from "./report.ts";
import { invalidFileResult, resultOf, type Result } from "./results.ts";
import { runTest, type Suite } from "./run-test.ts";
import { openSnapshots } from "./snapshot-files.ts";
import { subjectsOf } from "./subject.ts";
import { readTestFiles, type TestFile } from "./test-files.ts";

/** A large distribution takes a few hundred megabytes for each process. */
const MAX_COLLECTORS = 8;

/** Returns the exit code. Throws CannotRun. */
export async function runSuite(
  folder: string,
  options: TestOptions,
  context: Context,
  running: Running,
): Promise<number> {
  if (process.platform === "win32")
    throw new CannotRun(
      "myrctl cannot make a collector flush its data on Windows. Run the tests in WSL or a container.",
    );
  const [{ signal }, { against }] = [running, options];
  setMaxListeners(0, signal);
  const revision = await readRevision(folder, {}, signal);
  const files = await selectFiles(folder, options);
  const verdict = await requireValid(revision, context, running);
  const old = against === undefined ? verdict : await readBase(folder, against, context, running);
  if (verdict === undefined || old === undefined) return 1;
  const suite: Suite = {
    subject: subjectsOf(verdict),
    // The sample is part of the input, so both revisions get the current one.
    base:
      against === undefined ? undefined : { ref: against, subject: subjectsOf({ ...old, samples: verdict.samples }) },
    collector: await collectorChooser(options, context, signal),
    update: options.update === true,
    signal,
    timeoutSeconds: options.timeout,
    configTexts: new Map(),
    notes: new Set(),
  };
  const secrets = knownSecrets(old.objects, verdict.objects);
  const results = await runFiles(files, suite, options, (text) => maskInText(text, secrets));
  const failing: TestReport["failing"] = options.exitCode === true ? ["error", "changed"] : ["error", "failed"];
  return publish({ ...revision, results, notes: [...suite.notes].toSorted(), failing }, options, context);
}

const selectTests = ({ path, tests }: TestFile, { fleet, run = "" }: TestOptions): PipelineTest[] =>
  tests.filter(({ spec }) => (fleet ?? spec.fleet) === spec.fleet && (spec.name.includes(run) || path.includes(run)));

/** An invalid file is always selected, because it may contain a test that matches. */
async function selectFiles(folder: string, options: TestOptions): Promise<TestFile[]> {
  const all = await readTestFiles(folder);
  const files = all.filter((file) => file.errors.length > 0 || selectTests(file, options).length > 0);
  if (files.length > 0) return files;
  if (all.some(({ tests }) => tests.length > 0)) throw new CannotRun("no test matches --fleet and --run");
  throw new CannotRun(
    `there are no tests in ${join(folder, TESTS_FOLDER)}. For an example, run: myrctl init NEW_FOLDER`,
  );
}

async function readBase(folder: string, ref: string, context: Context, running: Running): Promise<Verdict | undefined> {
  const source = await openSource(folder, {}, running.signal);
  try {
    return await requireValid(await source.at(ref), context, running);
  } finally {
    await source.remove();
  }
}

async function runFiles(
  files: readonly TestFile[],
  suite: Suite,
  options: TestOptions,
  mask: (text: string) => string,
): Promise<Result[]> {
  const valid = files.filter(({ errors }) => errors.length === 0);
  const opened = await Promise.all(valid.map(async (file) => ({ file, snapshots: await openSnapshots(file) })));
  const jobs = opened.flatMap((it) => selectTests(it.file, options).map((test) => ({ ...it, test })));
  const results = await inParallel(jobs, async ({ file, snapshots, test }) => {
    suite.signal.throwIfAborted();
    const start = Date.now();
    const outcome = await runTest(file, test.spec, snapshots, suite);
    const seconds = (Date.now() - start) / 1000;
    return resultOf(file, test, { ...outcome, seconds }, { mask, verbose: options.verbose === true });
  });
  suite.signal.throwIfAborted();
  if (suite.update) for (const { snapshots } of opened) await snapshots.save();
  return [...results, ...files.filter((file) => !valid.includes(file)).map(invalidFileResult)];
}

/**
 * Returns the results in the order of `jobs`. After an error, starts no more jobs and waits for the running ones to
 * clean up.
 */
async function inParallel<T, R>(jobs: readonly T[], work: (job: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  const errors: unknown[] = [];
  const queue = jobs.entries();
  const lane = async (): Promise<void> => {
    for (const [index, job] of queue) if (errors.length === 0) results[index] = await work(job);
  };
  const length = Math.min(availableParallelism(), MAX_COLLECTORS);
  await Promise.all(Array.from({ length }, () => lane().catch((error: unknown) => errors.push(error))));
  if (errors.length > 0) throw errors[0];
  return results;
}

async function publish(report: TestReport, { format, output }: TestOptions, { io, paint }: Context): Promise<number> {
  io.out(formatTests(output === undefined ? format : "text", report, paint));
  if (output !== undefined) await writeFile(output, `${formatTests(format, report, noPaint)}\n`);
  if (report.results.every(({ status }) => status === "unchecked"))
    throw new CannotRun("nothing was checked. Add expect or snapshot to a test, or pass --against REF.");
  return hasPassed(report) ? 0 : 1;
}
