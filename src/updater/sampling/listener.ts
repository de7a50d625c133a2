/** Receives the tap's exports on the loopback interface, and answers at once whether it keeps them or not. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { SAMPLE_LIMITS } from "../../domain/sampling/limits.ts";
import { Reservoir, servicesIn } from "../../domain/sampling/reservoir.ts";
import { TOKEN_HEADER } from "../../domain/sampling/tap.ts";
import type { TappedRequest } from "../../net/sample-envelope.ts";

/** While `isPaused`, it keeps nothing. */
export type Listener = {
  url: string;
  isPaused: boolean;
  token: string;
  kept: Reservoir<TappedRequest<Buffer>>;
  close: () => void;
};

const MAX_REQUEST_BYTES = SAMPLE_LIMITS.bytes / 2;
/** No ordinary user can listen on these, and so cannot take over the tap if the updater dies. */
const PRIVILEGED_PORTS = [1_017, 1_013, 1_009, 1_005];

export async function openListener(): Promise<Listener> {
  const token = randomBytes(16).toString("hex");
  const kept: Listener["kept"] = new Reservoir(SAMPLE_LIMITS.bytes, Math.random);
  const state = { isPaused: false };
  const server = createServer((request, response) => {
    const [source, receiver] = /^\/(\d{1,2})\/v1\/(?:logs|traces|metrics)$/.exec(request.url ?? "") ?? [];
    if (source === undefined || request.headers[TOKEN_HEADER] !== token) {
      request.destroy();
      return;
    }
    bodyOf(request).then(
      (json) => {
        response.writeHead(200, { "content-type": "application/json" }).end("{}");
        if (json === undefined || state.isPaused) return;
        const services = servicesIn(json.toString("latin1"));
        return kept.add({ item: { receiver: Number(receiver), json }, bytes: json.length, source, services });
      },
      () => response.destroy(),
    );
  });
  await listen(server, process.getuid?.() === 0 ? PRIVILEGED_PORTS : []);
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return Object.assign(state, { url, token, kept, close: () => server.close().closeAllConnections() });
}

async function listen(server: Server, [port = 0, ...others]: readonly number[]): Promise<void> {
  try {
    await once(server.listen(port, "127.0.0.1"), "listening");
  } catch (error) {
    if (port === 0) throw error;
    await listen(server, others);
  }
}

/** Undefined if the request is too large. It is still read to its end. */
async function bodyOf(request: IncomingMessage): Promise<Buffer | undefined> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes <= MAX_REQUEST_BYTES) chunks.push(chunk);
  }
  return bytes <= MAX_REQUEST_BYTES ? Buffer.concat(chunks) : undefined;
}
