/** Opens a connection to a proxy, or a CONNECT tunnel through it. Every failure is a `ProxyError`. */
import { once } from "node:events";
import { request, type IncomingMessage } from "node:http";
import { connect, isIP, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { ProxyError } from "./proxy-error.ts";
import { hostOf, isSecure, portOf, type ProxyServer } from "./proxy-settings.ts";

type Options = {
  /** The destination of the CONNECT tunnel. If undefined, the socket talks to the proxy itself. */
  tunnelTo: URL | undefined;
  timeoutMs: number;
  signal?: AbortSignal;
};

export async function openProxySocket(proxy: ProxyServer, { tunnelTo, timeoutMs, signal }: Options): Promise<Socket> {
  const address = { host: hostOf(proxy.url), port: portOf(proxy.url) };
  const secure = isSecure(proxy.url);
  const socket = secure
    ? connectTls({ ...address, ...(isIP(address.host) === 0 && { servername: address.host }) })
    : connect(address);
  const giveUp = (): void => void socket.destroy(Object.assign(new Error("timeout"), { code: "ETIMEDOUT" }));
  const timer = setTimeout(giveUp, timeoutMs);
  signal?.addEventListener("abort", giveUp);
  socket.on("error", () => undefined); // an error before the caller adds its listener must not crash the process
  try {
    await once(socket, secure ? "secureConnect" : "connect");
    if (tunnelTo !== undefined) await openTunnel(socket, proxy, tunnelTo);
    return socket.setNoDelay(true).setKeepAlive(true, 60_000);
  } catch (error) {
    socket.destroy();
    if (error instanceof ProxyError) throw error;
    const { code = "no error code" } = error as NodeJS.ErrnoException;
    throw new ProxyError("PROXY_UNREACHABLE", `the connection to ${describe(proxy)} failed (${code})`);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", giveUp);
  }
}

async function openTunnel(socket: Socket, proxy: ProxyServer, to: URL): Promise<void> {
  const authority = `${to.hostname}:${portOf(to)}`;
  const headers = { host: authority, connection: "keep-alive", ...proxy.headers };
  const asking = request({ method: "CONNECT", path: authority, headers, createConnection: () => socket }).end();
  const [{ statusCode = 0 }, , head] = (await once(asking, "connect")) as [IncomingMessage, Socket, Buffer];
  if (statusCode < 200 || statusCode > 299) throw refusalOf(proxy, statusCode);
  if (head.length > 0) socket.unshift(head);
}

/** The error for a status that came from the proxy and not from the destination. */
export function refusalOf(proxy: ProxyServer, status: number): ProxyError {
  const name = describe(proxy);
  if (status === 407 || status === 401) {
    const problem = "proxy-authorization" in proxy.headers ? "rejected the credentials" : "requires credentials";
    const advice = `set the user and password in ${proxy.variable}`;
    return new ProxyError("PROXY_AUTHENTICATION", `${name} ${problem} (HTTP ${status}); ${advice}`);
  }
  const advice = "allow the host and port on the proxy, or add the host to NO_PROXY";
  return status >= 500
    ? new ProxyError("PROXY_UNREACHABLE", `${name} could not reach the destination (HTTP ${status}); ${advice}`)
    : new ProxyError("PROXY_REFUSED", `${name} refused the connection (HTTP ${status}); ${advice}`);
}

const describe = ({ url, variable }: ProxyServer): string => `the proxy ${url.origin} from ${variable}`;
