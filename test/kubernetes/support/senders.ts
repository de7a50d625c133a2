/** Numbered log records that go through a Service's address, and so through kube-proxy's rules. */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { Agent, request, type IncomingMessage } from "node:http";
import { connect, type ClientHttp2Session } from "node:http2";
import { setTimeout as delay } from "node:timers/promises";
import protobuf from "protobufjs";
import { succeeds, until } from "../../containers/support/shell.ts";
import { sendLogs } from "../../containers/support/traffic.ts";
import { eventually } from "../../support/eventually.ts";
import type { World } from "./world.ts";

const RECORDS_PER_REQUEST = 20;
const PAUSE_MS = 400;
const COMPLETE_REQUESTS = 50;
const TIMEOUT_MS = 20_000;

/** `grpc` and `keep-alive` keep one connection until the pod closes it. `one-shot` opens one for each request. */
export type Kind = "grpc" | "keep-alive" | "one-shot";
export type Outcome = {
  sent: number;
  /** Distinct records that the backend received. Duplicates count once. */
  received: number;
  /** Requests of `one-shot` senders that failed. The Service must only lead to pods that accept them. */
  refused: string[];
  /** Requests that failed as their connection was closed. They are repeated, as OTLP requires. */
  retries: number;
  /** Long-lived connections that replaced a closed one. */
  reconnects: number;
  lowestEndpoints: number;
};
export type Senders = {
  /** Stops sending, waits for the records in transit, and prints the outcome. */
  stop(): Promise<Outcome>;
  abort(): Promise<void>;
  /** Waits until about 50 requests in a row of every sender have arrived, from now on. */
  untilComplete(): Promise<void>;
};
type Counts = Omit<Outcome, "received" | "lowestEndpoints">;
type Transport = { send(body: Buffer): Promise<void>; close(): void };
type Slice = {
  metadata: { name: string };
  endpoints: { addresses: string[]; conditions: { ready: boolean } }[] | null;
};

/** An `ExportLogsServiceRequest` with one resource and one scope. */
function encode(texts: readonly string[]): Buffer {
  const field = (number: number): number => (number << 3) | 2;
  const writer = protobuf.Writer.create().uint32(field(1)).fork().uint32(field(2)).fork();
  for (const text of texts)
    writer.uint32(field(2)).fork().uint32(field(5)).fork().uint32(field(1)).string(text).ldelim().ldelim();
  return Buffer.from(writer.ldelim().ldelim().finish());
}

function overHttp(address: string, keepAlive: boolean, onConnect: () => void): Transport {
  const agent = new Agent({ keepAlive });
  return {
    async send(body) {
      const headers = { "content-type": "application/x-protobuf" };
      const options = { method: "POST", agent, headers, signal: AbortSignal.timeout(TIMEOUT_MS) };
      const sending = request(`http://${address}:4318/v1/logs`, options).end(body);
      const [response] = (await once(sending, "response")) as [IncomingMessage];
      if (keepAlive && !sending.reusedSocket) onConnect();
      await once(response.resume(), "end");
      if (response.statusCode !== 200) throw new Error(`HTTP status ${response.statusCode}`);
    },
    close: () => agent.destroy(),
  };
}

function overGrpc(address: string, onConnect: () => void): Transport {
  let session: ClientHttp2Session | undefined;
  const headers = {
    ":method": "POST",
    ":path": "/opentelemetry.proto.collector.logs.v1.LogsService/Export",
    "content-type": "application/grpc",
    te: "trailers",
  };
  return {
    async send(body) {
      // An error of the session also fails its request.
      if (session === undefined || session.closed || session.destroyed)
        session = connect(`http://${address}:4317`, onConnect).on("error", () => undefined);
      const prefix = Buffer.alloc(5);
      prefix.writeUInt32BE(body.length, 1);
      let status: unknown;
      const stream = session.request(headers, { signal: AbortSignal.timeout(TIMEOUT_MS) });
      stream.on("trailers", (trailers) => (status = trailers["grpc-status"]));
      await once(stream.resume().end(Buffer.concat([prefix, body])), "close");
      if (status !== "0") throw new Error(`gRPC status ${String(status)}`);
    },
    close: () => session?.destroy(),
  };
}

/** Follows every change of the Service's ready endpoints, from the moment at which it has one. */
async function watchEndpoints({ cluster }: World, service: string) {
  const slices = new Map<string, string[]>();
  const ready = (): string[] => [...slices.values()].flat();
  let lowest: number | undefined;
  const stop = await cluster.watch(
    `/apis/discovery.k8s.io/v1/namespaces/otel/endpointslices?labelSelector=kubernetes.io/service-name=${service}`,
    (slice, type) => {
      const { metadata, endpoints } = slice as Slice;
      const left = type === "DELETED" ? [] : (endpoints ?? []).filter(({ conditions }) => conditions.ready);
      slices.set(
        metadata.name,
        left.flatMap(({ addresses }) => addresses),
      );
      if (lowest !== undefined || ready().length > 0) lowest = Math.min(lowest ?? Infinity, ready().length);
    },
  );
  await until(`the Service ${service} has an endpoint`, () => lowest !== undefined);
  return { stop, lowest: () => lowest ?? 0 };
}

type Run = { address: string; id: string; counts: Counts; signal: AbortSignal };

async function keepSending(kind: Kind, { address, id, counts, signal }: Run): Promise<void> {
  let connections = 0;
  const onConnect = (): void => void (counts.reconnects += Math.min(1, connections++));
  const transport =
    kind === "grpc" ? overGrpc(address, onConnect) : overHttp(address, kind === "keep-alive", onConnect);
  let body: Buffer | undefined;
  for (let failures = 0; !signal.aborted || (body !== undefined && failures < 3); await delay(PAUSE_MS)) {
    body ??= encode(Array.from({ length: RECORDS_PER_REQUEST }, () => `${id}-${counts.sent++};`));
    try {
      await transport.send(body);
      [body, failures] = [undefined, 0];
    } catch (error) {
      failures++;
      if (kind === "one-shot") counts.refused.push(`${new Date().toISOString()} ${String(error)}`);
      else counts.retries++;
    }
  }
  transport.close();
}

/** Returns a function that gives the sequence numbers of the records that the backend has received so far. */
function receivedBy({ site }: World, id: string): () => Set<number> {
  const [numbers, pattern] = [new Set<number>(), new RegExp(`${id}-(\\d+);`, "g")];
  let read = 0;
  return () => {
    for (const { body } of site.exports.slice(read))
      for (const [, number] of body.toString("latin1").matchAll(pattern)) numbers.add(Number(number));
    read = site.exports.length;
    return numbers;
  };
}

export async function startSenders(world: World, service: string, kinds: readonly Kind[]): Promise<Senders> {
  const path = `/api/v1/namespaces/otel/services/${service}`;
  const address = (await world.cluster.api<{ spec: { clusterIP: string } }>(path)).spec.clusterIP;
  const endpoints = await watchEndpoints(world, service);
  await until(`kube-proxy has rules for ${service}`, () => sendLogs(address));
  const [id, stopping] = [randomUUID().slice(0, 8), new AbortController()];
  const counts: Counts = { sent: 0, refused: [], retries: 0, reconnects: 0 };
  const running = Promise.all(kinds.map((kind) => keepSending(kind, { address, id, counts, signal: stopping.signal })));
  let ending: Promise<void> | undefined;
  const abort = (): Promise<void> => (stopping.abort(), (ending ??= running.then(endpoints.stop)));
  const received = receivedBy(world, id);
  return {
    abort,
    async untilComplete() {
      const [since, length] = [counts.sent, kinds.length * RECORDS_PER_REQUEST * COMPLETE_REQUESTS];
      await until(`${service} delivers every record again`, () => {
        const numbers = received();
        let run = 0;
        for (let n = since; n < counts.sent && run < length; n++) run = numbers.has(n) ? run + 1 : 0;
        return run === length;
      });
    },
    async stop() {
      await abort();
      // After a loss, the counts never match, and the caller's assertion shows them.
      await succeeds(eventually("all records have arrived", () => received().size === counts.sent, 30_000));
      const outcome = { ...counts, received: received().size, lowestEndpoints: endpoints.lowest() };
      console.log(`Service ${service}: ${JSON.stringify(outcome)}`);
      return outcome;
    },
  };
}

/** The part of an outcome that a harmless change must have. */
export const lossless = ({ sent }: Outcome): Partial<Outcome> => ({ received: Math.max(1, sent), refused: [] });
