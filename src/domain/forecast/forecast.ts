/** Runs a fleet's samples through two revisions of one configuration, and compares what each exporter gets. */
import { writtenPipelines } from "../collector/config.ts";
import { canonicalJson, type PlainMap } from "../gitops/parse/plain-json.ts";
import { graphOf, type Feed, type Graph } from "../pipeline-test/graph.ts";
import { mapAt } from "../pipeline-test/otlp.ts";
import { CannotTest } from "../pipeline-test/problem.ts";
import { runPipelines, type Captured, type Runner } from "../pipeline-test/run-pipelines.ts";
import { SIGNALS, type Signal, type TestSpec } from "../pipeline-test/test-schema.ts";
import { compareStream, type Observed, type Pair, type StreamForecast } from "./compare-stream.ts";
import { coverageOf } from "./coverage.ts";
import { feedsFor, planRuns, sharedSettings, type Revisions, type Run, type Samples } from "./plan-runs.ts";
import { renamesOf } from "./renames.ts";
import { endsOf, keyOf, routeTo, uniqueEnds } from "./routes.ts";
import { runnableSpec, stepsOf } from "./stand-ins.ts";
import { emptyTally, sumTallies, tallyOf, type Tally } from "./tally.ts";
import { MIN_ITEMS, type Finding, finding } from "./comparison.ts";
import { COLLECTOR_FAILS, errorFindings, noErrors, withoutData, type Errors } from "./collector-errors.ts";
import { mentionedNames } from "./mentioned-names.ts";
import { isLocalExporter } from "../data-flow/components.ts";

type Side = keyof Pair<unknown>;
/** Starts a collector of the revision's version. An error in the data goes to `errors`, and does not end the run. */
export type RunCollector = (side: Side, spec: TestSpec, errors: Errors) => Runner["run"];
export type Forecast = { streams: StreamForecast[]; effects: Finding[]; notes: Finding[] };

/** Thrown if only the new revision's collector fails. The message's lines after the first can quote the data. */
export class FailsNow extends CannotTest {
  readonly suspects: string[];

  constructor(message: string, suspects: string[]) {
    super(message);
    this.suspects = suspects;
  }
}

/** Keyed by `keyOf(exporter)`. */
type Output = Map<string, Tally>;
type Result = Pair<Output> & { isBuiltIn: boolean; errors: Pair<Errors> };

/** Whether the two configurations treat data alike, whatever their receivers and exporters connect to. */
export function processesAlike({ before, after }: Pair<PlainMap>): boolean {
  const processing = (config: PlainMap): string =>
    canonicalJson([
      ...["receivers", "processors", "connectors", "extensions"].map((kind) => mapAt(config, kind)),
      mapAt(writtenPipelines(config)),
    ]);
  return processing(before) === processing(after);
}

/** Throws CannotTest if a collector cannot run its revision. */
export async function forecastOf(
  configs: Pair<PlainMap>,
  samples: Samples,
  runCollector: RunCollector,
  nowMs: number,
): Promise<Forecast> {
  const settings = sharedSettings(samples.tests);
  const bare = runnableSpec(new Map(), settings);
  const revisions: Revisions = {
    before: graphOf(configs.before, bare),
    after: graphOf(configs.after, bare),
    oldIds: new Map(Array.from(renamesOf(configs.before, configs.after, "receivers"), ([old, id]) => [id, old])),
  };
  const plan = planRuns(revisions, samples, nowMs);
  const inputOf = (signal: Signal, isBuiltIn: boolean): Tally => {
    const feeds = plan.runs.flatMap((it) => (it.isBuiltIn === isBuiltIn ? it.feeds : []));
    return tallyOf(feeds.flatMap(({ payloads }) => payloads.filter((it) => it.signal === signal)));
  };
  const own = SIGNALS.map((signal) => [signal, inputOf(signal, false)] as const);
  const inputs = new Map(own.map(([signal, tally]) => [signal, sumTallies([tally, inputOf(signal, true)])]));
  const isLarge = own.reduce((sum, [, { items }]) => sum + items, 0) >= MIN_ITEMS;
  const results: Result[] = [];
  for (const run of plan.runs) {
    const start = (it: Run): Promise<Result> => runBoth(it, revisions, isLarge && !run.isBuiltIn, runCollector);
    const result = await start(run);
    const isExact = !hasDropped(result) || run.isBuiltIn || samples.files.length === 0;
    results.push(isExact ? result : await start(asRecorded(revisions, samples, nowMs) ?? run));
  }
  const steps = {
    before: stepsOf(revisions.before, settings, isLarge),
    after: stepsOf(revisions.after, settings, isLarge),
  };
  const context = {
    steps,
    covered: plan.covered,
    oldIds: revisions.oldIds,
    hasFile: samples.files.length > 0,
    isMasked: samples.files.some(({ isMasked }) => isMasked === true),
    hasErrors: results.some((it) => !it.isBuiltIn && hasDropped(it)),
  };
  const observed = observe(revisions, results);
  const streams = observed.map((it) => {
    const stream = compareStream(it, { ...context, input: inputs.get(it.signal) ?? emptyTally() });
    const stays = (name: string): boolean => !hasMoved(name, it, observed);
    return { ...stream, lost: stream.lost.filter(stays), gone: stream.gone.filter(stays) };
  });
  const { effects, notes } = coverageOf(revisions, steps, plan, streams);
  const sampled = new Set(own.flatMap(([, { services }]) => [...services.keys()]));
  const failures = results.flatMap((it, at) => errorsOf(it, plan.runs[at]?.feeds ?? [], revisions, context.isMasked));
  return {
    streams,
    effects: [...failures, ...effects, ...(context.hasFile ? unsampledServices(configs, sampled) : [])],
    notes,
  };
}

const hasDropped = ({ errors }: Result): boolean => errors.before.dropped.size + errors.after.dropped.size > 0;

/** Requests are joined for speed. An error drops a whole request, so its loss shows only at the recorded size. */
const asRecorded = (revisions: Revisions, { files, tests }: Samples, nowMs: number): Run | undefined =>
  planRuns(revisions, { tests, files: files.map((it) => ({ ...it, payloads: it.recorded() })) }, nowMs).runs[0];

/** A service is not lost if another backend takes it over, or already has it when its exporter is removed. */
const hasMoved = (service: string, from: Observed, all: readonly Observed[]): boolean =>
  (isLocalExporter(from.id) && all.some((it) => it.signal === from.signal && !isLocalExporter(it.id))) ||
  all.some((it) => {
    const { before, after } = from.own.before.services.has(service) ? it.own : it.all;
    return (
      it.signal === from.signal &&
      !isLocalExporter(it.id) &&
      after.services.has(service) &&
      (from.routes.after === undefined || !before.services.has(service))
    );
  });

function errorsOf(
  { errors, isBuiltIn }: Result,
  feeds: readonly Feed[],
  { after }: Revisions,
  isMasked: boolean,
): Finding[] {
  const data = isBuiltIn
    ? []
    : feeds.flatMap(({ payloads, lines }) => [...payloads.map(({ json }) => json), lines ?? ""]);
  const quote = (error: string): string => withoutData(error, JSON.stringify(after.config["processors"] ?? {}), data);
  const found = errorFindings(errors, quote, (error) => suspectsOf(after, error));
  const source = isBuiltIn ? " (built-in sample)" : isMasked ? " (masked sample)" : "";
  // The built-in sample's text is not in the format that a user's parser expects.
  return found.flatMap((it) =>
    isBuiltIn && it.code !== COLLECTOR_FAILS ? [] : { ...it, message: it.message + source },
  );
}

/** The services that the change singles out by name, and of which the sample has nothing. */
function unsampledServices({ before, after }: Pair<PlainMap>, sampled: ReadonlySet<string>): Finding[] {
  const known = mentionedNames([before]).services;
  const names = mentionedNames([after]).services.filter((it) => !known.includes(it) && !sampled.has(it));
  const text = "the change names @, of which the sample has nothing, so that effect is unknown";
  return finding("service_unsampled", names, text, text);
}

async function runBoth(run: Run, revisions: Revisions, isLarge: boolean, runCollector: RunCollector): Promise<Result> {
  const errors = { before: noErrors(), after: noErrors() };
  const outputOf = async (side: Side, graph: Graph, feeds: Feed[]): Promise<Output> => {
    const spec = runnableSpec(stepsOf(graph, run.settings, isLarge), run.settings);
    // The harness's notes are discarded, because they can quote the user's data.
    const captured = await runPipelines(graph, spec, feeds, {
      run: runCollector(side, spec, errors[side]),
      note: () => undefined,
      allowsSilence: true,
    });
    const streams = Map.groupBy(captured, ({ exporter: id, signal }: Captured) => keyOf({ id, signal }));
    return new Map(Array.from(streams, ([key, requests]) => [key, tallyOf(requests)]));
  };
  const { before, after, oldIds } = revisions;
  const outputs = [
    outputOf("before", before, feedsFor(before, run.feeds, oldIds)),
    outputOf("after", after, feedsFor(after, run.feeds)),
  ] as const;
  // Wait for both collectors to exit before throwing an error.
  const [, now] = await Promise.allSettled(outputs);
  const old = await outputs[0];
  if (now.status === "rejected" && now.reason instanceof CannotTest)
    throw new FailsNow(now.reason.message, suspectsOf(after, now.reason.message));
  if (old.size === 0 && errors.before.dropped.size > 0 && !run.isBuiltIn && (await outputs[1]).size === 0)
    throw new CannotTest("both revisions refuse the whole sample");
  return { isBuiltIn: run.isBuiltIn, errors, before: old, after: await outputs[1] };
}

/** The processors that call a function which the collector's error quotes. */
const suspectsOf = ({ config }: Graph, message: string): string[] =>
  Object.entries(mapAt(config, "processors")).flatMap(([id, settings]) => {
    const calls = JSON.stringify(settings).match(/\b[A-Z]\w+\(/g) ?? [];
    return calls.some((call) => message.includes(call)) ? id : [];
  });

function observe({ before, after }: Revisions, results: readonly Result[]): Observed[] {
  const newIds = renamesOf(before.config, after.config, "exporters");
  const oldIds = new Map(Array.from(newIds, ([old, id]) => [id, old]));
  const old = endsOf(before, "exporters").map((it) => ({ ...it, id: newIds.get(it.id) ?? it.id }));
  return uniqueEnds([...endsOf(after, "exporters"), ...old]).map((end) => {
    const ends = { before: { ...end, id: oldIds.get(end.id) ?? end.id }, after: end };
    const tallies = (runs: readonly Result[]): Pair<Tally> => {
      const sum = (side: Side): Tally => sumTallies(runs.flatMap((it) => it[side].get(keyOf(ends[side])) ?? []));
      return { before: sum("before"), after: sum("after") };
    };
    return {
      ...end,
      oldId: ends.before.id,
      routes: { before: routeTo(before, ends.before), after: routeTo(after, ends.after) },
      own: tallies(results.filter((it) => !it.isBuiltIn)),
      all: tallies(results),
    };
  });
}
