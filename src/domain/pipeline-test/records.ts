/** Flattens OTLP JSON into the short form: one record for each log record, span or data point, however it was batched. */
import {
  canonicalJson,
  compareText,
  encodeKey,
  integerOf,
  isPlainMap,
  type Plain,
  type PlainMap,
} from "../gitops/parse/plain-json.ts";
import { mapAt, mapsAt, METRIC_TYPES, OTLP, parseJson, without, type Payload } from "./otlp.ts";
import { SPAN_KINDS, SPAN_STATUSES, TEMPORALITIES, type Signal } from "./test-schema.ts";
import { durationText, MILLISECOND, timeText } from "./times.ts";

export type Records = Record<Signal, PlainMap[]>;
/** By exporter ID. */
export type Output = ReadonlyMap<string, Records>;
/**
 * Makes runs comparable: a timestamp during the run becomes `now`, and a scope version equal to `version` becomes
 * `collector`.
 */
type RunFacts = { fromMs: number; toMs: number; version: string };

type Draft = Record<string, Plain | undefined>;

export function sortedRecords(payloads: readonly Payload[], run?: RunFacts): Records {
  const of = (signal: Signal): PlainMap[] =>
    sorted(payloads.filter((it) => it.signal === signal).flatMap((it) => recordsOf(it, run)));
  return { logs: of("logs"), spans: of("spans"), metrics: of("metrics") };
}

export const sorted = (records: readonly PlainMap[]): PlainMap[] =>
  records
    .map((record) => ({ record, key: canonicalJson([record["name"], record["body"], record["time"], record]) }))
    .toSorted((a, b) => compareText(a.key, b.key))
    .map(({ record }) => record);

export function recordsOf({ signal, json }: Payload, run?: RunFacts): PlainMap[] {
  const { resources, scopes, items } = OTLP[signal];
  return mapsAt(parseJson(json), resources).flatMap((resource) =>
    mapsAt(resource, scopes).flatMap((scoped) => {
      const scope = mapAt(scoped, "scope");
      const origin = withoutEmpty({
        resource: attributesOf(mapsAt(resource, "resource", "attributes")),
        resourceSchemaUrl: resource["schemaUrl"],
        scope: scope["name"],
        scopeVersion: run !== undefined && scope["version"] === run.version ? "collector" : scope["version"],
        scopeAttributes: attributesOf(mapsAt(scope, "attributes")),
        scopeSchemaUrl: scoped["schemaUrl"],
      });
      return mapsAt(scoped, items)
        .flatMap(DRAFTS[signal])
        .map((draft) => ({ ...shorten(draft, run), ...origin }));
    }),
  );
}

const DRAFTS: Record<Signal, (item: PlainMap) => Draft[]> = {
  logs: ({ body, severityText, ...rest }) => [
    { body: plainValue(body), severity: severityText, ...without(rest, ["observedTimeUnixNano"]) },
  ],
  spans: ({ name, kind, status, startTimeUnixNano, endTimeUnixNano, ...rest }) => [
    {
      name,
      kind: nameOf(SPAN_KINDS, kind),
      status: nameOf(SPAN_STATUSES, mapAt(status)["code"]),
      statusMessage: mapAt(status)["message"],
      duration: durationText(bigintOf(endTimeUnixNano) - bigintOf(startTimeUnixNano)),
      timeUnixNano: startTimeUnixNano,
      ...rest,
    },
  ],
  metrics: (metric) =>
    METRIC_TYPES.flatMap((type) => {
      const { aggregationTemporality, isMonotonic = false } = mapAt(metric, type);
      return mapsAt(metric, type, "dataPoints").map((point) => ({
        ...without(metric, [type]),
        type,
        ...(aggregationTemporality !== undefined && { temporality: nameOf(TEMPORALITIES, aggregationTemporality) }),
        ...(type === "sum" && { monotonic: isMonotonic }),
        ...(type !== "sum" && type !== "gauge" && { count: 0 }),
        ...point,
      }));
    }),
};

const nameOf = (names: readonly string[], value: Plain = 0): Plain => names[Number(value)] ?? value;

const bigintOf = (value: unknown): bigint =>
  Number.isInteger(value) || (typeof value === "string" && /^-?\d+$/.test(value)) ? BigInt(value as string) : 0n;

const shorten = (draft: Draft, run: RunFacts | undefined): PlainMap =>
  withoutEmpty(Object.fromEntries(Object.entries(draft).map(([key, value]) => shortField(key, value, run))));

/** A field without a short form stays as it is, so that no change and no leaked text is hidden. */
function shortField(key: string, value: Plain | undefined, run: RunFacts | undefined): [string, Plain | undefined] {
  if (key.endsWith("UnixNano")) return [key.replace("UnixNano", ""), timeOf(bigintOf(value), run)];
  if (["attributes", "filteredAttributes", "metadata"].includes(key)) return [key, attributesOf(mapsAt(value))];
  if (["events", "links", "exemplars"].includes(key)) return [key, mapsAt(value).map((it) => shorten(it, run))];
  if (key === "bucketCounts" && Array.isArray(value)) return ["buckets", value.map((it) => integerOf(bigintOf(it)))];
  if (key === "explicitBounds") return ["bounds", value];
  if (key === "asInt") return ["value", integerOf(bigintOf(value))];
  if (key === "asDouble") return ["value", value];
  return [key, key === "count" ? integerOf(bigintOf(value)) : value];
}

function timeOf(nanos: bigint, run: RunFacts | undefined): string | undefined {
  if (nanos === 0n) return undefined;
  const ms = Number(nanos / MILLISECOND);
  return run !== undefined && ms >= run.fromMs && ms <= run.toMs ? "now" : timeText(BigInt.asUintN(64, nanos));
}

/** Collector versions differ in whether they write empty fields. */
function withoutEmpty(draft: Draft): PlainMap {
  const isKept = (entry: [string, Plain | undefined]): entry is [string, Plain] => {
    const [key, value] = entry;
    if (value === undefined || value === null) return false;
    return key === "body" || (typeof value === "object" ? Object.keys(value).length > 0 : value !== "");
  };
  return Object.fromEntries(Object.entries(draft).filter(isKept));
}

const attributesOf = (list: readonly PlainMap[]): PlainMap =>
  Object.fromEntries(
    list
      .map(({ key, value }) => [encodeKey(typeof key === "string" ? key : ""), plainValue(value)] as const)
      .toSorted(([a], [b]) => compareText(a, b)),
  );

function plainValue(value: unknown): Plain {
  if (!isPlainMap(value)) return null;
  if ("intValue" in value) return integerOf(bigintOf(value["intValue"]));
  if ("arrayValue" in value) return mapsAt(value, "arrayValue", "values").map(plainValue);
  if ("kvlistValue" in value) return attributesOf(mapsAt(value, "kvlistValue", "values"));
  if (typeof value["bytesValue"] === "string")
    return { bytes: Buffer.from(value["bytesValue"], "base64").toString("latin1") };
  return Object.values(value)[0] ?? null;
}
