/**
 * The API's listener, with or without TLS. With a client CA, TLS requests a certificate but does not require one,
 * because browsers share the port. Agent certificates are checked at OpAMP admission.
 */
import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { createServer as createTcpServer, type Socket } from "node:net";
import type { Address } from "../domain/config/server-schema.ts";

/** All values are PEM text. */
export type ListenerTls = { cert: string; key: string; clientCa?: string };

/**
 * Closes idle or trickling connections within 30 s. Bodies have no limit here, because uploads are large and each
 * route sets its own.
 */
export const LISTENER_LIMITS = {
  headersTimeout: 20_000,
  requestTimeout: 0,
  connectionsCheckingInterval: 5_000,
  keepAliveTimeout: 72_000,
} as const;

/**
 * The kernel caps this at `net.core.somaxconn`. Connections beyond the backlog are dropped and retried seconds later,
 * so with a small one, 10,000 reconnecting agents would need minutes.
 */
export const LISTEN_BACKLOG = 4_096;

const SWEEP_MS = 100;
const connections = new WeakMap<Server, Set<Socket>>();

/**
 * Call before `server.close()`. That ends only the connections that are idle at that moment: one that is still being
 * answered would keep the server open for the whole keep-alive timeout. Node.js does not count a connection as idle
 * before its first request, and browsers and proxies open those in advance.
 */
export function closeConnectionsWhenIdle(server: Server): void {
  if (!server.listening) return;
  const sweep = setInterval(() => {
    server.closeIdleConnections();
    for (const socket of connections.get(server) ?? []) if (socket.bytesRead === 0) socket.destroy();
  }, SWEEP_MS).unref();
  server.once("close", () => clearInterval(sweep));
}

function trackConnections(server: Server, event: "connection" | "secureConnection"): Server {
  const sockets = new Set<Socket>();
  connections.set(server, sockets);
  function forget(this: Socket): void {
    sockets.delete(this);
  }
  return server.on(event, (socket: Socket) => sockets.add(socket.on("close", forget)));
}

export function createListenerServer(
  handler: RequestListener,
  tls?: ListenerTls,
  limits: Partial<Record<keyof typeof LISTENER_LIMITS, number>> = {},
): Server {
  const options = { ...LISTENER_LIMITS, ...limits };
  if (tls === undefined) return trackConnections(createServer(options, handler), "connection");
  const { cert, key, clientCa } = tls;
  const asked = clientCa === undefined ? {} : { ca: clientCa, requestCert: true, rejectUnauthorized: false };
  const server = createTlsServer(
    { ...options, cert, key, ...asked, handshakeTimeout: options.headersTimeout },
    handler,
  );
  return trackConnections(server, "secureConnection");
}

/** Passes the connections of another address to `server`. Returns a function that stops accepting them. */
export function alsoListen(server: Server, address: Address, onError: (error: Error) => void): () => void {
  const further = createTcpServer({ noDelay: true }, (socket) => server.emit("connection", socket));
  further.on("error", onError).listen({ ...address, backlog: LISTEN_BACKLOG });
  return () => void further.close();
}
