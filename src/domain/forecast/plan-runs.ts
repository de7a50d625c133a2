/** Decides what each receiver gets: a sample file, or else the tests' inputs and the built-in sample. */
import { typeOf } from "../collector/id.ts";
import { canonicalJson } from "../gitops/parse/plain-json.ts";
import type { Feed, Graph } from "../pipeline-test/graph.ts";
import { mapAt } from "../pipeline-test/otlp.ts";
import { CannotTest } from "../pipeline-test/problem.ts";
import { SIGNALS } from "../pipeline-test/test-schema.ts";
import { listText } from "../plural.ts";
import { leadingEnrichment, type Behind } from "../sampling/enrichment.ts";
import { builtInPayload } from "./built-in-sample.ts";
import { mentionedHeaders, mentionedNames } from "./mentioned-names.ts";
import { endsOf, keyOf, pipelinesOf, uniqueEnds, type End } from "./routes.ts";
import type { SampleData, Heading } from "./sample-file.ts";
import type { Settings } from "./stand-ins.ts";
import { SENDER_MARK } from "./tally.ts";

export type SampleFile = SampleData & Partial<Heading> & { name: string };
export type Enriched = Behind & Pick<End, "signal">;
export type TestInput = Settings & { feeds: Feed[] };
export type Samples = { files: readonly SampleFile[]; tests: readonly TestInput[] };
/** `oldIds`: the former ID of each renamed receiver. Everything else uses the new IDs. */
export type Revisions = { before: Graph; after: Graph; oldIds: ReadonlyMap<string, string> };
/** One start of a collector for each revision. */
export type Run = { isBuiltIn: boolean; settings: Settings; feeds: Feed[] };
/** `covered`: the keys of the receivers that the user's sample represents. `unused`: files that no pipeline takes. `assumed`: covered receivers whose data is only assumed to be like another's. */
export type RunPlan = { runs: Run[]; covered: Set<string>; unused: string[]; assumed: string[]; enriched: Enriched[] };

export function receiversOf({ before, after, oldIds }: Revisions): End[] {
  const newIds = new Map(Array.from(oldIds, ([id, old]) => [old, id]));
  const old = endsOf(before, "receivers").map((it) => ({ ...it, id: newIds.get(it.id) ?? it.id }));
  return uniqueEnds([...endsOf(after, "receivers"), ...old]);
}

/** The values that the tests give to references and stubs. They also serve the other samples. */
export const sharedSettings = (tests: readonly TestInput[]): Settings => ({
  env: Object.assign({}, ...tests.map((it) => it.env).toReversed()) as Settings["env"],
  providers: Object.assign({}, ...tests.map((it) => it.providers).toReversed()) as Settings["providers"],
  stubs: Object.fromEntries(
    tests.flatMap((it) => Object.entries(it.stubs ?? {})).filter(([, stub]) => stub.resource !== undefined),
  ),
  featureGates: tests[0]?.featureGates ?? [],
});

export function planRuns(revisions: Revisions, { files, tests }: Samples, nowMs: number): RunPlan {
  const settings = sharedSettings(tests);
  const placed = files.map((file) => ({ file, places: placesOf(file, revisions) }));
  const fromFiles = new Set(placed.flatMap(({ places }) => places.flatMap(({ covers }) => covers.map(keyOf))));
  const configs = [revisions.before.config, revisions.after.config];
  const mentioned = mentionedNames(configs);
  const names = mentionedHeaders(configs);
  const sent =
    names.length === 0 ? {} : { headers: Object.fromEntries(names.map((name) => [name, SENDER_MARK + name])) };
  const builtIn = receiversOf(revisions)
    .filter((it) => !fromFiles.has(keyOf(it)))
    .map((it): Feed => {
      const own = mapAt(revisions.before.config, "receivers")[revisions.oldIds.get(it.id) ?? it.id];
      const receiver = { ...it, settings: own ?? mapAt(revisions.after.config, "receivers", it.id) };
      return { receiver: it.id, payloads: [builtInPayload(receiver, mentioned, nowMs)], ...sent };
    });
  const feeds = placed.flatMap(({ places }) => places.map(({ feed }) => ({ ...feed, ...sent })));
  const enriched = files.flatMap((it) => enrichedIn(it, revisions));
  // A test's stub must not add its attributes to those of the real processor.
  const stubs = Object.fromEntries(
    Object.entries(settings.stubs ?? {}).filter(([id]) => !enriched.some((it) => it.processors.includes(id))),
  );
  const sampled = [...feeds.map((it) => it.receiver), ...enriched.flatMap((it) => it.receivers)];
  const own =
    feeds.length > 0 ? [{ isBuiltIn: false, settings: { ...settings, stubs }, feeds }] : testRuns(tests, settings);
  return {
    runs: [...own, ...(builtIn.length > 0 ? [{ isBuiltIn: true, settings, feeds: builtIn }] : [])],
    covered: feeds.length > 0 ? fromFiles : new Set(tests.flatMap((it) => it.feeds.flatMap(endsOfFeed)).map(keyOf)),
    unused: placed.flatMap(({ file, places }) => (places.length === 0 ? file.name : [])),
    assumed: placed
      .flatMap(({ file, places }) => (file.receiver === undefined ? [] : places.flatMap(({ covers }) => covers)))
      .flatMap(({ id }) => (sampled.includes(id) ? [] : id)),
    enriched,
  };
}

/** Throws CannotTest unless both revisions enrich the data as the host did, because that cannot be undone. */
function enrichedIn({ behind, payloads }: SampleFile, { before, after, oldIds }: Revisions): Enriched[] {
  const signal = payloads[0]?.signal;
  if (behind === undefined || signal === undefined) return [];
  const { receivers, processors } = behind;
  const sampledOf = (ids: readonly string[]): number =>
    receivers.filter((id) => ids.some((it) => (oldIds.get(it) ?? it) === (oldIds.get(id) ?? id))).length;
  const fed = [...before.pipelines, ...after.pipelines].filter(
    (it) => it.signal === signal && sampledOf(it.receivers) > 0,
  );
  const [was, is] = [before, after].map(({ config }) =>
    canonicalJson(processors.map((id) => mapAt(config, "processors", id))),
  );
  const fits = fed.every(
    (it) =>
      sampledOf(it.receivers) === receivers.length &&
      processors.every((id, at) => leadingEnrichment(it.processors)[at] === id),
  );
  if (fits && was === is) return [{ ...behind, signal }];
  throw new CannotTest(
    `the sample was taken behind ${listText(processors)}, and a revision differs before that point. Take one without --enriched.`,
  );
}

const endsOfFeed = ({ receiver: id, lines, payloads }: Feed): End[] =>
  lines === undefined ? payloads.map(({ signal }) => ({ id, signal })) : [{ id, signal: "logs" }];

/** A file does not say which receiver its data came from. It represents all receivers that feed the same pipelines. */
function placesOf(file: SampleFile, revisions: Revisions): { feed: Feed; covers: End[] }[] {
  const { before, after, oldIds } = revisions;
  const inBefore = (it: End): string[] => pipelinesOf(before, { ...it, id: oldIds.get(it.id) ?? it.id });
  const entryOf = (it: End): string => JSON.stringify([inBefore(it), pipelinesOf(after, it)]);
  return SIGNALS.flatMap((signal) => {
    const payloads = file.payloads.filter((it) => it.signal === signal);
    const all = receiversOf(revisions).filter((it) => it.signal === signal);
    const existing = all.filter((it) => inBefore(it).length > 0);
    const chosen =
      file.receiver === undefined
        ? (existing.find(({ id }) => typeOf(id) === "otlp") ?? existing[0])
        : all.find(({ id }) => id === file.receiver || oldIds.get(id) === file.receiver);
    if (chosen === undefined || payloads.length === 0) return [];
    return { feed: { receiver: chosen.id, payloads }, covers: all.filter((it) => entryOf(it) === entryOf(chosen)) };
  });
}

/** Tests with equal settings share a run, except that a file log receiver reads one file. */
function testRuns(tests: readonly TestInput[], shared: Settings): Run[] {
  const groups = Map.groupBy(tests, ({ feeds, env, providers, stubs, featureGates }, index) =>
    feeds.some(({ lines }) => lines !== undefined) ? index : JSON.stringify([env, providers, stubs, featureGates]),
  );
  return Array.from(groups.values(), (group) => ({
    isBuiltIn: false,
    settings: { ...sharedSettings([...group, ...tests]), stubs: group[0]?.stubs ?? shared.stubs ?? {} },
    feeds: group.flatMap(({ feeds }) => feeds),
  }));
}

/** The part of the input that a revision has receivers for, under that revision's IDs. */
export const feedsFor = (graph: Graph, feeds: readonly Feed[], ids?: ReadonlyMap<string, string>): Feed[] =>
  feeds.flatMap((feed) => {
    const id = ids?.get(feed.receiver) ?? feed.receiver;
    const takes = (signal: End["signal"]): boolean => pipelinesOf(graph, { id, signal }).length > 0;
    const payloads = feed.payloads.filter(({ signal }) => takes(signal));
    return payloads.length > 0 || (feed.lines !== undefined && takes("logs"))
      ? { ...feed, receiver: id, payloads }
      : [];
  });
