/** Calls of the API. A failed read is a `Problem` with the server's code and request id, and is shown, never guessed. */
import type { ControlAnswer, ControlName, ProblemBody, Readiness } from "./api-types.ts";

/** A read that takes longer is given up; a control may wait for its workflow. */
const READ_MS = 30_000;
const CONTROL_MS = 60_000;

/** What went wrong, for people: `code` is permanent; status 0 means that no answer came. */
export class Problem extends Error {
  readonly status: number;
  readonly code: string;
  readonly requestId: string;
  readonly at = Date.now();
  constructor(status: number, body: Partial<Pick<ProblemBody, "code" | "detail" | "requestId">>, cause?: unknown) {
    super(body.detail ?? `the server answered ${status}`, { cause });
    this.status = status;
    this.code = body.code ?? "unknown";
    this.requestId = body.requestId ?? "";
  }
}

export const problemOf = (error: unknown): Problem =>
  error instanceof Problem ? error : new Problem(0, { code: "page_failed", detail: String(error) }, error);

type Answer<T> = { status: number; body: T };

async function ask<T>(path: string, init: RequestInit, timeoutMs: number): Promise<Answer<T>> {
  const answer = await send(`/api/v1${path}`, init, timeoutMs);
  const body = await readBody(answer);
  if (!answer.ok) throw new Problem(answer.status, body ?? {});
  return { status: answer.status, body: body as T };
}

async function readBody(answer: Response): Promise<unknown> {
  const text = await answer.text().catch((error: unknown) => {
    throw new Problem(0, { code: "no_answer", detail: "the answer broke off" }, error);
  });
  return readJson(text, answer.status);
}

async function send(path: string, init: RequestInit, timeoutMs: number): Promise<Response> {
  const times = [AbortSignal.timeout(timeoutMs), ...(init.signal ? [init.signal] : [])];
  try {
    return await fetch(path, {
      credentials: "same-origin",
      cache: "no-store",
      ...init,
      signal: AbortSignal.any(times),
    });
  } catch (error) {
    if (init.signal?.aborted === true) throw error;
    throw new Problem(0, { code: "no_answer", detail: "the server does not answer" }, error);
  }
}

function readJson(text: string, status: number): unknown {
  if (text === "") return null;
  try {
    return JSON.parse(text);
  } catch (error) {
    // a proxy in between, or something else at this address
    throw new Problem(status, { code: "no_json", detail: `something answered ${status}, and not with JSON` }, error);
  }
}

export const get = async <T>(path: string, signal?: AbortSignal): Promise<T> =>
  (await ask<T>(path, signal === undefined ? {} : { signal }, READ_MS)).body;

/** What balancers ask. 503 is an answer as well: it says what is away. */
export async function getReadiness(signal: AbortSignal): Promise<Readiness> {
  const answer = await send("/readyz", { signal }, READ_MS);
  const body = await readBody(answer);
  if (![200, 503].includes(answer.status) || !isReadiness(body)) throw new Problem(answer.status, {});
  return body;
}
const isReadiness = (body: unknown): body is Readiness =>
  typeof body === "object" && body !== null && "database" in body && "temporal" in body;

/** Opens a session of this browser with an API token. */
export const signIn = (token: string): Promise<unknown> =>
  ask("/session", { method: "POST", headers: { authorization: `Bearer ${token}` } }, READ_MS);
export const signOut = async (): Promise<{ signOutUrl?: string | null } | null> =>
  (await ask<{ signOutUrl?: string | null } | null>("/session", { method: "DELETE" }, READ_MS)).body;

export const rolloutPath = (fleet: string, n: number): string => `/rollouts/${encodeURIComponent(fleet)}/${n}`;

export type ControlAsk = { reason?: string; wave?: string };
/** Sends a control. Sending it again with the same key does nothing twice. */
export const sendControl = (
  of: { fleet: string; n: number; name: ControlName },
  body: ControlAsk,
  idempotencyKey: string,
): Promise<Answer<ControlAnswer>> =>
  ask(
    `${rolloutPath(of.fleet, of.n)}/${of.name}`,
    {
      method: "POST",
      headers: { "content-type": "application/json", "idempotency-key": idempotencyKey },
      body: JSON.stringify(body),
    },
    CONTROL_MS,
  );

/** Any other call that changes something. Sending it again with the same key does nothing twice. */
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
  return (await ask<T>(path, init, CONTROL_MS)).body;
};

/** `crypto.randomUUID` is missing on plain http; chance is not. */
export const newIdempotencyKey = (): string =>
  Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, "0")).join("");
