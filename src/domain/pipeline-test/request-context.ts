/** What a request carries besides its data, and which components read it. */
import type { Plain } from "../gitops/parse/plain-json.ts";
import type { Feed, Graph } from "./graph.ts";
import { mapAt } from "./otlp.ts";
import { isSetTo, resolveKnown, resolveReferences } from "./references.ts";
import type { TestSpec } from "./test-schema.ts";

const HEADERS = /"from_context"|"metadata_keys"|"include_metadata_keys"|\brequest\[|otelcol\.client\.metadata/;
const CONNECTION = /"client\.address"|otelcol\.client\.addr|otelcol\.grpc\./;

export const readsHeaders = (settings: Plain): boolean => HEADERS.test(JSON.stringify(settings));

/** `client.address` is also an ordinary attribute. */
export const readsConnection = (settings: Plain): boolean =>
  CONNECTION.test(
    JSON.stringify(settings, (key, it: unknown) => (key !== "from_context" && it === "client.address" ? "" : it)),
  );

/** A receiver's servers by protocol. A receiver without protocols is its own server, under the empty name. */
export function serversOf({ config }: Graph, spec: TestSpec, receiver: string): [string, Plain][] {
  const own = mapAt(config, "receivers", receiver);
  const protocols = Object.entries(mapAt(resolveKnown(own["protocols"] ?? null, spec)));
  return protocols.length > 0 ? protocols : [["", resolveKnown(own, spec)]];
}

/** The protocols that pass the feed's headers on, and those that do not. Throws CannotTest. */
export function metadataOf(graph: Graph, spec: TestSpec, feed: Feed): { keep: string[]; drop: string[] } {
  const servers = feed.headers === undefined ? [] : serversOf(graph, spec, feed.receiver);
  const keeps = ([, server]: [string, Plain]): boolean => {
    const value = mapAt(server)["include_metadata"] ?? false;
    // A string here is an unresolved reference, and resolving it throws the error that names the missing value.
    return isSetTo(
      typeof value === "string" ? resolveReferences(value, spec, `receiver ${feed.receiver}`) : value,
      true,
    );
  };
  const names = (some: [string, Plain][]): string[] => some.map(([name]) => name);
  return { keep: names(servers.filter(keeps)), drop: names(servers.filter((it) => !keeps(it))) };
}
