/**
 * Checks a WebSocket handshake (RFC 6455, 4.2) before it uses a slot of the connection rate limit. `ws` completes it.
 */
import type { IncomingMessage } from "node:http";

const VERSION = "13";
/** 16 bytes in base64. */
const KEY = /^[+/0-9A-Za-z]{22}==$/;

/** The rejection of an invalid handshake. `header` says what is expected. */
export function checkHandshake({
  method,
  headers,
}: Pick<IncomingMessage, "method" | "headers">): { status: number; header?: string } | undefined {
  const key = headers["sec-websocket-key"];
  if (method !== "GET") return { status: 405, header: "Allow: GET\r\n" };
  if (headers.upgrade?.toLowerCase() !== "websocket" || key === undefined || !KEY.test(key)) return { status: 400 };
  if (headers["sec-websocket-version"] !== VERSION)
    return { status: 426, header: `Sec-WebSocket-Version: ${VERSION}\r\n` };
  return undefined;
}
