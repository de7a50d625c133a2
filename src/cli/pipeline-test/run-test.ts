/** Runs one test: against its expectations, or against another revision. */
import type { PlainMap } from "../../domain/gitops/parse/plain-json.ts";
import { checkExpectations } from "../../domain/pipeline-test/expectations.ts";
import { graphOf, type Feed } from "../../domain/pipeline-test/graph.ts";
import {
  checkHeaders,
  compareHeaders,
  expectsHeaders,
  sendsHeaders,
} from "../../domain/pipeline-test/header-checks.ts";
import { parsedLinesHarness } from "../../domain/pipeline-test/parsed-lines.ts";
import { CannotTest, type Problem } from "../../domain/pipeline-test/problem.ts";
import { sortedRecords, type Output } from "../../domain/pipeline-test/records.ts";
import { runPipelines, type Captured } from "../../domain/pipeline-test/run-pipelines.ts";
import { compareSnapshots, snapshotOf } from "../../domain/pipeline-test/snapshot.ts";
import type { TestSpec } from "../../domain/pipeline-test/test-schema.ts";
import { misspelledExclusions, requireMeaningful, unmatchedExclusions } from "../../domain/pipeline-test/vacuity.ts";
import type { ChooseCollector } from "./choose-collector.ts";
import { runHarness } from "./run-harness.ts";
import type { Snapshots } from "./snapshot-files.ts";
import type { FindSubject, Subject } from "./subject.ts";
import { readFeeds, type TestFile } from "./test-files.ts";

/** `error`: the test gave no verdict. `unchecked`: it ran, but has no expectation and no snapshot. */
export const TEST_STATUSES = ["failed", "error", "changed", "passed", "updated", "unchanged", "unchecked"] as const;
export type TestStatus = (typeof TEST_STATUSES)[number];

export type Base = { ref: string; subject: FindSubject };
export type Suite = {
  subject: FindSubject;
  base: Base | undefined;
  collector: ChooseCollector;
  update: boolean;
  signal: AbortSignal;
  timeoutSeconds: number;
  configTexts: Map<string, string>;
  /** Collects notes that can apply to several tests, so that each is printed once. */
  notes: Set<string>;
};

/** The problems of a test that passed are warnings. */
type Finding = { status: TestStatus; problems: Problem[]; output?: PlainMap };
export type Outcome = Finding & { collectors: string[]; logged: string[]; dependsOn: string[] };
type Run = Suite & { spec: TestSpec; feeds: Feed[]; fromMs: number } & Record<
    "collectors" | "logged" | "dependsOn",
    Set<string>
  >;
/** `fed` is all input that the collectors received, including span metrics. */
type Ran = { records: Output; captured: Captured[]; fed: Feed[] };

/** Throws CannotRun if there is no collector. */
export async function runTest(file: TestFile, spec: TestSpec, snapshots: Snapshots, suite: Suite): Promise<Outcome> {
  const [fromMs, collectors, logged] = [Date.now(), new Set<string>(), new Set<string>()];
  const dependsOn = new Set<string>();
  let finding: Finding;
  try {
    const run = { ...suite, spec, feeds: await readFeeds(file, spec, fromMs), fromMs, collectors, logged, dependsOn };
    finding = await (suite.base === undefined ? check(run, snapshots) : compare(run, suite.base));
  } catch (error) {
    if (!(error instanceof CannotTest)) throw error;
    finding = { status: "error", problems: [error] };
  }
  return { ...finding, collectors: [...collectors], logged: [...logged], dependsOn: [...dependsOn] };
}

async function check(run: Run, snapshots: Snapshots): Promise<Finding> {
  const { spec, feeds } = run;
  const subject = run.subject(spec);
  requireMeaningful(spec, graphOf(subject.config, spec), feeds);
  const { records, captured, fed } = await outputOf(run, subject, false);
  const output = snapshotOf(records, spec.ignore);
  if (spec.expect === undefined && spec.snapshot !== true) return { status: "unchecked", problems: [], output };
  const unmet = [
    ...checkExpectations(spec, records),
    ...checkHeaders(spec, captured),
    ...misspelledExclusions(spec, feeds, records),
  ];
  const stale = spec.snapshot === true ? checkSnapshot(snapshots, spec, output) : [];
  if (unmet.length > 0 || (stale.length > 0 && !run.update))
    return { status: "failed", problems: [...unmet, ...stale], output };
  if (stale.length > 0) snapshots.set(spec.name, output);
  const needsLines = unmatchedExclusions(spec, fed, records).length > 0;
  const sent = needsLines ? [...fed, ...(await parsedLines(run, subject))] : fed;
  const warnings = [...unmatchedExclusions(spec, sent, records), ...(spec.expect ? [] : ifEmpty(records))];
  return { status: stale.length > 0 ? "updated" : "passed", problems: warnings, output };
}

/**
 * Parses the input lines, to check that the test's exclusions match something. A failure is ignored, because the real
 * pipeline never parses the lines that it drops.
 */
async function parsedLines(run: Run, { config, release }: Subject): Promise<Feed[]> {
  const harness = parsedLinesHarness(graphOf(config, run.spec), run.spec, run.feeds);
  if (harness === undefined) return [];
  const collector = await run.collector(release, false);
  try {
    return [{ receiver: "", payloads: await runHarness(harness, 0, { ...run, collector, logged: new Set() }) }];
  } catch (error) {
    if (error instanceof CannotTest) return [];
    throw error;
  }
}

const ifEmpty = (records: Output): Problem[] =>
  records.size > 0 ? [] : [{ path: ["input"], message: "no exporter got any of this input" }];

function checkSnapshot(snapshots: Snapshots, { name }: TestSpec, output: PlainMap): Problem[] {
  const stored = snapshots.get(name);
  if (stored !== undefined) return compareSnapshots(stored, output, "snapshot", ["snapshot"]);
  return [
    { path: ["snapshot"], message: "the snapshot is missing or unreadable. Write it with: myrctl test --update" },
  ];
}

async function compare(run: Run, { ref, subject: findOld }: Base): Promise<Finding> {
  const { spec } = run;
  const subject = run.subject(spec);
  let isUpgrade = false;
  let before: Ran | CannotTest;
  try {
    const old = findOld({ ...spec, sample: subject.sample });
    isUpgrade = old.release.version !== subject.release.version;
    before = await outputOf({ ...run, logged: new Set() }, old, isUpgrade);
  } catch (error) {
    // A change that adds a fleet or repairs a configuration must not fail because of the old revision.
    if (!(error instanceof CannotTest)) throw error;
    before = error;
  }
  const { records, captured } = await outputOf(run, subject, isUpgrade);
  const output = snapshotOf(records, spec.ignore);
  const problems =
    before instanceof CannotTest
      ? [{ path: before.path, message: `this test does not run at ${ref}: ${before.message}` }]
      : [
          ...compareSnapshots(snapshotOf(before.records, spec.ignore), output, ref, []),
          ...compareHeaders(spec, before.captured, captured, ref),
        ];
  if (problems.length > 0) return { status: "changed", problems, output };
  return { status: "unchanged", problems: spec.expect ? [] : ifEmpty(records), output };
}

async function outputOf(run: Run, { config, release, notes }: Subject, isExact: boolean): Promise<Ran> {
  const collector = await run.collector(release, isExact);
  const note = (text: string): void => void run.notes.add(`fleet ${release.fleet}: ${text}`);
  for (const text of notes) note(text);
  if (![collector.version, ""].includes(release.version))
    note(`its hosts run ${release.version}, but --collector is ${collector.version}`);
  run.collectors.add(`${collector.name} ${collector.version}`);
  const fed: Feed[] = [];
  const captured = await runPipelines(graphOf(config, run.spec), run.spec, run.feeds, {
    run: (harness, requests) => {
      fed.push(...harness.entries.map(({ feed }) => feed));
      for (const it of harness.dependsOn ?? []) run.dependsOn.add(it);
      return runHarness(harness, requests, { ...run, collector });
    },
    note,
    skipsHeaders: !expectsHeaders(run.spec) && (run.base === undefined || !sendsHeaders(run.spec)),
  });
  const facts = { version: collector.version, fromMs: run.fromMs, toMs: Date.now() };
  const byExporter = Map.groupBy(captured, ({ exporter }) => exporter);
  const records = new Map([...byExporter].map(([exporter, payloads]) => [exporter, sortedRecords(payloads, facts)]));
  return { records, captured, fed };
}
