/** Reads what the collector's file exporter wrote. Messages never quote the file, because it contains users' data. */
import type { PlainMap } from "../gitops/parse/plain-json.ts";
import { mapsAt, OTLP, parseJson, type Payload } from "../pipeline-test/otlp.ts";
import { SIGNALS, type Signal } from "../pipeline-test/test-schema.ts";
import { pointsOf } from "./tally.ts";

/** The limit for all sample files of one fleet together. */
export const MAX_SAMPLE_BYTES = 128 * 2 ** 20;
/** Requests of this size are quick to send, and far below a receiver's size limit. */
const REQUEST_CHARACTERS = 2 ** 20;
const ITEMS_PER_PART = 500;

export type SampleData = { payloads: Payload[]; records: number };

/** `text` is one request, or one on each line. The last line may be incomplete, as it is while a collector writes. */
export function readSampleFile(text: string): SampleData | { problem: string } {
  const lines = text.trimEnd().split("\n");
  const isDocument = parseJson(lines[0] ?? "") === undefined && parseJson(text) !== undefined;
  const parts: Record<Signal, string[]> = { logs: [], spans: [], metrics: [] };
  let records = 0;
  for (const [at, line] of (isDocument ? [text] : lines).entries()) {
    const request = parseJson(line);
    if (request === undefined && line.trim() !== "" && (at === 0 || at < lines.length - 1))
      return {
        problem: `line ${at + 1} is not a whole JSON document. Expected one OTLP request on each line, as the file exporter writes with format: json and no compression.`,
      };
    for (const signal of SIGNALS)
      for (const resource of mapsAt(request, OTLP[signal].resources)) {
        records += recordCount(signal, resource);
        for (const part of split(signal, resource)) parts[signal].push(JSON.stringify(part));
      }
  }
  if (records === 0)
    return {
      problem:
        "it has no records. Expected an object with resourceLogs, resourceSpans or resourceMetrics on each line.",
    };
  return { payloads: SIGNALS.flatMap((signal) => requestsOf(signal, parts[signal])), records };
}

const itemsOf = (signal: Signal, resource: PlainMap): PlainMap[] =>
  mapsAt(resource, OTLP[signal].scopes).flatMap((scoped) => mapsAt(scoped, OTLP[signal].items));

const recordCount = (signal: Signal, resource: PlainMap): number =>
  itemsOf(signal, resource).reduce((sum, item) => sum + pointsOf(signal, item).length, 0);

function split(signal: Signal, resource: PlainMap): PlainMap[] {
  const { scopes, items } = OTLP[signal];
  const { length } = itemsOf(signal, resource);
  if (length <= ITEMS_PER_PART) return length === 0 ? [] : [resource];
  return mapsAt(resource, scopes).flatMap((scoped) => {
    const all = mapsAt(scoped, items);
    return Array.from({ length: Math.ceil(all.length / ITEMS_PER_PART) }, (_, k) => ({
      ...resource,
      [scopes]: [{ ...scoped, [items]: all.slice(k * ITEMS_PER_PART, (k + 1) * ITEMS_PER_PART) }],
    }));
  });
}

function requestsOf(signal: Signal, parts: readonly string[]): Payload[] {
  const requests: string[][] = [];
  let room = 0;
  for (const part of parts) {
    if (part.length > room) {
      requests.push([]);
      room = REQUEST_CHARACTERS;
    }
    requests.at(-1)?.push(part);
    room -= part.length;
  }
  return requests.map((it) => ({ signal, json: `{"${OTLP[signal].resources}":[${it.join(",")}]}` }));
}
