/** Conversions between decoded protobuf objects and plain data that both directions share. */
import type { opamp as pb } from "./generated/opamp.js";
import type { Attributes, AnyValue, ComponentDetails, ComponentHealth, ConfigMap, Header } from "./messages.ts";
import { malformed } from "./malformed.ts";

/** The nesting limit for components and attribute values, against hostile input. Real collectors need four levels. */
export const MAX_NESTING = 32;

const deeper = (depth: number): number => {
  if (depth >= MAX_NESTING) throw malformed(`nested deeper than ${MAX_NESTING} levels`);
  return depth + 1;
};

type Long = pb.AgentToServer["sequenceNum"];

/** Converts an unsigned 64-bit field without losing precision. */
export const toBigInt = (value: Long | null | undefined): bigint =>
  value == null ? 0n : (BigInt(value.high >>> 0) << 32n) | BigInt(value.low >>> 0);

/** Throws a RangeError if the value does not fit an unsigned 64-bit integer. */
export function toLong(value: bigint): Long {
  if (value < 0n || value > 0xffff_ffff_ffff_ffffn) throw new RangeError(`${value} does not fit uint64`);
  return bitsOf(value);
}

/** A plain object is enough, because the generated code reads only `low` and `high`. */
const bitsOf = (value: bigint): Long =>
  ({ low: Number(BigInt.asIntN(32, value)), high: Number(BigInt.asIntN(32, value >> 32n)) }) as Long;

/** Copies the bytes, so that a stored value does not keep the entire received frame in memory. */
export const toBytes = (value: Uint8Array | null | undefined): Uint8Array => Uint8Array.from(value ?? []);

/** Returns a Map, because the keys are untrusted and may be `__proto__`. */
export function toMap<A, B>(record: Record<string, A> | null | undefined, convert: (value: A) => B): Map<string, B> {
  return new Map(Object.entries(record ?? {}).map(([key, value]) => [key, convert(value)]));
}

/** Returns an object without a prototype, so that any key is safe. Keys are sorted to make the encoding canonical. */
export function toRecord<A, B>(map: ReadonlyMap<string, A>, convert: (value: A) => B): Record<string, B> {
  const record = Object.create(null) as Record<string, B>;
  for (const [key, value] of Array.from(map).toSorted(([a], [b]) => (a < b ? -1 : 1))) record[key] = convert(value);
  return record;
}

export function toAttributes(list: readonly pb.KeyValue.$Properties[] | null | undefined, depth = 0): Attributes {
  return new Map((list ?? []).map(({ key, value }) => [key ?? "", toAnyValue(value, depth)]));
}

function toAnyValue(value: pb.AnyValue.$Properties | null | undefined, depth: number): AnyValue {
  if (value == null) return null;
  if (value.stringValue != null) return value.stringValue;
  if (value.boolValue != null) return value.boolValue;
  if (value.intValue != null) return BigInt.asIntN(64, toBigInt(value.intValue));
  if (value.doubleValue != null) return value.doubleValue;
  if (value.bytesValue != null) return toBytes(value.bytesValue);
  const next = deeper(depth);
  if (value.arrayValue != null) return (value.arrayValue.values ?? []).map((item) => toAnyValue(item, next));
  return value.kvlistValue == null ? null : toAttributes(value.kvlistValue.values, next);
}

export const fromAttributes = (attributes: Attributes): pb.KeyValue.$Properties[] =>
  Array.from(attributes, ([key, value]) => ({ key, value: fromAnyValue(value) }));

function fromAnyValue(value: AnyValue): pb.AnyValue.$Properties {
  if (value === null) return {};
  if (typeof value === "string") return { stringValue: value };
  if (typeof value === "boolean") return { boolValue: value };
  if (typeof value === "bigint") return { intValue: bitsOf(value) };
  if (typeof value === "number") return { doubleValue: value };
  if (value instanceof Uint8Array) return { bytesValue: value };
  if (Array.isArray(value)) return { arrayValue: { values: value.map(fromAnyValue) } };
  return { kvlistValue: { values: fromAttributes(value) } };
}

export function toHealth(health: pb.ComponentHealth.$Properties, depth = 0): ComponentHealth {
  const next = deeper(depth);
  return {
    healthy: health.healthy ?? false,
    startTimeUnixNano: toBigInt(health.startTimeUnixNano),
    lastError: health.lastError ?? "",
    status: health.status ?? "",
    statusTimeUnixNano: toBigInt(health.statusTimeUnixNano),
    componentHealthMap: toMap(health.componentHealthMap, (child) => toHealth(child, next)),
    ...(health.attributes?.length ? { attributes: toAttributes(health.attributes) } : {}),
  };
}

export const fromHealth = (health: ComponentHealth): pb.ComponentHealth.$Properties => ({
  healthy: health.healthy,
  startTimeUnixNano: toLong(health.startTimeUnixNano),
  lastError: health.lastError,
  status: health.status,
  statusTimeUnixNano: toLong(health.statusTimeUnixNano),
  componentHealthMap: toRecord(health.componentHealthMap, fromHealth),
  attributes: health.attributes === undefined ? [] : fromAttributes(health.attributes),
});

export function toComponents(details: pb.ComponentDetails.$Properties, depth = 0): ComponentDetails {
  const next = deeper(depth);
  return {
    metadata: toAttributes(details.metadata),
    subComponentMap: toMap(details.subComponentMap, (child) => toComponents(child, next)),
  };
}

export const fromComponents = (details: ComponentDetails): pb.ComponentDetails.$Properties => ({
  metadata: fromAttributes(details.metadata),
  subComponentMap: toRecord(details.subComponentMap, fromComponents),
});

export const toConfigMap = (map: pb.AgentConfigMap.$Properties | null | undefined): ConfigMap =>
  toMap(map?.configMap, (file) => ({ body: toBytes(file.body), contentType: file.contentType ?? "" }));

export const fromConfigMap = (map: ConfigMap): pb.AgentConfigMap.$Properties => ({
  configMap: toRecord(map, (file) => ({ body: file.body, contentType: file.contentType })),
});

export const toHeaders = (headers: pb.Headers.$Properties | null | undefined): Header[] =>
  (headers?.headers ?? []).map(({ key, value }) => ({ key: key ?? "", value: value ?? "" }));
