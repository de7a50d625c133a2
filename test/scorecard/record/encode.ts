/** Writes a source's items as OTLP. Each item carries its stream and its time. The numbers are protobuf field numbers. */
import { randomBytes } from "node:crypto";
import type { Source } from "./scenario.ts";

export type Batch = { count: number; second: number; time: number };

const SPANS_PER_TRACE = 5;
/** The applications are older than every collector. */
const APPLICATION_START = Date.now() - 3_600_000;
/** These attributes give an item a realistic size, so that one more attribute does not count as growth. */
const USUAL_ATTRIBUTES = {
  "http.request.method": "GET",
  "http.route": "/api/orders/{id}",
  "server.address": "shop.example.com",
  "user_agent.original": "Mozilla/5.0 (X11; Linux x86_64) Firefox/140.0",
};
const CUMULATIVE = 2;

export const lineOf = (source: Source, { time }: Batch): string =>
  `${source.stream} ${time} ${source.text ?? "request handled"}`;

/** Each statsd line of a minute has its own name, so that it becomes one point. */
export const datagramOf = (source: Source, batch: Batch, at: number): string =>
  source.kind === "syslog"
    ? `<14>1 ${new Date(batch.time).toISOString()} web ${source.stream} 1 - - ${lineOf(source, batch)}`
    : `${source.stream}.s${new Date(batch.time).getSeconds()}.n${at}:1|${source.suffix ?? "g"}`;

/** In the journal's export format. */
export const entryOf = (source: Source, batch: Batch): string =>
  [
    `__REALTIME_TIMESTAMP=${Date.now() * 1_000}`,
    `__MONOTONIC_TIMESTAMP=${process.hrtime.bigint() / 1_000n}`,
    `_BOOT_ID=${"1".repeat(32)}`,
    `_SYSTEMD_UNIT=${source.stream}.service`,
    "PRIORITY=6",
    `MESSAGE=${lineOf(source, batch)}\n\n`,
  ].join("\n");

/** An export request. The three signals use the same field numbers for the resource, the scope and the items. */
export function requestOf(source: Source, batch: Batch): Buffer {
  const write = source.kind === "spans" ? spansOf : source.kind === "logs" ? logsOf : metricOf;
  const { service = source.stream } = source;
  const resource = field(
    1,
    attributes(1, { ...(service !== null && { "service.name": service }), ...source.resource }),
  );
  return field(1, resource, field(2, Buffer.concat(write(source, batch))));
}

function spansOf(source: Source, { count, second, time }: Batch): Buffer[] {
  const { stream, operations = (): number => 10 } = source;
  const ids = randomBytes(count * 16);
  const id = (at: number, bytes: number): Buffer => ids.subarray(at * 16, at * 16 + bytes);
  const shared = [nanos(7, time), nanos(8, time + 20), attributes(9, { ...USUAL_ATTRIBUTES, ...source.attributes })];
  return Array.from({ length: count }, (_, at) => {
    const name = `${stream} ${ids.readUInt16LE(at * 16) % operations(second)}`;
    return field(2, field(1, id(at - (at % SPANS_PER_TRACE), 16)), field(2, id(at, 8)), text(5, name), ...shared);
  });
}

function logsOf(source: Source, batch: Batch): Buffer[] {
  const record = field(
    2,
    integer(2, source.severity ?? 9),
    field(5, text(1, lineOf(source, batch))),
    attributes(6, { ...USUAL_ATTRIBUTES, ...source.attributes }),
  );
  return Array.from({ length: batch.count }, () => record);
}

function metricOf({ stream, kind, instances = 1 }: Source, { count, second, time }: Batch): Buffer[] {
  const worker = String(((second % instances) + instances) % instances);
  // The value is the time, because the Prometheus exporter publishes no timestamps.
  const shared = [nanos(2, APPLICATION_START), nanos(3, time), double(4, time)];
  const points = Buffer.concat(
    Array.from({ length: count }, (_, at) => field(1, ...shared, attributes(7, { worker, route: String(at) }))),
  );
  const data = kind === "gauges" ? field(5, points) : field(7, points, integer(2, CUMULATIVE), integer(3, 1));
  return [field(2, text(1, `${stream}.requests`), data)];
}

const varint = (value: number): number[] => (value < 128 ? [value] : [(value & 127) | 128, ...varint(value >>> 7)]);
const integer = (number: number, value: number): Buffer => Buffer.from([number << 3, ...varint(value)]);
const text = (number: number, value: string): Buffer => field(number, Buffer.from(value));
const attributes = (number: number, values: Record<string, string>): Buffer =>
  Buffer.concat(Object.entries(values).map(([key, value]) => field(number, text(1, key), field(2, text(1, value)))));

function field(number: number, ...parts: Buffer[]): Buffer {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  return Buffer.concat([Buffer.from([(number << 3) | 2, ...varint(length)]), ...parts]);
}

function nanos(number: number, time: number): Buffer {
  const bytes = Buffer.alloc(9, (number << 3) | 1);
  bytes.writeBigUInt64LE(BigInt(time) * 1_000_000n, 1);
  return bytes;
}

function double(number: number, value: number): Buffer {
  const bytes = Buffer.alloc(9, (number << 3) | 1);
  bytes.writeDoubleLE(value, 1);
  return bytes;
}
