/** Describes how a test differs from a host because its requests go to a substitute OTLP receiver. */
import { typeOf } from "../collector/id.ts";
import type { Plain, PlainMap } from "../gitops/parse/plain-json.ts";
import type { Feed, Graph } from "./graph.ts";
import { mapAt, mapsAt } from "./otlp.ts";
import { receiverAuth } from "./receiver-auth.ts";
import { recordsOf } from "./records.ts";
import { resolveKnown } from "./references.ts";
import { harmless, numberAt, type Check, type Replacement, type Rules } from "./replacement.ts";
import { metadataOf, readsConnection, readsHeaders, serversOf } from "./request-context.ts";
import type { TestSpec } from "./test-schema.ts";

const MIB = 2 ** 20;
const TRANSPORT = harmless(
  `compression_algorithms cors dialer endpoint idle_timeout keep_alives_enabled keepalive logs_url_path
  max_concurrent_streams metrics_url_path read_buffer_size read_header_timeout read_timeout response_headers tls
  traces_url_path transport write_buffer_size write_timeout`,
  "it says how clients connect, and the input is what arrives",
);

/** `downstream` contains the settings of the components that the feed reaches. */
export function receiverReplacements(graph: Graph, spec: TestSpec, feed: Feed, downstream: Plain): Replacement[] {
  const { receiver: id } = feed;
  const isConnector = graph.connectors.has(id);
  const { keep, drop } = metadataOf(graph, spec, feed);
  const isOtlp = typeOf(id) === "otlp";
  const servers = isConnector ? [] : serversOf(graph, spec, id);
  const include_metadata: Check = () => {
    if (feed.headers === undefined || !readsHeaders(downstream)) return false;
    if (isConnector) return "the test's headers are ignored. Send the input to a receiver with include_metadata";
    const effect = `The test passes the headers on, but a host does not for data that arrives over ${drop.join(" or ")}`;
    return keep.length > 0 && drop.length > 0 && `only ${keep.join(" and ")} has include_metadata. ${effect}`;
  };
  const own: Replacement = {
    owner: `${isConnector ? "connector" : "receiver"} ${id}`,
    onHost: mapAt(resolveKnown(mapAt(graph.config, "receivers", id), spec)),
    inTest: {},
    rules: {
      include_metadata,
      protocols: () =>
        readsConnection(downstream) &&
        "a component reads the client's address or gRPC metadata, but a test sends over HTTP from 127.0.0.1",
      attributes: addedRule("attributes", feed),
      resource: addedRule("resource", feed),
    },
    otherwise: "the input is what the receiver emits",
  };
  return [
    own,
    ...servers.map(([protocol, server]) => ({
      owner: own.owner,
      onHost: mapAt(server),
      inTest: {},
      rules: {
        ...TRANSPORT,
        ...accessRules(receiverAuth(graph, spec, feed) !== undefined),
        ...(isOtlp && sizeRules(protocol, feed)),
      },
      ...(!isOtlp && { otherwise: "the input is what the receiver emits" }),
    })),
  ];
}

/** Receivers that read logs can add fixed attributes. */
function addedRule(field: "attributes" | "resource", { payloads }: Feed): Check {
  return (value) => {
    const keys = Object.keys(mapAt(value));
    if (keys.length === 0) return false;
    const lacks = (record: PlainMap): boolean => keys.some((key) => !Object.hasOwn(mapAt(record, field), key));
    const isMissing = payloads.some((it) => it.signal === "logs" && recordsOf(it).some(lacks));
    return (
      isMissing && `its setting ${field} was not applied, because its input is not lines. Add the values to the input`
    );
  };
}

const accessRules = (runsAuth: boolean): Rules => ({
  auth: (value) =>
    !runsAuth &&
    mapAt(value)["authenticator"] !== undefined &&
    "auth does not run in this test. A host may refuse this input, and only a host has the authenticator's attributes",
  middlewares: (value) => mapsAt(value).length > 0 && "middlewares do not run in a test. A host may refuse this input",
  ...harmless("include_metadata", "it is checked for all protocols together"),
});

function sizeRules(protocol: string, { payloads }: Feed): Rules {
  const [key, unit, fallback] =
    protocol === "grpc"
      ? (["max_recv_msg_size_mib", MIB, 4] as const)
      : (["max_request_body_size", 1, 20 * MIB] as const);
  const check: Check = (value) =>
    payloads.some(({ json }) => Buffer.byteLength(json) > (numberAt(value) || fallback) * unit) &&
    `as JSON, a request is larger than ${key} of ${protocol}. A host may refuse it`;
  return { [key]: check };
}
