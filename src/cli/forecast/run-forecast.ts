/** Makes the forecast for each fleet that two revisions configure differently. */
import { shortId } from "../../domain/commit/commit-state.ts";
import { setMaxListeners } from "node:events";
import type { Pair } from "../../domain/forecast/compare-stream.ts";
import { configEffects } from "../../domain/forecast/config-effects.ts";
import { configurationKey } from "../../domain/forecast/configuration-key.ts";
import { FailsNow, forecastOf, processesAlike } from "../../domain/forecast/forecast.ts";
import type { SampleFile, Samples } from "../../domain/forecast/plan-runs.ts";
import { merged, reportOf, type FleetForecast, type Variant, NO_SAMPLE } from "../../domain/forecast/report.ts";
import type { Fleet } from "../../domain/gitops/kinds.ts";
import { knownSecrets } from "../../domain/gitops/known-secrets.ts";
import { samePlain } from "../../domain/gitops/parse/plain-json.ts";
import { findObject, fleets, policyOf } from "../../domain/gitops/snapshot.ts";
import type { Verdict } from "../../domain/gitops/validate.ts";
import { gateOf } from "../../domain/gitops/kinds/data-flow.ts";
import { CannotTest } from "../../domain/pipeline-test/problem.ts";
import { listText, plural } from "../../domain/plural.ts";
import {
  declaredAllowances,
  freezeFlowPolicy,
  type Allowance,
  type Forecast,
} from "../../domain/data-flow/gate/flow-policy.ts";
import { DECLARED, declaredEffect, declaredForecasts } from "../../domain/data-flow/gate/forecasts.ts";
import { maskInText } from "../../domain/secrets/mask.ts";
import type { Context } from "../command.ts";
import { collectorChooser, type ChooseCollector, type Collector } from "../pipeline-test/choose-collector.ts";
import { runHarness } from "../pipeline-test/run-harness.ts";
import { readTestFiles, type TestFile } from "../pipeline-test/test-files.ts";
import { sha256 } from "../repo/configurations.ts";
import { CannotRun } from "../repo/revision.ts";
import type { LiveFleet } from "./live-fleets.ts";
import type { ForecastOptions } from "./options.ts";
import { readStoredSamples, readTestInputs } from "./read-samples.ts";
import { configPairs, type ConfigPair } from "./variants.ts";
import type { Finding } from "../../domain/forecast/comparison.ts";
import { COLLECTOR_FAILS } from "../../domain/forecast/collector-errors.ts";
import { unacceptedLosses } from "../../domain/forecast/accepted-losses.ts";

export type Job = {
  /** The folder that has `samples/`. */
  root: string;
  verdicts: Pair<Verdict>;
  live: ReadonlyMap<string, LiveFleet>;
  /** From `runningCommits`. `read` throws CannotRun. */
  unfinished: { commits: ReadonlyMap<string, string>; read: (commit: string) => Promise<Verdict> };
  /** The files of `--sample`, which replace the stored ones. */
  given: readonly SampleFile[];
  options: ForecastOptions & { fleet?: string };
  context: Context;
  signal: AbortSignal;
};
type Running = Job & { tests: TestFile[]; choose: () => Promise<ChooseCollector> };

/** The code of the note on a configuration that could not be run. */
export const NOT_RUN = "not_run";
/** The code of the advice that `--write` makes obsolete. */
export const UNDECLARED = "undeclared";
const TIMEOUT_SECONDS = 300;

/** Omits fleets that have neither effects nor notes. */
export async function runForecast(job: Job): Promise<FleetForecast[]> {
  const { verdicts, options, context, signal } = job;
  setMaxListeners(0, signal);
  let chooser: Promise<ChooseCollector> | undefined;
  const choose = (): Promise<ChooseCollector> => (chooser ??= collectorChooser(options, context, signal));
  const running = { ...job, choose, tests: await readTestFiles(job.root) };
  const secrets = knownSecrets(verdicts.before.objects, verdicts.after.objects);
  const mask = (it: Finding): Finding => ({ ...it, message: maskInText(it.message, secrets) });
  const forecasts: FleetForecast[] = [];
  for (const after of fleets(verdicts.after).filter(({ name }) => (options.fleet ?? name) === name)) {
    const { fleet, streams, effects, notes } = await forecastFromRunning(running, after);
    if (effects.length + notes.length > 0)
      forecasts.push({ fleet, streams, effects: effects.map(mask), notes: notes.map(mask) });
  }
  return forecasts;
}

/** A change on top of an unfinished one brings both to the hosts that have neither. */
async function forecastFromRunning(job: Running, after: Fleet): Promise<FleetForecast> {
  const { verdicts, unfinished, options } = job;
  const [before, commit] = [findObject(verdicts.before, "Fleet", after.name), unfinished.commits.get(after.name)];
  const keyIn = ({ objects }: Verdict, fleet: Fleet): string => configurationKey(objects, fleet, sha256);
  if (
    commit === undefined ||
    options.against !== undefined ||
    before === undefined ||
    keyIn(verdicts.before, before) === keyIn(verdicts.after, after)
  )
    return forecastFleet(job, before, after);
  try {
    const running = await unfinished.read(commit);
    const forecast = await forecastFleet(
      { ...job, verdicts: { ...verdicts, before: running } },
      findObject(running, "Fleet", after.name),
      after,
    );
    const message = `This fleet is compared with commit ${shortId(commit)} instead, because the fleet's last change has not reached all hosts.`;
    return { ...forecast, notes: [{ code: "unfinished_change", message }, ...forecast.notes] };
  } catch (error) {
    if (!(error instanceof CannotRun)) throw error;
    return {
      fleet: after.name,
      streams: [],
      effects: job.live.get(after.name)?.effects ?? [],
      notes: [notRun(error.message)],
    };
  }
}

async function forecastFleet(job: Running, before: Fleet | undefined, after: Fleet): Promise<FleetForecast> {
  const { name: fleet } = after;
  const live = job.live.get(fleet);
  const without = (notes: Finding[], effects = live?.effects ?? []): FleetForecast => ({
    fleet,
    streams: [],
    effects,
    notes,
  });
  if (before === undefined)
    return without([{ code: "new_fleet", message: "No sample was compared: the earlier commit lacks the fleet." }]);
  const pairs = configPairs(job.verdicts, { before, after });
  const key = configurationKey(job.verdicts.after.objects, after, sha256);
  const isSameKey = key === configurationKey(job.verdicts.before.objects, before, sha256);
  if (pairs.length === 0 && !isSameKey)
    return without([
      notRun("the fleet does not render for a sample agent in both revisions. Add one to samples/agents."),
    ]);
  const forecasts = isSameKey ? [] : declaredFor(job.verdicts.after, after, key);
  const declared = forecasts.map(declaredEffect);
  const fromConfigs = [
    ...(live?.effects?.filter(({ code }) => code !== DECLARED) ??
      merged(pairs, ({ configs }) => configEffects(configs.before, configs.after))),
    ...declared,
  ];
  if (pairs.every(({ configs, releases }) => processesAlike(configs) && samePlain(releases.before, releases.after)))
    return without([], fromConfigs);
  try {
    const files = job.given.length > 0 ? job.given : await readStoredSamples(job.root, fleet);
    const samples = { files, tests: await readTestInputs(job.tests, fleet) };
    const variants: Variant[] = [];
    for (const pair of pairs) variants.push(await forecastPair(job, pair, samples));
    const report = reportOf(fleet, variants, live?.rates ?? []);
    const notes = [
      ...report.notes,
      ...(files.length === 0 ? [{ code: NO_SAMPLE, message: `For real data, run \`myrctl sample ${fleet}\`.` }] : []),
      ...(declared.length > 0 ? [] : adviceFor(job.verdicts.after, after, report)),
    ];
    const granted = { forecasts, allowances: newAllowances(job.verdicts, { before, after }) };
    const losses = unacceptedLosses(
      variants.flatMap(({ streams }) => streams),
      granted,
    );
    return { ...report, effects: [...losses, ...report.effects, ...fromConfigs], notes };
  } catch (error) {
    if (!(error instanceof CannotRun) && !(error instanceof CannotTest)) throw error;
    // Once a collector has data, its errors can quote the data.
    const [first = "", ...details] = error.message.split("\n");
    const isSafe = error instanceof CannotRun || first.endsWith("before it was ready");
    const reason = isSafe && details.length > 0 ? `${first}: ${details.join(" ")}` : first;
    if (!(error instanceof FailsNow)) return without([notRun(reason)], fromConfigs);
    const where = error.suspects.length > 0 ? `; check ${listText(error.suspects)}` : "";
    const failure = {
      code: COLLECTOR_FAILS,
      message: `only the new revision fails on the sample: ${reason}${where}`,
    };
    return without([notRun("the collector failed.")], [failure, ...fromConfigs]);
  }
}

export const notRun = (reason: string): Finding => ({ code: NOT_RUN, message: `No sample was compared: ${reason}` });

async function forecastPair(
  job: Running,
  { agents, configs, releases }: ConfigPair,
  samples: Samples,
): Promise<Variant> {
  if (process.platform === "win32") throw new CannotRun("on Windows, use WSL or a container.");
  const choose = await job.choose();
  const collectors: Pair<Collector> = {
    before: await choose(releases.before, false),
    after: await choose(releases.after, false),
  };
  const shared = {
    signal: job.signal,
    timeoutSeconds: TIMEOUT_SECONDS,
    configTexts: new Map(),
  };
  const forecast = await forecastOf(
    configs,
    samples,
    (side, spec, errors) => (harness, requests) =>
      runHarness(harness, requests, { ...shared, ...errors, spec, collector: collectors[side] }),
    Date.now(),
  );
  const others = (["before", "after"] as const).filter(
    (it) => ![collectors[it].version, ""].includes(releases[it].version),
  );
  const versions = others.map((side) => ({
    code: "other_version",
    message: `The sample ran in collector ${collectors[side].version}, not in the fleet's ${releases[side].version}.`,
  }));
  return { ...forecast, agents, notes: [...sampleNotes(samples), ...forecast.notes, ...versions] };
}

function sampleNotes({ files, tests }: Samples): Finding[] {
  const described = [...Map.groupBy(files, ({ name }) => name)].map(([name, parts]) => {
    const { host, takenAt } = parts[0] ?? {};
    const records = plural(
      parts.reduce((sum, it) => sum + it.records, 0),
      "record",
    );
    return `${name} (${records}${host === undefined ? "" : ` from ${host}`}${takenAt === undefined ? "" : `, ${takenAt.slice(0, 10)}`})`;
  });
  const own =
    files.length > 0 ? listText(described) : `the input of ${plural(tests.length, "test")} and the built-in one`;
  const builtIn = "the built-in one, which shows what disappears but not how much";
  const masked =
    "The sample is masked. It cannot show the effect of a rule that depends on a body, span name or attribute value.";
  return [
    { code: "sample", message: `Sample: ${files.length + tests.length > 0 ? own : builtIn}.` },
    ...(files.some(({ isMasked }) => isMasked === true) ? [{ code: "sample_masked", message: masked }] : []),
    ...files.flatMap(({ name, isCutOff }) =>
      isCutOff ? { code: "sample_cut_off", message: `The last line of ${name} is cut off, and was left out.` } : [],
    ),
  ];
}

/** The forecasts that the fleet's policy declares for this configuration. */
function declaredFor(verdict: Verdict, fleet: Fleet, configuration: string): Forecast[] {
  const dataFlow = gateOf(policyOf(verdict, fleet).spec);
  return dataFlow === undefined
    ? []
    : declaredForecasts({ ...freezeFlowPolicy(dataFlow), configuration }, fleet.name, []);
}

/** An entry applies to one change, so those of the older revision accept nothing. */
function newAllowances(verdicts: Pair<Verdict>, fleet: Pair<Fleet>): Allowance[] {
  const [was, is] = (["before", "after"] as const).map((it) => gateOf(policyOf(verdicts[it], fleet[it]).spec));
  return is === undefined ? [] : declaredAllowances(freezeFlowPolicy(is), fleet.after.name, was?.expected ?? []);
}

function adviceFor(verdict: Verdict, fleet: Fleet, { streams }: FleetForecast): Finding[] {
  if (gateOf(policyOf(verdict, fleet).spec) === undefined || streams.every(({ items }) => items === null)) return [];
  return [{ code: UNDECLARED, message: "To have the canary check these figures, run `myrctl forecast --write`." }];
}
