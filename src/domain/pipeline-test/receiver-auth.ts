/** Runs a receiver's `basicauth` for a test that checks headers, because `from_attribute` reads its result. */
import { typeOf } from "../collector/id.ts";
import type { PlainMap } from "../gitops/parse/plain-json.ts";
import type { Feed, Graph } from "./graph.ts";
import { mapAt } from "./otlp.ts";
import { CannotTest } from "./problem.ts";
import { resolveKnown, resolveReferences, scalarOf } from "./references.ts";
import { serversOf } from "./request-context.ts";
import type { TestSpec } from "./test-schema.ts";

export const isStarted = ({ config }: Graph, spec: TestSpec, extension: string): boolean =>
  [resolveKnown(mapAt(config, "service")["extensions"] ?? null, spec)].flat().includes(extension);

/** The different authenticators of a receiver's protocols. A protocol without one has the empty name. */
export const authenticatorsOf = (graph: Graph, spec: TestSpec, { receiver }: Feed): string[] => [
  ...new Set(serversOf(graph, spec, receiver).map(([, it]) => scalarOf(mapAt(it, "auth")["authenticator"]) ?? "")),
];

/** The authenticator that runs for this feed, if any. Other kinds and settings use the network or the host's files. */
export function receiverAuth(graph: Graph, spec: TestSpec, feed: Feed): { id: string; config: PlainMap } | undefined {
  const checksHeaders = Object.values(spec.expect ?? {}).some((it) => it.headers !== undefined);
  const hasCredentials = Object.keys(feed.headers ?? {}).some((it) => it.toLowerCase() === "authorization");
  const [id = "", ...others] = authenticatorsOf(graph, spec, feed);
  if (!checksHeaders || !hasCredentials || others.length > 0) return undefined;
  const htpasswd = mapAt(graph.config, "extensions", id, "htpasswd");
  if (typeOf(id) !== "basicauth" || !isStarted(graph, spec, id) || Object.keys(htpasswd).join() !== "inline")
    return undefined;
  try {
    return { id, config: { htpasswd: resolveReferences(htpasswd, spec, `extension ${id}`) } };
  } catch (error) {
    // A test needs no password unless it checks `from_attribute`, which reports this.
    if (error instanceof CannotTest) return undefined;
    throw error;
  }
}
