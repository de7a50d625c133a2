/** Receives a collector's counts by service on the loopback interface. */
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server } from "node:http";
import type { Socket } from "node:net";

/** The collector sends at most 2,000 counts in a request, of usually 200 bytes each, over at most 8 connections. */
const LIMITS = { bodyBytes: 8 * 1024 ** 2, bufferedBytes: 16 * 1024 ** 2, connections: 32 };
/** An idle connection outlasts the collector's own 90 s, so that no request meets a closing socket. */
const TIMEOUTS = { requestTimeout: 30_000, headersTimeout: 30_000, keepAliveTimeout: 120_000 };

export type IsCollector = (peer: Socket) => Promise<boolean>;

/** Events cost less than the stream's iterator. */
const bodyOf = (request: IncomingMessage): Promise<Buffer> =>
  new Promise((resolve, reject) => {
    if (request.destroyed) throw new Error("the connection has ended");
    const chunks: Buffer[] = [];
    request.on("data", (chunk: Buffer) => chunks.push(chunk));
    request.on("end", () => resolve(Buffer.concat(chunks))).on("error", reject);
  });

/** It also answers 200 to what it ignores, because a collector logs every other answer. Rejects if the port is taken. */
export async function listenForCounts(
  port: number,
  isCollector: IsCollector,
  onBody: (body: Buffer) => void,
): Promise<Server> {
  let buffered = 0;
  const receive = async (request: IncomingMessage): Promise<void> => {
    const bytes = Number(request.headers["content-length"]);
    const isWanted = request.url === "/v1/metrics" && bytes <= LIMITS.bodyBytes && (await isCollector(request.socket));
    if (!isWanted || buffered + bytes > LIMITS.bufferedBytes) return;
    buffered += bytes;
    try {
      onBody(await bodyOf(request));
    } finally {
      buffered -= bytes;
    }
  };
  const server = createServer(TIMEOUTS, (request, response) => {
    response.sendDate = false;
    receive(request).then(
      () => response.end(),
      () => response.destroy(),
    );
  });
  server.maxConnections = LIMITS.connections;
  await once(server.listen(port, "127.0.0.1"), "listening");
  // A failed accept, as without free descriptors, loses counts and must not end the updater.
  return server.on("error", () => undefined);
}
