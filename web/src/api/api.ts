/** API calls. A failure is thrown as a `Problem` with the server's error code and request ID. */
import type { ControlAnswer, ControlName, ProblemBody, Readiness } from "./api-types.ts";

/** Request timeouts. Controls get longer, because they may have to wait for their workflow. */
const READ_MS = 30_000;
const CONTROL_MS = 60_000;

/** `code` is stable. Status 0 means that no response arrived. */
export class Problem extends Error {
  readonly status: number;
  readonly code: string;
  readonly requestId: string;
  readonly at = Date.now();
  constructor(status: number, body: Partial<Pick<ProblemBody, "code" | "detail" | "requestId">>, cause?: unknown) {
    super(body.detail ?? `the server returned ${status}`, { cause });
    this.status = status;
    this.code = body.code ?? "unknown";
    this.requestId = body.requestId ?? "";
  }
}

export const problemOf = (error: unknown): Problem =>
  error instanceof Problem ? error : new Problem(0, { code: "page_failed", detail: String(error) }, error);

type Reply<T> = { status: number; body: T };

async function request<T>(path: string, init: RequestInit, timeoutMs: number): Promise<Reply<T>> {
  const response = await send(`/api/v1${path}`, init, timeoutMs);
  const body = await readBody(response);
  if (!response.ok) throw new Problem(response.status, body ?? {});
  return { status: response.status, body: body as T };
}

async function readBody(response: Response): Promise<unknown> {
  const text = await response.text().catch((error: unknown) => {
    throw new Problem(0, { code: "no_answer", detail: "the response was interrupted" }, error);
  });
  return readJson(text, response.status);
}

async function send(path: string, init: RequestInit, timeoutMs: number): Promise<Response> {
  const signals = [AbortSignal.timeout(timeoutMs), ...(init.signal ? [init.signal] : [])];
  try {
    return await fetch(path, {
      credentials: "same-origin",
      cache: "no-store",
      ...init,
      signal: AbortSignal.any(signals),
    });
  } catch (error) {
    if (init.signal?.aborted === true) throw error;
    throw new Problem(0, { code: "no_answer", detail: "the server is unreachable" }, error);
  }
}

function readJson(text: string, status: number): unknown {
  if (text === "") return null;
  try {
    return JSON.parse(text);
  } catch (error) {
    // A proxy or another service responded.
    throw new Problem(status, { code: "no_json", detail: `the response (status ${status}) is not JSON` }, error);
  }
}

export const get = async <T>(path: string, signal?: AbortSignal): Promise<T> =>
  (await request<T>(path, signal === undefined ? {} : { signal }, READ_MS)).body;

/**
 * Fetches `/readyz`, the load balancer's health check. A 503 also has a body, which names the unreachable dependency.
 */
export async function getReadiness(signal: AbortSignal): Promise<Readiness> {
  const response = await send("/readyz", { signal }, READ_MS);
  const body = await readBody(response);
  if (![200, 503].includes(response.status) || !isReadiness(body)) throw new Problem(response.status, {});
  return body;
}
const isReadiness = (body: unknown): body is Readiness =>
  typeof body === "object" && body !== null && "database" in body && "temporal" in body;

/** Exchanges an API token for a session cookie. */
export const signIn = (token: string): Promise<unknown> =>
  request("/session", { method: "POST", headers: { authorization: `Bearer ${token}` } }, READ_MS);
export const signOut = async (): Promise<{ signOutUrl?: string | null } | null> =>
  (await request<{ signOutUrl?: string | null } | null>("/session", { method: "DELETE" }, READ_MS)).body;

export const rolloutPath = (fleet: string, n: number): string => `/rollouts/${encodeURIComponent(fleet)}/${n}`;

export type ControlAsk = { reason?: string; wave?: string; acceptLoss?: string[]; reapply?: boolean };
/** Sends a rollout control. Repeating it with the same key has no further effect. */
export const sendControl = (
  of: { fleet: string; n: number; name: ControlName },
  body: ControlAsk,
  idempotencyKey: string,
): Promise<Reply<ControlAnswer>> =>
  request(
    `${rolloutPath(of.fleet, of.n)}/${of.name}`,
    {
      method: "POST",
      headers: { "content-type": "application/json", "idempotency-key": idempotencyKey },
      body: JSON.stringify(body),
    },
    CONTROL_MS,
  );

/** Sends any other change. Repeating it with the same key has no further effect. */
export const sendChange = async <T>(
  method: "POST" | "PUT" | "DELETE",
  path: string,
  body: object | undefined,
  idempotencyKey: string,
): Promise<T> => {
  const headers = {
    "idempotency-key": idempotencyKey,
    ...(body !== undefined && { "content-type": "application/json" }),
  };
  const init = { method, headers, ...(body !== undefined && { body: JSON.stringify(body) }) };
  return (await request<T>(path, init, CONTROL_MS)).body;
};

/** `crypto.randomUUID` is not available over plain HTTP. */
export const newIdempotencyKey = (): string =>
  Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, "0")).join("");
