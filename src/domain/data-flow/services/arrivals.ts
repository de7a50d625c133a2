/**
 * Reads the counts from an OTLP request in protobuf, as the exporter of `withCounting` sends it. A busy collector sends
 * thousands of counts a second, so this skips all other fields without decoding them.
 */
import { SIGNALS } from "../summary.ts";
import { FLOW_LIMITS, isComponentId } from "../wire.ts";
import { SERVICE_LIMITS } from "./counts.ts";
import type { Arrival } from "./tally.ts";

export const SENT_AT = "myriarch.sent_at";
/** Of an attribute. */
export const VALUE_BYTES = 512;

/** `sentAtMs`: the Unix time at which the collector sent the count. */
export type SentArrival = Arrival & { sentAtMs: number };

/** `attributes`: as given to `withCounting`. Each service of a group is listed once. A malformed body has no counts. */
export function arrivalsIn(body: Uint8Array, attributes: readonly string[]): SentArrival[] {
  const reader = new Reader(body);
  const groups = new Map<string, { exporters: string[]; byName: Map<string, SentArrival> }>();
  try {
    for (const resource of reader.all({ from: 0, to: body.length }, 1)) {
      const { name, sentAtMs } = identityOf(reader, reader.all(resource, 1)[0], attributes);
      for (const metric of reader.all(reader.all(resource, 2)[0], 2)) {
        const title = reader.text(metric, 1);
        const signal = SIGNALS.find((it) => it === title);
        if (signal === undefined) continue;
        const description = reader.text(metric, 2, 8 * VALUE_BYTES);
        const key = `${signal} ${description}`;
        const group = groups.get(key) ?? {
          exporters: exportersIn(description),
          byName: new Map<string, SentArrival>(),
        };
        groups.set(key, group);
        const count = reader.fixed64(reader.all(reader.all(metric, 7)[0], 1)[0], 6);
        if (count <= 0 || count >= 2 ** 32) continue;
        const sum = count + (group.byName.get(name)?.count ?? 0);
        group.byName.set(name, { signal, exporters: group.exporters, name, count: sum, sentAtMs });
      }
    }
  } catch (error) {
    if (error instanceof RangeError) return [];
    throw error;
  }
  return [...groups.values()].flatMap(({ byName }) => [...byName.values()]);
}

const exportersIn = (description: string): string[] =>
  description
    .split(" ", SERVICE_LIMITS.exporters)
    .map((id) => id.slice(0, FLOW_LIMITS.idChars))
    .filter(isComponentId);

function identityOf(reader: Reader, resource: Span | undefined, attributes: readonly string[]) {
  let [name, rank, sentAtMs] = ["", Number.POSITIVE_INFINITY, 0];
  for (const pair of reader.all(resource, 1)) {
    const [key, value] = [reader.text(pair, 1), reader.all(pair, 2)[0]];
    if (key === SENT_AT) sentAtMs = reader.integer(value, 3) ?? 0;
    const at = attributes.indexOf(key);
    if ((at < 0 && key !== "service.name") || at >= rank) continue;
    const text = reader.text(value, 1) || String(reader.integer(value, 3) ?? "");
    if (text !== "") [name, rank] = [at < 0 ? text : `${key}=${text}`, at];
  }
  return { name, sentAtMs };
}

type Span = { from: number; to: number };
const [VARINT, FIXED64, DELIMITED, FIXED32] = [0, 1, 2, 5];
const UTF8 = new TextDecoder();

/** Each method takes a message and the number of a field. It throws a RangeError if the message is malformed. */
class Reader {
  private readonly bytes: Uint8Array;
  private readonly view: DataView;
  private at = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  all(message: Span | undefined, field: number, wanted = DELIMITED): Span[] {
    const found: Span[] = [];
    if (message === undefined) return found;
    for (this.at = message.from; this.at < message.to;) {
      const tag = this.varint();
      const type = tag % 8;
      const length = type === DELIMITED ? this.varint() : 0;
      const from = this.at;
      if (type === VARINT) this.varint();
      else if (type === DELIMITED) this.at += length;
      else if (type === FIXED64 || type === FIXED32) this.at += type === FIXED64 ? 8 : 4;
      else throw new RangeError("unknown wire type");
      if (this.at > message.to) throw new RangeError("truncated field");
      if (tag === field * 8 + wanted) found.push({ from, to: this.at });
    }
    return found;
  }

  text(message: Span | undefined, field: number, maxBytes = VALUE_BYTES): string {
    const span = this.all(message, field)[0];
    return span === undefined
      ? ""
      : UTF8.decode(this.bytes.subarray(span.from, Math.min(span.to, span.from + maxBytes)));
  }

  integer(message: Span | undefined, field: number): number | undefined {
    const span = this.all(message, field, VARINT)[0];
    if (span === undefined) return undefined;
    this.at = span.from;
    return this.varint();
  }

  fixed64(message: Span | undefined, field: number): number {
    const span = this.all(message, field, FIXED64)[0];
    return span === undefined ? 0 : Number(this.view.getBigInt64(span.from, true));
  }

  private varint(): number {
    for (let value = 0, factor = 1; factor < 2 ** 64; factor *= 128) {
      const byte = this.view.getUint8(this.at++);
      value += (byte & 127) * factor;
      if (byte < 128) return value;
    }
    throw new RangeError("overlong number");
  }
}
