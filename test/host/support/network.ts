/**
 * The network of a test host, which has only a loopback interface. The two host names from the docs resolve to loopback
 * addresses, and systemd forwards their connections to the test's Unix sockets. The test terminates TLS with a
 * certificate from a private CA.
 */
import { once } from "node:events";
import { createServer as createHttpsServer } from "node:https";
import { connect, createServer, type ListenOptions, type Server, type Socket } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { buffer } from "node:stream/consumers";
import { createServer as createTlsServer } from "node:tls";
import { gunzipSync } from "node:zlib";
import type { Issued } from "../../support/fakes/certificates.ts";

const PEERS = [
  { name: "fleet.example.com", address: "127.0.1.10", socket: "server" },
  { name: "otlp.example.com", address: "127.0.1.20", socket: "backend" },
] as const;
export const DNS_NAMES = PEERS.map(({ name }) => name);
export const PUBLIC_URL = "https://fleet.example.com";
export const BACKEND_URL = "https://otlp.example.com";
/** The backend answers a request that has this text with a partial success, which rejects one log record. */
export const REJECT_ME = "reject-this-record";
/** The backend answers 401 to a request that has this text. */
export const REFUSE_ME = "refuse-this-request";
const ONE_REJECTED = JSON.stringify({ partialSuccess: { rejectedLogRecords: 1 } });
/** Where the folder with the Unix sockets is mounted in the host. */
export const SOCKETS = "/srv/network";

/** An OTLP/HTTP request, decompressed. Strings are plain bytes in protobuf too, so `body.includes(text)` finds them. */
export type Export = { path: string; authorization: string | undefined; body: Buffer };
export type Network = { exports: Export[]; close(): Promise<void> };

/** The host's side: /etc/hosts, and units that stay up during shutdown as a remote server would. */
export function networkFiles(
  hostName: string,
  ownServerPort?: number,
): { files: Record<string, string>; units: string[] } {
  const lines = PEERS.map(({ name, address }) => `${address} ${name}\n`);
  const files: Record<string, string> = { "etc/hosts": `127.0.0.1 localhost ${hostName}\n${lines.join("")}` };
  for (const { address, socket } of PEERS) {
    const [unit, head] = [`etc/systemd/system/test-${socket}`, "[Unit]\nDefaultDependencies=no\n"];
    const at = socket === "server" && ownServerPort !== undefined ? `127.0.0.1:${ownServerPort}` : `${address}:443`;
    files[`${unit}.socket`] = `${head}[Socket]\nListenStream=${at}\n`;
    files[`${unit}.service`] = `${head}[Service]\nExecStart=/lib/systemd/systemd-socket-proxyd ${SOCKETS}/${socket}\n`;
  }
  return { files, units: PEERS.map(({ socket }) => `test-${socket}.socket`) };
}

/** The test's side: a TLS proxy in front of the Myriarch server, and an OTLP backend that keeps what it receives. */
export async function openNetwork(
  folder: string,
  serverUrl: string,
  tls: Issued,
  ownServerPort?: number,
  backendToken?: string,
): Promise<Network> {
  const exports: Export[] = [];
  const closers = [
    await listen(createProxy(serverUrl, tls, ownServerPort), { path: join(folder, "server") }),
    await listen(createBackend(tls, exports, backendToken), { path: join(folder, "backend") }),
  ];
  return { exports, close: async () => void (await Promise.all(closers.map((close) => close()))) };
}

export function createProxy(serverUrl: string, tls: Issued, ownServerPort?: number): Server {
  const { hostname, port } = new URL(serverUrl);
  // Ignore pipeline errors: a killed host resets its connections.
  const forward = (client: Socket) =>
    pipeline(client, connect(ownServerPort ?? Number(port), hostname), client, () => {});
  return ownServerPort === undefined ? createTlsServer(tls, forward) : createServer(forward);
}

export function createBackend(tls: Issued, exports: Export[], token?: string): Server {
  return createHttpsServer(tls, (request, response) => {
    const { authorization, "content-encoding": encoding } = request.headers;
    if (token !== undefined && authorization !== `Bearer ${token}`) {
      response.writeHead(401).end();
      return;
    }
    buffer(request).then(
      (body) => {
        const plain = encoding === "gzip" ? gunzipSync(body) : body;
        exports.push({ path: request.url ?? "", authorization, body: plain });
        if (plain.includes(REFUSE_ME)) response.statusCode = 401;
        if (plain.includes(REJECT_ME)) response.setHeader("content-type", "application/json").write(ONE_REJECTED);
        response.end();
      },
      () => response.destroy(),
    );
  });
}

/** Resolves with a function that closes the server and its connections. */
export async function listen(server: Server, at: ListenOptions): Promise<() => Promise<unknown>> {
  const open = new Set<Socket>();
  server.on("connection", (socket) => open.add(socket.once("close", () => open.delete(socket))));
  await once(server.listen(at), "listening");
  return () => {
    for (const socket of open) socket.destroy();
    return once(server.close(), "close");
  };
}
