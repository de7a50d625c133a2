/**
 * The read listener: serves content by digest, in full or as a range. Content never changes, so the digest is its
 * ETag. Downloads for hosts have priority: they do not wait for bandwidth, and replication takes at most three of
 * four slots.
 */
import { Readable } from "node:stream";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { rangeOf } from "../../domain/artifact/range.ts";
import { TRANSFER_CLASSES, type TransferClass } from "../../domain/depot/token-bucket.ts";
import { afterChunk, FLOOR, EMPTY_WINDOW, type Floor } from "../../domain/depot/slow-transfer.ts";
import { failure } from "../../domain/errors.ts";
import { baseServer, digestOf, type ListenerOptions } from "./listener.ts";
import type { Meter } from "../transfer/meter.ts";
import { QUEUE_MS, type DepotNode } from "../node.ts";
import { UNLIMITED, type Bandwidth } from "../transfer/rate-limit.ts";
import { createSlots } from "../transfer/slots.ts";
import { CLASS_HEADER } from "../wire.ts";

export type ReadOptions = ListenerOptions & {
  /** Maximum concurrent readers. The same number may queue. Default 64. */
  slots?: number;
  /** Outbound bandwidth. Default: unlimited. */
  outlet?: Bandwidth;
  /** The minimum rate that a reader must keep up. */
  floor?: Floor;
  monotonicMs?: () => number;
};

export function buildReadServer(node: DepotNode, options: ReadOptions): FastifyInstance {
  const app = baseServer(options);
  const enter = createReaderSlots(options.slots ?? 64);
  app.get("/artifact/sha256/:sha256", { exposeHeadRoute: true }, async (request, reply) => {
    const sha256 = digestOf(request);
    const transferClass = classOf(request);
    const opened = await node.open(sha256);
    if (opened === undefined) throw failure("not_found", { what: sha256 });
    const etag = `"${sha256}"`;
    const match = request.headers["if-match"];
    if (match !== undefined && match !== etag && match !== "*") return reply.code(412).send();
    void reply.header("etag", etag).header("accept-ranges", "bytes").type("application/octet-stream");
    const range = rangeOf(request.headers.range, opened.size);
    if (range === "unsatisfiable") return reply.code(416).header("content-range", `bytes */${opened.size}`).send();
    const { start, end } = range ?? { start: 0, end: opened.size };
    const isHead = request.method === "HEAD";
    const signal = isHead ? NEVER : await placeOf(reply, (gone) => enter(transferClass, gone));
    if (range) void reply.code(206).header("content-range", `bytes ${start}-${end - 1}/${opened.size}`);
    void reply.header("content-length", end - start);
    if (isHead) return reply.send(Readable.from([])); // with a stream, Fastify keeps our Content-Length
    const pieces = outgoing(opened.read(start, end), transferClass, options, node.meter, signal);
    return reply.send(Readable.from(pieces, { objectMode: false }));
  });
  return app;
}

const NEVER = new AbortController().signal;

/** Takes a slot for the duration of the response. The returned signal aborts when the response ends. */
async function placeOf(reply: FastifyReply, enter: (gone: AbortSignal) => Promise<() => void>): Promise<AbortSignal> {
  const gone = new AbortController();
  reply.raw.once("close", () => gone.abort(new Error("the client disconnected")));
  const leave = await enter(gone.signal);
  gone.signal.addEventListener("abort", leave, { once: true });
  if (gone.signal.aborted) leave();
  return gone.signal;
}

/** Replication gets at most three quarters of the slots, which reserves the rest for hosts. */
function createReaderSlots(slots: number) {
  const all = createSlots({ size: slots, queue: slots, waitMs: QUEUE_MS });
  const copies = createSlots({ size: Math.ceil(slots * 0.75), queue: slots, waitMs: QUEUE_MS });
  return async (transferClass: TransferClass, gone: AbortSignal): Promise<() => void> => {
    if (transferClass === "install") return all.enter(gone);
    const leaveCopies = await copies.enter(gone);
    try {
      const leave = await all.enter(gone);
      return () => (leave(), leaveCopies());
    } catch (error) {
      leaveCopies();
      throw error;
    }
  };
}

/** Yields chunks within the bandwidth limit. Throws if the reader is below the minimum rate. */
async function* outgoing(
  pieces: AsyncIterable<Uint8Array>,
  transferClass: TransferClass,
  { outlet = UNLIMITED, floor = FLOOR, monotonicMs = () => performance.now() }: ReadOptions,
  meter: Meter,
  gone: AbortSignal,
): AsyncGenerator<Uint8Array> {
  let flow = EMPTY_WINDOW;
  for await (const piece of pieces) {
    for (let at = 0; at < piece.length; at += outlet.slice) {
      const slice = piece.subarray(at, at + outlet.slice);
      if (transferClass === "install") outlet.charge(slice.length);
      else await outlet.take(slice.length, gone);
      meter.add("out", transferClass, slice.length);
      const givenMs = monotonicMs();
      yield slice;
      const next = afterChunk(flow, monotonicMs() - givenMs, slice.length, floor);
      if (next === undefined)
        throw new Error(`the client read less than ${floor.minBytes} bytes in ${floor.windowMs / 1_000} s`);
      flow = next;
    }
  }
}

/** Rejects unknown classes, because a typo would silently queue a host behind replication. */
function classOf(request: FastifyRequest): TransferClass {
  const said = request.headers[CLASS_HEADER] ?? "replicate";
  const known = TRANSFER_CLASSES.find((it) => it === said);
  if (known === undefined)
    throw failure("invalid_request", { message: `${CLASS_HEADER} must be one of ${TRANSFER_CLASSES.join(", ")}` });
  return known;
}
