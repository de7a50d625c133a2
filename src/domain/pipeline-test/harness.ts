/**
 * Plans what a collector runs for a test: the pipelines that the input reaches, between receivers and exporters of our
 * own. Only listed components are copied, so `service.telemetry` and other extensions never reach the collector.
 */
import { rowOf, typeOf } from "../collector/id.ts";
import { buffers, keptHeaders } from "../collector/steps.ts";
import type { Plain, PlainMap } from "../gitops/parse/plain-json.ts";
import { isSpanMetrics } from "./components.ts";
import { fileLogReceiver } from "./file-log.ts";
import { connects, reachable, type Feed, type Graph, type Pipeline } from "./graph.ts";
import { inputFacts, type InputFacts } from "./input-facts.ts";
import { mapAt, mapsAt } from "./otlp.ts";
import { authenticatorOf, outgoingHeaders, type OutgoingHeaders } from "./outgoing-headers.ts";
import { CannotTest } from "./problem.ts";
import { connectorOf, processorOf, settingsOf } from "./processors.ts";
import { receiverAuth } from "./receiver-auth.ts";
import { receiverReplacements } from "./receivers.ts";
import { notesOf, type Replacement } from "./replacement.ts";
import { metadataOf, readsHeaders } from "./request-context.ts";
import { isStubbed } from "./stubs.ts";
import type { TestSpec } from "./test-schema.ts";

/** `path` is where the feed's lines go, relative to the collector's folder. `extensions` authenticate its requests. */
export type Entry = { id: string; config: Plain; feed: Feed; path?: string; extensions?: PlainMap };

export type Harness = {
  entries: Entry[];
  processors: PlainMap;
  connectors: PlainMap;
  /** Each exporter that is not among `connectors` is captured under its ID. */
  pipelines: Pipeline[];
  /** By exporter ID. */
  headers?: ReadonlyMap<string, OutgoingHeaders>;
  /** How the run differs from a host's. */
  notes: string[];
  /** The stubs and the receivers' settings on which a host's result may depend. */
  dependsOn?: string[];
};

/** Effectively unlimited. The configured size limits only produce a note, because tests send JSON and hosts may not. */
const MAX_REQUEST_BYTES = 2 ** 30;

/** `skipsHeaders` leaves out `headers_setter`, which the collector then does not need. Throws CannotTest. */
export function planHarness(graph: Graph, spec: TestSpec, feeds: readonly Feed[], skipsHeaders = false): Harness {
  const runs = (id: string): boolean => graph.connectors.has(id) && !isSpanMetrics(id) && !isStubbed(spec, id);
  const reached = reachable(graph, feeds, runs);
  const routes = feeds.map((feed) => ({ feed, pipelines: reachable(graph, [feed], runs) }));
  const feedsOf = (key: "processors" | "exporters", id: string): Feed[] =>
    routes.filter(({ pipelines }) => pipelines.some((it) => it[key].includes(id))).map(({ feed }) => feed);
  const factsOf = sharedFacts((id) => feedsOf("processors", id));
  const used = (key: "processors" | "exporters"): string[] => [...new Set(reached.flatMap((it) => it[key]))];
  const receivers = routes.map(({ feed, pipelines }, index) => receiverOf(graph, spec, feed, index, pipelines));
  const entries = receivers.map(({ entry }) => entry);
  const processors = new Map(used("processors").map((id, k) => [id, processorOf(graph, spec, id, k, factsOf(id))]));
  const connectors = new Map(used("exporters").flatMap((id) => (runs(id) ? [[id, connectorOf(graph, spec, id)]] : [])));
  const headers = new Map(
    (skipsHeaders ? [] : used("exporters")).flatMap((id) => {
      const found = outgoingHeaders(graph, spec, feedsOf("exporters", id), id);
      return found === undefined ? [] : [[id, found] as const];
    }),
  );
  const replaced = [...receivers.flatMap((it) => it.replaced), ...processors.values(), ...connectors.values()];
  return {
    entries,
    processors: Object.fromEntries(
      [...processors.values()].flatMap((it) => (it.runsAs ? [[it.runsAs, it.inTest]] : [])),
    ),
    connectors: Object.fromEntries([...connectors].map(([id, it]) => [id, it.inTest])),
    pipelines: reached.map((pipeline) => ({
      ...pipeline,
      receivers: [
        ...entries.filter(({ feed }) => pipeline.receivers.includes(feed.receiver)).map(({ id }) => id),
        ...[...connectors.keys()].filter((id) => reached.some((from) => connects(id, from, pipeline))),
      ],
      processors: pipeline.processors.flatMap((id) => processors.get(id)?.runsAs ?? []),
    })),
    headers,
    dependsOn: [
      ...receivers.filter(hasUnappliedSettings).map(({ entry }) => `the settings of receiver ${entry.feed.receiver}`),
      ...[...processors.keys(), ...used("exporters").filter((id) => graph.connectors.has(id))]
        .filter((id) => isStubbed(spec, id) || rowOf("processors", id).test === "stubbed")
        .map((id) => `the stubbed ${id}`),
    ],
    notes: [
      ...omissions(graph, spec, routes),
      ...new Set(replaced.flatMap(notesOf)),
      ...[...headers].flatMap(([id, { untestable }]) =>
        [...untestable].map(([name, reason]) => `exporter ${id}: header ${name} is left out: ${reason}`),
      ),
    ],
  };
}

type Receiver = { entry: Entry; replaced: Replacement[] };

/** Only OTLP and lines have a rule for each setting. Any setting of another receiver may drop or change its data. */
function hasUnappliedSettings({ entry: { feed }, replaced }: Receiver): boolean {
  const hasRules = feed.lines !== undefined || typeOf(feed.receiver) === "otlp";
  return replaced.some((it) => (hasRules ? notesOf(it) : Object.keys(it.onHost)).length > 0);
}

/** Processors that get the same feeds share one measurement of them. */
function sharedFacts(feedsOf: (processor: string) => Feed[]): (processor: string) => InputFacts {
  const known = new Map<string, InputFacts>();
  return (processor) => {
    const feeds = feedsOf(processor);
    const key = JSON.stringify(feeds.map((it) => [it.receiver, it.payloads.length]));
    const facts = known.get(key) ?? inputFacts(() => feeds.flatMap((it) => it.payloads));
    known.set(key, facts);
    return facts;
  };
}

export function otlpEntry(
  feed: Feed,
  index: number,
  hasMetadata: boolean,
  auth?: { id: string; config: Plain },
): Entry {
  // Port 0 picks a free port, which the collector logs.
  const server = { endpoint: "127.0.0.1:0", include_metadata: hasMetadata, max_request_body_size: MAX_REQUEST_BYTES };
  const http = { ...server, ...(auth && { auth: { authenticator: auth.id } }) };
  return {
    id: `otlp/myrctl-${index}`,
    config: { protocols: { http } },
    feed,
    ...(auth && { extensions: { [auth.id]: auth.config } }),
  };
}

function receiverOf(graph: Graph, spec: TestSpec, feed: Feed, index: number, pipelines: readonly Pipeline[]): Receiver {
  const { receiver: id } = feed;
  if (feed.lines === undefined)
    return {
      entry: otlpEntry(feed, index, metadataOf(graph, spec, feed).keep.length > 0, receiverAuth(graph, spec, feed)),
      replaced: receiverReplacements(graph, spec, feed, settingsIn(graph, spec, pipelines)),
    };
  if (!rowOf("receivers", id).readsLines)
    throw new CannotTest(`lines require a file log receiver. Give ${id} logs instead.`, ["input", id, "lines"]);
  const path = `input-${index}.log`;
  const replacement = fileLogReceiver(settingsOf(graph, spec, "receiver", id), spec, feed, path);
  return { entry: { id, config: replacement.inTest, feed, path }, replaced: [replacement] };
}

/** The written settings of every component that could read a request's context in these pipelines. */
const settingsIn = (graph: Graph, spec: TestSpec, pipelines: readonly Pipeline[]): Plain[] =>
  pipelines.flatMap(({ processors, exporters }) => [
    ...processors.map((id) => mapAt(graph.config, "processors", id)),
    ...exporters.flatMap((id) => [
      mapAt(graph.config, graph.connectors.has(id) ? "connectors" : "exporters", id),
      mapAt(graph.config, "extensions", authenticatorOf(graph, spec, id)),
    ]),
  ]);

/** Notes about the components that do not run in the test. */
function omissions(graph: Graph, spec: TestSpec, routes: readonly { feed: Feed; pipelines: Pipeline[] }[]): string[] {
  const among = (test: "stubbed" | "bypassed"): string[] =>
    [...new Set(routes.flatMap(({ pipelines }) => pipelines.flatMap((it) => it.processors)))].filter(
      (id) => rowOf("processors", id).test === test && !isStubbed(spec, id),
    );
  const losesHeaders = (id: string): boolean =>
    buffers(id, mapAt(graph.config, "processors", id)) &&
    routes.some(
      ({ feed, pipelines }) =>
        metadataOf(graph, spec, feed).keep.length > 0 &&
        pipelines.some((it) => it.processors.includes(id)) &&
        readsHeaders(settingsIn(graph, spec, pipelines)),
    );
  const effectOf = (id: string): string => {
    if (!losesHeaders(id)) return "it changes no record";
    const kept = keptHeaders(id, mapAt(graph.config, "processors", id)).join(", ");
    return `on a host, the components behind it do not see the request's headers${kept && `, except ${kept}`}`;
  };
  return [
    ...among("stubbed").map((id) => `${id} is stubbed and adds nothing. Set stubs: {${id}: {resource: {KEY: VALUE}}}`),
    ...among("bypassed").map((id) => `${id} is bypassed; ${effectOf(id)}`),
    ...routes
      .filter(
        ({ feed }) =>
          feed.lines === undefined && mapsAt(graph.config, "receivers", feed.receiver, "operators").length > 0,
      )
      .map(({ feed }) => `the operators of ${feed.receiver} did not run, because its input is not lines`),
  ];
}
