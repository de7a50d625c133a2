/**
 * Passes the supervisor's OpAMP connection through unchanged, so that a message from the server can be delayed
 * (ADR 0023). The supervisor's handshake completes only after the server's, so it sees refusals and outages as they are.
 */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, STATUS_CODES, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import type { Duplex } from "node:stream";
import tls, { type SecureVersion } from "node:tls";
import { WebSocket, WebSocketServer, type ClientOptions } from "ws";
import type { Environment } from "../../domain/updater/collector-launch.ts";
import type { SupervisorConnection } from "../../domain/updater/container-supervisor.ts";
import { createProxyAgent } from "../../net/proxy-agent.ts";
import { DEFAULT_MAX_MESSAGE_BYTES } from "../../protocol/codec.ts";
import type { Log } from "../host/service.ts";

export type Delivery = { frame: Buffer; isOpen: () => boolean; send: () => void };

export type RelayDeps = {
  /** The supervisor's connection settings and its environment, which may name a proxy. */
  connection: () => SupervisorConnection & { environment: Environment };
  /** Called for each message from the server. Later messages wait until it resolves. */
  deliver: (delivery: Delivery) => Promise<void>;
  onConnecting: () => void;
  onUnreachable: () => void;
  log: Log;
};
export type Relay = { url: string; close: () => void };

/** Pings are passed on too: the server must notice a supervisor that hangs. */
const SOCKET = { perMessageDeflate: false, autoPong: false, maxPayload: DEFAULT_MAX_MESSAGE_BYTES };
const HANDSHAKE_HEADER = /^(?:host|connection|upgrade|sec-websocket-.*)$/;
const HANDSHAKE_MS = 30_000;
const KEEP_ALIVE_MS = 15_000;

export async function openRelay(deps: RelayDeps): Promise<Relay> {
  // Other processes may share the loopback interface, and must not borrow the supervisor's client certificate.
  const path = `/${randomUUID()}`;
  const upstreams = new Set<WebSocket>();
  const server = createServer((_, response) => void response.writeHead(404).end());
  server.on("upgrade", (request, socket, head) => {
    socket.on("error", () => socket.destroy());
    if (request.url !== path) return refuse(socket, 404);
    deps.onConnecting();
    try {
      const upstream = connect({ request, socket, head }, deps);
      upstreams.add(upstream.on("close", () => upstreams.delete(upstream)));
    } catch (error) {
      reportUnreachable(String(error), deps);
      refuse(socket, 502);
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `ws://127.0.0.1:${(server.address() as AddressInfo).port}${path}`,
    close: () => {
      server.close().closeAllConnections();
      for (const upstream of upstreams) upstream.terminate();
    },
  };
}

type Upgrade = { request: IncomingMessage; socket: Duplex; head: Buffer };

function connect({ request, socket, head }: Upgrade, deps: RelayDeps): WebSocket {
  const connection = deps.connection();
  const headers = Object.entries(request.headers).filter(([name]) => !HANDSHAKE_HEADER.test(name));
  const agent = createProxyAgent(new URL(connection.endpoint), connection.environment);
  const upstream = new WebSocket(connection.endpoint, {
    ...SOCKET,
    ...tlsOptions(connection.tls),
    headers: Object.fromEntries(headers.map(([name, value]) => [name, String(value)])),
    handshakeTimeout: HANDSHAKE_MS,
    agent,
  });
  let isJoined = false;
  let refusal: IncomingMessage | undefined;
  const abandon = (): void => {
    if (isJoined) return;
    socket.destroy();
    upstream.terminate();
  };
  socket.on("end", abandon).on("close", abandon);
  upstream.on("close", () => agent?.destroy());
  upstream.on("upgrade", (response) => response.socket.setKeepAlive(true, KEEP_ALIVE_MS));
  upstream.on("unexpected-response", (_, response) => {
    refusal = response;
    upstream.terminate();
  });
  upstream.on("error", (error: NodeJS.ErrnoException) => {
    if (isJoined || socket.destroyed) return;
    reportUnreachable(refusal ? `HTTP ${refusal.statusCode}` : error.message || String(error.code), deps);
    refuse(socket, refusal?.statusCode ?? 502, refusal?.headers["retry-after"]);
  });
  upstream.on("open", () =>
    new WebSocketServer({ ...SOCKET, noServer: true }).handleUpgrade(request, socket, head, (supervisor) => {
      isJoined = true;
      join(supervisor, upstream, deps);
    }),
  );
  return upstream;
}

function join(supervisor: WebSocket, upstream: WebSocket, { deliver, log }: RelayDeps): void {
  let queue = Promise.resolve();
  const inOrder = (work: () => Promise<void> | void): void => {
    queue = queue.then(work).catch((error: unknown) => {
      log.error({ error: String(error) }, "cannot pass a message to the supervisor; it will reconnect");
      supervisor.terminate();
    });
  };
  const isOpen = (): boolean => supervisor.readyState === WebSocket.OPEN;
  upstream.on("message", (frame: Buffer, binary) =>
    inOrder(async () => await deliver({ frame, isOpen, send: () => supervisor.send(frame, { binary }) })),
  );
  upstream.on("close", (code, reason) => inOrder(() => closeLike(supervisor, code, reason)));
  upstream.on("ping", (data) => supervisor.ping(data)).on("pong", (data) => supervisor.pong(data));
  supervisor.on("ping", (data) => upstream.ping(data)).on("pong", (data) => upstream.pong(data));
  supervisor.on("message", (frame, binary) => upstream.send(frame, { binary }));
  supervisor.on("close", (code, reason) => closeLike(upstream, code, reason));
  supervisor.on("error", () => supervisor.terminate());
}

/** Closes `socket` as its peer was closed. The codes 1005 (no code) and 1006 (connection lost) cannot be sent. */
function closeLike(socket: WebSocket, code: number, reason: Buffer): void {
  if (code === 1006) socket.terminate();
  else if (code === 1005) socket.close();
  else socket.close(code, reason);
}

function reportUnreachable(error: string, { log, onUnreachable }: RelayDeps): void {
  log.warn({ error }, "the supervisor cannot connect to the server");
  onUnreachable();
}

function refuse(socket: Duplex, status: number, retryAfter?: string): void {
  const retry = retryAfter === undefined ? "" : `Retry-After: ${retryAfter}\r\n`;
  const head = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${retry}Connection: close\r\nContent-Length: 0\r\n\r\n`;
  socket.end(head, () => socket.destroy());
}

/** Reads the files for each connection, so that renewed certificates apply. */
function tlsOptions(settings: SupervisorConnection["tls"]): ClientOptions {
  const [ca, cert, key] = (["ca", "cert", "key"] as const).map((name) => {
    const file = settings[`${name}_file`];
    return file === undefined ? settings[`${name}_pem`] : readFileSync(file, "utf8");
  });
  const system = settings.include_system_ca_certs_pool === "true" ? tls.getCACertificates("system") : [];
  return {
    cert,
    key,
    rejectUnauthorized: settings.insecure_skip_verify !== "true",
    ...(ca !== undefined && { ca: [ca, ...system] }),
    ...(settings.server_name_override !== undefined && { servername: settings.server_name_override }),
    ...(settings.min_version !== undefined && { minVersion: tlsVersion(settings.min_version) }),
    ...(settings.max_version !== undefined && { maxVersion: tlsVersion(settings.max_version) }),
  };
}

const tlsVersion = (version: string): SecureVersion => `TLSv${version.replace(/\.0$/, "")}` as SecureVersion;
