/**
 * The undici dispatcher for outbound requests. It chooses the route for each request, so a redirect may take a
 * different route. HTTPS is tunneled. Plain HTTP is forwarded, because most proxies allow CONNECT only to port 443.
 */
import type { LookupFunction, Socket } from "node:net";
import type { ConnectionOptions } from "node:tls";
import { Agent, buildConnector, setGlobalDispatcher, type Dispatcher } from "undici";
import { ProxyError } from "./proxy-error.ts";
import { hasProxy, isSecure, proxyFor, type Environment, type ProxyServer } from "./proxy-settings.ts";
import { openProxySocket, refusalOf } from "./proxy-socket.ts";

export type DispatcherOptions = {
  connectTimeoutMs?: number;
  /** Longest wait for the headers, and for each chunk of the body. */
  idleTimeoutMs?: number;
  /**
   * TLS options for the destination. An HTTPS proxy is verified against the default CAs, and gets no client
   * certificate.
   */
  tls?: Pick<ConnectionOptions, "ca" | "cert" | "key" | "rejectUnauthorized"> | undefined;
  /** Used for direct connections only: a proxy resolves names itself. */
  lookup?: LookupFunction;
  /** The source of the proxy variables. Pass `{}` to use no proxy. */
  env?: Environment;
};

export function createDispatcher(options: DispatcherOptions = {}): Dispatcher {
  const { connectTimeoutMs: timeoutMs = 10_000, idleTimeoutMs, tls, lookup, env = process.env } = options;
  const timeouts = idleTimeoutMs === undefined ? {} : { headersTimeout: idleTimeoutMs, bodyTimeout: idleTimeoutMs };
  const connect = { timeout: timeoutMs, ...tls, ...(lookup && { lookup }) };
  if (!hasProxy(env)) return new Agent({ ...timeouts, connect });

  const connector = buildConnector({ ...connect, allowH2: false });
  const route: buildConnector.connector = (target, done) => {
    const url = new URL(`${target.protocol}//${target.host}`);
    const proxy = proxyFor(url, env);
    if (proxy === undefined) return connector(target, done);
    if (proxy instanceof ProxyError) return queueMicrotask(() => done(proxy, null));
    const tunnelTo = isSecure(url) ? url : undefined;
    openProxySocket(proxy, { tunnelTo, timeoutMs })
      .then((httpSocket: Socket) => (tunnelTo ? connector({ ...target, httpSocket }, done) : done(null, httpSocket)))
      .catch((error: Error) => done(error, null));
  };
  return new Agent({ ...timeouts, allowH2: false, connect: route }).compose(forwardPlainHttp(env));
}

let shared: Dispatcher | undefined;

/** Routes the global `fetch`, which the OIDC and TUF libraries call. */
export const routeGlobalFetch = (): void => setGlobalDispatcher((shared ??= createDispatcher()));

const forwardPlainHttp =
  (env: Environment): Dispatcher.DispatcherComposeInterceptor =>
  (dispatch) =>
  (request, handler) => {
    const url = new URL(request.origin ?? "");
    const proxy = isSecure(url) ? undefined : proxyFor(url, env);
    if (proxy === undefined || proxy instanceof ProxyError) return dispatch(request, handler);
    const headers = [...pairsOf(request.headers), ...Object.entries(proxy.headers)].flat();
    // tinyproxy closes the connection after each response without saying so, which would fail the next request on it.
    const forwarded = { ...request, path: url.origin + request.path, headers, reset: true };
    return dispatch(forwarded, failingOn407(handler, proxy));
  };

function pairsOf(headers: Dispatcher.DispatchOptions["headers"]): [string, string][] {
  const given = headers ?? {};
  const pairs = (Symbol.iterator in given ? [...given] : Object.entries(given)) as unknown[];
  if (typeof pairs[0] === "string")
    return pairs.flatMap((name, at) => (at % 2 === 0 ? [[name, pairs[at + 1]] as [string, string]] : []));
  return (pairs as [string, string | string[] | undefined][]).flatMap(([name, values = []]) =>
    [values].flat().map((value): [string, string] => [name, value]),
  );
}

/** For a forwarded request, 407 is the only status that certainly comes from the proxy. */
const failingOn407 = (handler: Dispatcher.DispatchHandler, proxy: ProxyServer): Dispatcher.DispatchHandler => ({
  onRequestStart: (...args) => handler.onRequestStart?.(...args),
  onResponseStart: (controller, status, ...rest) =>
    status === 407
      ? controller.abort(refusalOf(proxy, status))
      : handler.onResponseStart?.(controller, status, ...rest),
  onResponseData: (...args) => handler.onResponseData?.(...args),
  onResponseEnd: (...args) => handler.onResponseEnd?.(...args),
  onResponseError: (...args) => handler.onResponseError?.(...args),
});
