/**
 * Runs the part of an exporter's `headers_setter` that needs no network, file or missing variable. The real extension
 * then shows whether the pipeline kept the request's metadata.
 */
import { parseId, rowOf, typeOf } from "../collector/id.ts";
import { losesContext } from "../collector/steps.ts";
import type { Plain, PlainMap } from "../gitops/parse/plain-json.ts";
import { valueAt } from "../value-at.ts";
import { words } from "./components.ts";
import { reachable, type Feed, type Graph, type Pipeline } from "./graph.ts";
import { mapAt, mapsAt } from "./otlp.ts";
import { CannotTest } from "./problem.ts";
import { authenticatorsOf, isStarted, receiverAuth } from "./receiver-auth.ts";
import { isSetTo, resolveKnown, resolveReferences, scalarOf } from "./references.ts";
import { isStubbed } from "./stubs.ts";
import type { TestSpec } from "./test-schema.ts";

export type OutgoingHeaders = {
  /** The extension's type, as the configuration spells it. */
  type: string;
  /** The lowercase names of the headers that can be checked. */
  names: string[];
  /** The extension's `headers` entries. `fixed` has the exporter's own headers that these entries act on. */
  actions: PlainMap[];
  fixed: PlainMap;
  /** The reason why a header is left out, by header name. */
  untestable: Map<string, string>;
};
type Scene = { graph: Graph; spec: TestSpec; feeds: readonly Feed[]; id: string; exporter: PlainMap };

/** Any other key, such as `value_file`, may read the host. */
const SAFE_KEYS = words("action default_value from_attribute from_context key value");
const RUNNABLE_AUTH =
  "Only basicauth with htpasswd.inline runs, if the test checks headers, sets its variables and sends authorization";
const lower = (value: unknown): string => (scalarOf(value) ?? "").toLowerCase();

export function authenticatorOf({ config }: Graph, spec: TestSpec, exporter: string): string {
  const auth = resolveKnown(mapAt(config, "exporters", exporter)["auth"] ?? null, spec);
  return scalarOf(mapAt(auth)["authenticator"]) ?? "";
}

/** Undefined unless the exporter's authenticator is a `headers_setter` that the service starts. */
export function outgoingHeaders(
  graph: Graph,
  spec: TestSpec,
  feeds: readonly Feed[],
  id: string,
): OutgoingHeaders | undefined {
  const setter = authenticatorOf(graph, spec, id);
  if (typeOf(setter) !== "headerssetter" || !isStarted(graph, spec, setter)) return undefined;
  const [extension, exporter] = [mapAt(graph.config, "extensions", setter), mapAt(graph.config, "exporters", id)];
  const scene = { graph, spec, feeds, id, exporter: mapAt(resolveKnown(exporter, spec)) };
  const nameOf = (key: Plain | undefined): string => lower(resolveKnown(key ?? null, spec));
  const own = ownHeaders(exporter["headers"]);
  const found: OutgoingHeaders = {
    type: parseId(setter).type,
    names: [],
    actions: [],
    fixed: {},
    untestable: new Map(),
  };
  for (const [name, written] of Map.groupBy(mapsAt(extension, "headers"), (it) => nameOf(it["key"]))) {
    try {
      const fixed = own.get(name);
      if (name === "authorization" && extension["additional_auth"])
        throw new CannotTest("additional_auth does not run");
      // Over gRPC, the server gets both values.
      if (fixed !== undefined && typeOf(id) !== "otlphttp")
        throw new CannotTest("the exporter's own headers set it too");
      const actions = mapsAt(resolveReferences(written, spec, `extension ${setter}`));
      for (const action of actions) requireFaithful(action, scene);
      if (fixed !== undefined) found.fixed[name] = resolveReferences(fixed, spec, `exporter ${id}`);
      found.names.push(name);
      found.actions.push(...actions);
    } catch (error) {
      if (!(error instanceof CannotTest)) throw error;
      found.untestable.set(name, error.message);
    }
  }
  return found;
}

/** `headers` is a map, or a list of names and values. */
function ownHeaders(headers: Plain | undefined): Map<string, Plain> {
  const listed = mapsAt(headers).map(({ name, value = null }) => [name, value] as const);
  return new Map([...listed, ...Object.entries(mapAt(headers))].map(([name, value]) => [lower(name), value]));
}

/** Throws CannotTest if a host could send another value than the test. */
function requireFaithful(action: PlainMap, scene: Scene): void {
  const { graph, spec } = scene;
  const unsafe = Object.keys(action).find((key) => !SAFE_KEYS.has(key));
  if (unsafe !== undefined) throw new CannotTest(`a test does not apply ${unsafe}`);
  const key = action["from_attribute"] === undefined ? lower(action["from_context"]) : undefined;
  const feeds = scene.feeds.filter((feed) =>
    key === undefined
      ? authenticatorsOf(graph, spec, feed).some((it) => it !== "")
      : Object.keys(feed.headers ?? {}).some((it) => lower(it) === key),
  );
  if (key === undefined && feeds.some((feed) => receiverAuth(graph, spec, feed) === undefined))
    throw new CannotTest(`from_attribute needs the receiver's auth. ${RUNNABLE_AUTH}`);
  const loss = feeds.length === 0 ? undefined : (exporterLoss(key, scene) ?? processorLoss(key, { ...scene, feeds }));
  if (loss !== undefined) throw new CannotTest(`on a host, its source is lost in ${loss}`);
}

/** `key` names a request header. Without it, the source is an attribute of the authenticator, which no queue keeps. */
function exporterLoss(key: string | undefined, { exporter }: Scene): string | undefined {
  if (exporter["wal"] !== undefined) return "the exporter's wal";
  const queue = mapAt(exporter, "sending_queue");
  if (isSetTo(queue["enabled"], false)) return undefined;
  if (key === undefined && queue["storage"]) return "sending_queue.storage";
  if (!Object.hasOwn(queue, "batch") || isSetTo(mapAt(queue, "batch")["enabled"], false)) return undefined;
  if (key === undefined) return "sending_queue.batch";
  const kept = [valueAt(queue, ["batch", "partition", "metadata_keys"])].flat().map(lower);
  return kept.includes(key) ? undefined : `sending_queue.batch. Add ${key} to its partition.metadata_keys`;
}

/**
 * Finds a bypassed or stubbed processor that would drop request metadata on a host. Processors that run need no check.
 */
function processorLoss(key: string | undefined, { graph, spec, feeds, id }: Scene): string | undefined {
  const reached = reachable(graph, feeds, () => true);
  const upstream = new Set(reached.filter((it) => it.exporters.includes(id)));
  const feedsInto = (from: Pipeline, to: Pipeline): boolean =>
    from.exporters.some((it) => graph.connectors.has(it) && to.receivers.includes(it));
  for (const to of upstream) for (const from of reached) if (feedsInto(from, to)) upstream.add(from);
  const buffer = [...upstream]
    .flatMap((it) => it.processors)
    .filter((it) => rowOf("processors", it).test === "bypassed" || isStubbed(spec, it))
    .find((it) => losesContext(it, resolveKnown(mapAt(graph.config, "processors", it), spec), key));
  return buffer && `processor ${buffer}`;
}
