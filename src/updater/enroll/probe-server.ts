/** Checks the address, the certificate and the token with a WebSocket handshake. It sends no message, so no agent appears. */
import { WebSocket, type ClientOptions } from "ws";
import { createProxyAgent } from "../../net/proxy-agent.ts";
import type { Environment } from "../../net/proxy-settings.ts";

export type Probe = {
  endpoint: string;
  token: string;
  tls: Pick<ClientOptions, "ca" | "cert" | "key">;
  env?: Environment;
};

const HANDSHAKE_MS = 15_000;
const UNTRUSTED = /SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY)|CERT_UNTRUSTED|CERT_SIGNATURE_FAILURE/;

/** Returns the problem, or undefined if the server accepts the connection. */
export async function probeServer({ endpoint, token, tls, env }: Probe): Promise<string | undefined> {
  const headers = { authorization: `Bearer ${token}` };
  const agent = createProxyAgent(new URL(endpoint), env);
  const options = { headers, agent, handshakeTimeout: HANDSHAKE_MS, followRedirects: false, ...tls };
  const socket = new WebSocket(endpoint, options);
  const problem = await new Promise<string | undefined>((resolve) => {
    socket.on("open", () => resolve(undefined));
    socket.on("unexpected-response", (_, { statusCode = 0 }) => resolve(statusProblem(endpoint, statusCode)));
    socket.on("error", (error) => resolve(connectionProblem(endpoint, error)));
  });
  socket.terminate();
  return problem;
}

function statusProblem(endpoint: string, status: number): string {
  if (status === 401)
    return `${endpoint} rejected the token (401). Use an enrollment token that is neither expired nor revoked.`;
  if (status === 429) return `${endpoint} has seen too many invalid tokens from this address (429). Check the token.`;
  if (status >= 500) return `${endpoint} is unavailable (${status}). Try again later.`;
  return `${endpoint} returned ${status} instead of opening a WebSocket. Check --server, and any proxy in between.`;
}

function connectionProblem(endpoint: string, { code = "", message }: NodeJS.ErrnoException): string {
  if (UNTRUSTED.test(code))
    return `The certificate of ${endpoint} is not trusted (${code}). Add its CA to the system's store, or pass --ca-file.`;
  return `Cannot connect to ${endpoint}: ${message.trim() || code}`;
}
