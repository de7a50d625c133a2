/**
 * A `fetch` for myrctl that honors the proxy and a private CA. It is built on `node:http`, because the global `fetch`
 * accepts neither without undici, which is slow to load and needs Node 22.
 */
import { request as plainRequest, type IncomingMessage } from "node:http";
import { request as secureRequest } from "node:https";
import { Readable } from "node:stream";
import { createProxyAgent } from "./proxy-agent.ts";
import { ProxyError } from "./proxy-error.ts";
import { isSecure, proxyFor, type Environment } from "./proxy-settings.ts";
import { refusalOf } from "./proxy-socket.ts";
import { trustedCertificates, trustSystemCertificates } from "./system-ca.ts";

const REDIRECTS = new Set([301, 302, 303, 307, 308]);
const WITHOUT_BODY = new Set([204, 205, 304]);

/**
 * Creates a `fetch` for one origin. A redirect is an error, unless the request sets `redirect: "manual"`. `extraCa`
 * (PEM) is trusted in addition to the system's CAs.
 */
export function createFetch(origin: URL, extraCa: string | undefined, env: Environment): typeof globalThis.fetch {
  const proxy = proxyFor(origin, env);
  const server = proxy instanceof ProxyError ? undefined : proxy;
  if (server && isSecure(server.url)) trustSystemCertificates();
  const agent = createProxyAgent(origin, env);
  const secure = isSecure(origin);
  const tls = secure ? { ca: [...trustedCertificates(), ...(extraCa === undefined ? [] : [extraCa])] } : {};
  return async (input, init) => {
    const request = new Request(input, init);
    // A `Request` holds the signals it follows only weakly, so the caller's own is used.
    const signal = init?.signal ?? request.signal;
    const body = request.body === null ? undefined : Buffer.from(await request.arrayBuffer());
    const headers = { ...Object.fromEntries(request.headers), ...(body && { "content-length": body.length }) };
    try {
      const answer = await new Promise<IncomingMessage>((resolve, reject) => {
        const options = { method: request.method, headers, agent, signal, ...tls };
        (secure ? secureRequest : plainRequest)(request.url, options, resolve).on("error", reject).end(body);
      });
      const status = answer.statusCode ?? 0;
      const isRefused = status === 407 && !secure && server !== undefined;
      if (!isRefused && (!REDIRECTS.has(status) || init?.redirect === "manual")) return responseOf(answer, status);
      answer.destroy();
      throw isRefused ? refusalOf(server, status) : new Error("unexpected redirect");
    } catch (error) {
      signal.throwIfAborted();
      throw new TypeError("fetch failed", { cause: error });
    }
  };
}

function responseOf(answer: IncomingMessage, status: number): Response {
  const headers = new Headers();
  for (const [name, values = []] of Object.entries(answer.headersDistinct))
    for (const value of values) headers.append(name, value);
  if (WITHOUT_BODY.has(status)) answer.resume();
  const body = WITHOUT_BODY.has(status) ? null : (Readable.toWeb(answer) as ReadableStream<Uint8Array>);
  return new Response(body, { status, statusText: answer.statusMessage ?? "", headers });
}
