/** One host's counting backend. It accepts OTLP over HTTP and gRPC, and remote write. */
import { once } from "node:events";
import { createServer, type IncomingHttpHeaders, type Server } from "node:http";
import { createServer as createHttp2Server, type Http2Server, type ServerHttp2Stream } from "node:http2";
import type { Readable } from "node:stream";
import { gunzipSync, zstdDecompressSync } from "node:zlib";
import protobuf from "protobufjs";
import { otlpItems, remoteWriteItems, type Item } from "./decode.ts";

/** `alternate` is a second address of the same store. Items at `archive` count as `<stream>@archive`. */
export const PORTS = { grpc: 9317, http: 9318, alternate: 9319, archive: 9320, closed: 9999, scraped: 8889 };
/** A canary that writes to this port gets a real Prometheus there. */
export const PROMETHEUS_PORT = 9090;
/** All hosts share one real Kafka. */
export const KAFKA = { host: "127.0.0.3", port: 9092, idleTopic: "idle" };
export const TOKENS = { current: "Bearer current", next: "Bearer next" };
/** The share of items that a partial success rejects, by the header `x-tenant`. */
const REJECTED: Record<string, number> = { unknown: 1, trial: 0.4 };
const GRPC_STATUS: Record<number, number> = { 200: 0, 401: 16, 403: 7, 404: 12, 429: 14, 503: 14 };
const EMPTY = Buffer.alloc(0);

/** `refusal` returns the HTTP status to fail with, if any. Without `keep`, the backend skips decoding where it can. */
type Store = { refusal: () => number | undefined; keep: ((items: Item[]) => void) | undefined };

/** The backend listens until the process ends. */
export async function startBackend(address: string, store: Store): Promise<void> {
  const { keep } = store;
  const archive: Store = {
    ...store,
    keep: keep && ((items) => keep(items.map((it) => ({ ...it, stream: `${it.stream}@archive` })))),
  };
  await once(grpcServer(store).listen(PORTS.grpc, address), "listening");
  await once(httpServer(store).listen(PORTS.http, address), "listening");
  await once(httpServer(store).listen(PORTS.alternate, address), "listening");
  await once(httpServer(archive).listen(PORTS.archive, address), "listening");
}

function answer(store: Store, path: string, headers: IncomingHttpHeaders, body: Buffer): [status: number, Uint8Array] {
  const refusal = Object.values(TOKENS).includes(headers.authorization ?? "") ? store.refusal() : 401;
  if (refusal !== undefined) return [refusal, EMPTY];
  const isRemoteWrite = path === "/api/v1/write";
  if (!isRemoteWrite && !/^\/v1\/\w+$|Service\/Export$/.test(path)) return [404, EMPTY];
  const rejectedShare = REJECTED[String(headers["x-tenant"])] ?? 0;
  if (store.keep === undefined && rejectedShare === 0) return [200, EMPTY];
  const encoding = headers["content-encoding"] ?? headers["grpc-encoding"];
  const message = encoding === "gzip" ? gunzipSync(body) : encoding === "zstd" ? zstdDecompressSync(body) : body;
  const items = isRemoteWrite ? remoteWriteItems(body) : otlpItems(path, message);
  const rejected = Math.round(items.length * rejectedShare);
  store.keep?.(items.slice(rejected));
  return [200, rejected === 0 ? EMPTY : partialSuccess(rejected)];
}

function partialSuccess(rejected: number): Uint8Array {
  const details = protobuf.Writer.create().uint32(8).uint32(rejected).uint32(18).string("tenant is over its quota");
  return protobuf.Writer.create().uint32(10).bytes(details.finish()).finish();
}

const httpServer = (store: Store): Server =>
  createServer({ keepAliveTimeout: 120_000 }, (request, response) =>
    onBody(request, (body) => {
      const [status, reply] = answer(store, request.url ?? "", request.headers, body);
      response.writeHead(status, { "content-type": "application/x-protobuf" }).end(reply);
    }),
  );

const grpcServer = (store: Store): Http2Server =>
  createHttp2Server().on("stream", (stream: ServerHttp2Stream, headers) =>
    onBody(stream, (frame) => {
      if (stream.closed || stream.destroyed) return;
      const [status, reply] = answer(store, headers[":path"] ?? "", headers, frame.subarray(5));
      stream.respond({ "content-type": "application/grpc" }, { waitForTrailers: true });
      stream.once("wantTrailers", () => stream.sendTrailers({ "grpc-status": GRPC_STATUS[status] ?? 2 }));
      stream.end(Buffer.from([0, 0, 0, 0, reply.length, ...reply]));
    }),
  );

export function onBody(request: Readable, handle: (body: Buffer) => void): void {
  const chunks: Buffer[] = [];
  request.on("data", (chunk: Buffer) => chunks.push(chunk));
  request.on("end", () => handle(Buffer.concat(chunks)));
  request.on("error", () => {}); // a stopping collector cancels its requests
}
