/** Small OTLP requests in protobuf. A request for several resources is the concatenation of theirs. */
import { SENT_AT } from "../../src/domain/data-flow/services/arrivals.ts";

type Attributes = Record<string, string | number>;

const varint = (n: number): number[] => (n < 128 ? [n] : [128 + (n % 128), ...varint(Math.floor(n / 128))]);

function field(number: number, ...parts: (Buffer | string)[]): Buffer {
  const body = Buffer.concat(parts.map((it) => Buffer.from(it)));
  return Buffer.concat([Buffer.from([number * 8 + 2, ...varint(body.length)]), body]);
}

const pairs = (number: number, attributes: Attributes): Buffer[] =>
  Object.entries(attributes).map(([key, it]) =>
    field(number, field(1, key), field(2, typeof it === "string" ? field(1, it) : Buffer.from([24, ...varint(it)]))),
  );

const request = (resource: Attributes, items: readonly Buffer[]): Buffer =>
  field(1, field(1, ...pairs(1, resource)), field(2, ...items));

function point(value: number, attributes: Attributes = {}): Buffer {
  const asInt = Buffer.alloc(9, 6 * 8 + 1);
  asInt.writeBigInt64LE(BigInt(value), 1);
  return field(1, asInt, ...pairs(7, attributes));
}

export const logsOf = (resource: Attributes, records: readonly Attributes[]): Buffer =>
  request(
    resource,
    records.map(({ body = "", ...it }) => field(2, field(5, field(1, String(body))), ...pairs(6, it))),
  );

/** Each span has an event. */
export const spansOf = (resource: Attributes, spans: readonly Attributes[]): Buffer =>
  request(
    resource,
    spans.map((it) => field(2, field(5, "span"), field(11, field(2, "event")), ...pairs(9, it))),
  );

/** One gauge, or without points a metric that has no type. */
export const gaugeOf = (resource: Attributes, points: readonly Attributes[]): Buffer =>
  request(resource, [
    field(2, field(1, "gauge"), points.length === 0 ? "" : field(5, ...points.map((it, at) => point(at, it)))),
  ]);

/** What a collector sends to its updater for this many log records to `otlp_http`. */
export const countOf = (resource: Attributes, count: number, sentAtMs = Date.now()): Buffer =>
  request({ ...resource, [SENT_AT]: sentAtMs }, [
    field(2, field(1, "logs"), field(2, "otlp_http"), field(7, point(count))),
  ]);
