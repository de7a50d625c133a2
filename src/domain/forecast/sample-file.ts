/** Reads what the collector's file exporter wrote. Messages never quote the file, because it contains users' data. */
import { z } from "zod";
import type { PlainMap } from "../gitops/parse/plain-json.ts";
import { mapsAt, OTLP, parseJson, type Payload } from "../pipeline-test/otlp.ts";
import { SIGNALS, type Signal } from "../pipeline-test/test-schema.ts";
import { behindSchema } from "../sampling/enrichment.ts";
import { pointsOf } from "./tally.ts";

/** The limit for all sample files of one fleet together. */
export const MAX_SAMPLE_BYTES = 128 * 2 ** 20;
/** Requests of this size are quick to send, and far below a receiver's size limit. */
const REQUEST_CHARACTERS = 2 ** 20;
const ITEMS_PER_PART = 500;

/** A collector takes each request in its own connection, so very small ones are still joined. */
const MAX_RECORDED = 2_000;

/** `payloads` joins the requests into large ones, and `recorded` has them at their own size. */
export type SampleData = { payloads: Payload[]; recorded: () => Payload[]; records: number; isCutOff: boolean };

const heading = z.object({
  myriarch: z.object({
    receiver: z.string(),
    behind: behindSchema.optional(),
    host: z.string().optional(),
    takenAt: z.string().optional(),
    isMasked: z.boolean().optional(),
  }),
});
/** `myrctl sample` writes such a line before each receiver's requests. A collector's file has none. */
export type Heading = z.output<typeof heading>["myriarch"];

export const headingLine = (myriarch: Heading): string => JSON.stringify({ myriarch });

export const headingOf = (line: string): Heading | undefined =>
  line.startsWith('{"myriarch":') ? heading.safeParse(parseJson(line)).data?.myriarch : undefined;

/** Each section has blank lines in place of the earlier ones, so that errors give the file's line numbers. */
export function sectionsOf(text: string): { heading: Heading | undefined; text: string }[] {
  const lines = text.split("\n");
  const starts = lines.flatMap((line, at) => (at === 0 || headingOf(line) !== undefined ? at : []));
  return starts.map((at, k) => {
    const own = headingOf(lines[at] ?? "");
    return { heading: own, text: "\n".repeat(at) + lines.slice(at, starts[k + 1]).join("\n") };
  });
}

/** `text` is one request, or one on each line. The last line may be incomplete, as it is while a collector writes. */
export function readSampleFile(text: string): SampleData | { problem: string } {
  const lines = text.trimEnd().split("\n");
  const isDocument = parseJson(lines[0] ?? "") === undefined && parseJson(text) !== undefined;
  const parts: Record<Signal, string[]> = { logs: [], spans: [], metrics: [] };
  const requests: Record<Signal, string[]> = { logs: [], spans: [], metrics: [] };
  let records = 0;
  for (const [at, line] of (isDocument ? [text] : lines).entries()) {
    const request = parseJson(line);
    if (request === undefined && line.trim() !== "" && (at === 0 || at < lines.length - 1))
      return {
        problem: `line ${at + 1} is not a whole JSON document. Expected one OTLP request on each line, as the file exporter writes with format: json and no compression.`,
      };
    for (const signal of SIGNALS) {
      const resources = mapsAt(request, OTLP[signal].resources);
      const own = resources.flatMap((it) => split(signal, it)).map((it) => JSON.stringify(it));
      records += resources.reduce((sum, it) => sum + recordCount(signal, it), 0);
      for (const part of own) parts[signal].push(part);
      if (own.length > 0) requests[signal].push(own.join(","));
    }
  }
  if (records === 0)
    return {
      problem:
        "it has no records. Expected an object with resourceLogs, resourceSpans or resourceMetrics on each line.",
    };
  const recordedOf = (signal: Signal): Payload[] => {
    const { length } = requests[signal];
    const size = length <= MAX_RECORDED ? 0 : requests[signal].reduce((sum, it) => sum + it.length, 0) / MAX_RECORDED;
    return requestsOf(signal, requests[signal], size);
  };
  return {
    payloads: SIGNALS.flatMap((signal) => requestsOf(signal, parts[signal], REQUEST_CHARACTERS)),
    recorded: () => SIGNALS.flatMap(recordedOf),
    records,
    isCutOff: !isDocument && parseJson(lines.at(-1) ?? "") === undefined,
  };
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

function requestsOf(signal: Signal, parts: readonly string[], characters: number): Payload[] {
  const requests: string[][] = [];
  let room = 0;
  for (const part of parts) {
    if (part.length > room) {
      requests.push([]);
      room = characters;
    }
    requests.at(-1)?.push(part);
    room -= part.length;
  }
  return requests.map((it) => ({ signal, json: `{"${OTLP[signal].resources}":[${it.join(",")}]}` }));
}
