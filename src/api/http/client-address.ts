/** The client's address: the socket's peer, or the address forwarded by a proxy in `server.trustedProxies`. */
import proxyAddr from "@fastify/proxy-addr";
import type { IncomingMessage } from "node:http";

export type ClientAddress = (request: IncomingMessage) => string;

/**
 * Reads `X-Forwarded-For` from the right for as long as each hop is trusted, as Fastify does for the other routes.
 * Values from untrusted clients are ignored.
 */
export function createClientAddress(trustedProxies: readonly string[]): ClientAddress {
  const isTrusted = proxyAddr.compile([...trustedProxies]);
  return (request) =>
    // A socket that is gone has no address any more.
    request.socket.remoteAddress === undefined ? "" : proxyAddr(request, isTrusted);
}
