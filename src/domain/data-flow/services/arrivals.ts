/**
 * Reads the counts from an OTLP request in protobuf, as the exporter of `withCounting` sends it. A busy collector sends
 * thousands of counts a second, so this skips all other fields without decoding them. The updater has no
 * optimizing compiler, so iterators and destructured arrays would cost more than the parsing.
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
  const groups = new Map<string, Group>();
  const add = ({ name, sentAtMs }: Identity, metric: Span): void => {
    const title = reader.text(reader.first(metric, 1));
    const signal = SIGNALS.find((it) => it === title);
    if (signal === undefined) return;
    const description = reader.text(reader.first(metric, 2), 8 * VALUE_BYTES);
    const key = `${signal} ${description}`;
    const group: Group = groups.get(key) ?? { exporters: exportersIn(description), byName: new Map() };
    groups.set(key, group);
    const count = reader.fixed64(reader.first(reader.first(metric, 7), 1), 6);
    if (count <= 0 || count >= 2 ** 32) return;
    const sum = count + (group.byName.get(name)?.count ?? 0);
    group.byName.set(name, { signal, exporters: group.exporters, name, count: sum, sentAtMs });
  };
  try {
    const all = { from: 0, to: body.length };
    for (let resource = reader.first(all, 1); resource; resource = reader.next(all, 1, resource)) {
      const identity = identityOf(reader, reader.first(resource, 1), attributes);
      const scope = reader.first(resource, 2);
      for (let metric = reader.first(scope, 2); metric; metric = reader.next(scope, 2, metric)) add(identity, metric);
    }
  } catch (error) {
    if (error instanceof RangeError) return [];
    throw error;
  }
  return [...groups.values()].flatMap(({ byName }) => [...byName.values()]);
}

type Identity = Pick<SentArrival, "name" | "sentAtMs">;
type Group = { exporters: string[]; byName: Map<string, SentArrival> };

const exportersIn = (description: string): string[] =>
  description
    .split(" ", SERVICE_LIMITS.exporters)
    .map((id) => id.slice(0, FLOW_LIMITS.idChars))
    .filter(isComponentId);

function identityOf(reader: Reader, resource: Span | undefined, attributes: readonly string[]): Identity {
  const identity = { name: "", sentAtMs: 0 };
  let rank = Number.POSITIVE_INFINITY;
  for (let pair = reader.first(resource, 1); pair; pair = reader.next(resource, 1, pair)) {
    const key = reader.text(reader.first(pair, 1));
    const value = reader.first(pair, 2);
    if (key === SENT_AT) identity.sentAtMs = reader.integer(value, 3) ?? 0;
    const at = attributes.indexOf(key);
    if ((at < 0 && key !== "service.name") || at >= rank) continue;
    const text = reader.text(reader.first(value, 1)) || String(reader.integer(value, 3) ?? "");
    if (text === "") continue;
    identity.name = at < 0 ? text : `${key}=${text}`;
    rank = at;
  }
  return identity;
}

type Span = { from: number; to: number };
const [VARINT, FIXED64, DELIMITED, FIXED32] = [0, 1, 2, 5];

/** Finds the fields of a message by their number. It throws a RangeError if what it passes is malformed. */
class Reader {
  private readonly bytes: Buffer;
  private readonly view: DataView;
  private at = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  first(message: Span | undefined, field: number, type = DELIMITED): Span | undefined {
    return message && this.find(message.from, message.to, field * 8 + type);
  }

  next(message: Span | undefined, field: number, previous: Span): Span | undefined {
    return message && this.find(previous.to, message.to, field * 8 + DELIMITED);
  }

  text(span: Span | undefined, maxBytes = VALUE_BYTES): string {
    return span === undefined ? "" : this.bytes.toString(undefined, span.from, Math.min(span.to, span.from + maxBytes));
  }

  integer(message: Span | undefined, field: number): number | undefined {
    const span = this.first(message, field, VARINT);
    if (span === undefined) return undefined;
    this.at = span.from;
    return this.varint();
  }

  fixed64(message: Span | undefined, field: number): number {
    const span = this.first(message, field, FIXED64);
    return span === undefined ? 0 : Number(this.view.getBigInt64(span.from, true));
  }

  private find(start: number, end: number, wanted: number): Span | undefined {
    for (let to = start; to < end;) {
      let tag = this.bytes[to] ?? 0;
      let from = to + 2;
      const length = this.bytes[to + 1] ?? 0;
      // Nearly all fields are short and delimited.
      if ((tag & 0x87) === DELIMITED && length < 128) to = from + length;
      else {
        this.at = to;
        tag = this.varint();
        from = this.skipValue(tag % 8);
        to = this.at;
      }
      if (to > end) throw new RangeError("truncated field");
      if (tag === wanted) return { from, to };
    }
    return undefined;
  }

  /** Returns the start of its content. */
  private skipValue(type: number): number {
    const length = type === DELIMITED ? this.varint() : 0;
    const from = this.at;
    if (type === VARINT) this.varint();
    else if (type === DELIMITED) this.at += length;
    else if (type === FIXED64 || type === FIXED32) this.at += type === FIXED64 ? 8 : 4;
    else throw new RangeError("unknown wire type");
    return from;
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
