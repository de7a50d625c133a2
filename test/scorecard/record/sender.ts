/** Produces a source's items. Each item carries its stream and its time of creation. */
import { randomBytes } from "node:crypto";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { request } from "undici";
import type { Source } from "./scenario.ts";

/** Like an SDK, a sender retries long enough to outlast a restart. */
const ATTEMPT_DELAYS_MS = [0, 1_000, 3_000, 6_000];
const SPANS_PER_TRACE = 5;
/** The applications are older than every collector. */
const APPLICATION_START = Date.now() - 3_600_000;

type Batch = { count: number; second: number; time: number };

export async function send(source: Source, batch: Batch, host: { address: string; folder: string }): Promise<void> {
  if (source.kind === "file") {
    appendFileSync(join(host.folder, `${source.stream}.log`), `${lineOf(source, batch)}\n`.repeat(batch.count));
    return;
  }
  const [signal, message] = messageOf(source, batch);
  const url = `http://${host.address}:${source.port ?? 4318}/v1/${signal}`;
  const options = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(message) };
  for (const delayMs of ATTEMPT_DELAYS_MS) {
    await sleep(delayMs);
    const response = await request(url, options).catch(() => undefined);
    await response?.body.dump();
    if (response !== undefined && ![429, 502, 503, 504].includes(response.statusCode)) return;
  }
}

const lineOf = ({ stream }: Source, { time }: Batch): string => `${stream} ${time} request handled`;
const nanos = (time: number): string => `${time}000000`;
const attribute = (key: string, stringValue: string): object => ({ key, value: { stringValue } });

function messageOf(source: Source, batch: Batch): [signal: string, message: object] {
  const { stream, kind, instances = 1, operations = () => 10 } = source;
  const { count, second, time } = batch;
  const resource = { attributes: [attribute("service.name", stream)] };
  const items = (make: (at: number) => object): object[] => Array.from({ length: count }, (_, at) => make(at));
  if (kind === "spans") {
    const ids = randomBytes(count * 16);
    const id = (at: number, bytes: number): string => ids.toString("hex", at * 16, at * 16 + bytes);
    const spans = items((at) => ({
      traceId: id(at - (at % SPANS_PER_TRACE), 16),
      spanId: id(at, 8),
      name: `${stream} ${ids.readUInt16LE(at * 16) % operations(second)}`,
      startTimeUnixNano: nanos(time),
      endTimeUnixNano: nanos(time + 20),
    }));
    return ["traces", { resourceSpans: [{ resource, scopeSpans: [{ spans }] }] }];
  }
  if (kind === "logs") {
    const logRecords = items(() => ({ severityNumber: 9, body: { stringValue: lineOf(source, batch) } }));
    return ["logs", { resourceLogs: [{ resource, scopeLogs: [{ logRecords }] }] }];
  }
  const instance = ((second % instances) + instances) % instances;
  const dataPoints = items((at) => ({
    attributes: [attribute("worker", String(instance)), attribute("route", String(at))],
    startTimeUnixNano: nanos(APPLICATION_START),
    timeUnixNano: nanos(time),
    asDouble: time, // the Prometheus exporter publishes no timestamps
  }));
  const data =
    kind === "gauges"
      ? { gauge: { dataPoints } }
      : { sum: { dataPoints, aggregationTemporality: 2, isMonotonic: true } };
  const metrics = [{ name: `${stream}.requests`, ...data }];
  return ["metrics", { resourceMetrics: [{ resource, scopeMetrics: [{ metrics }] }] }];
}
