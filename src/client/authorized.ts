/**
 * The API client for programs: bearer token, timeouts, an Idempotency-Key on every write, and retries where they are
 * safe. The web UI uses its session instead.
 */
import { createApi, NoAnswer, type Api } from "./client.ts";
import { whyNoAnswer } from "./no-answer.ts";

export type Authorized = {
  /** Origin of the server. */
  server: string;
  token: string;
  /** Timeout of each attempt. Default: 30,000. */
  timeoutMs?: number;
  /** Sleeps between attempts. Tests replace it to avoid waiting. */
  pause?: (ms: number) => Promise<void>;
  /** Default: the global `fetch`. */
  fetch?: typeof globalThis.fetch;
};

const TIMEOUT_MS = 30_000;
/** The delays between attempts. They total about 1.5 s, which is often enough for a server to restart. */
const PAUSES_MS = [200, 400, 800] as const;
const KEY = "idempotency-key";
/** Statuses for which a read is retried: a proxy cannot reach the server, or the server cannot reach its database. */
const AWAY = new Set([502, 503, 504]);

/**
 * Calls reject with `NoAnswer`, which includes advice. Reads, and writes with a caller's Idempotency-Key, are tried up
 * to four times. Other writes are retried only if they cannot have reached the server.
 */
export function createAuthorizedApi(options: Authorized): Api {
  const { server, fetch = globalThis.fetch, pause = sleep, timeoutMs = TIMEOUT_MS } = options;
  return createApi({
    baseUrl: server,
    // A redirect could leak the credential.
    redirect: "error",
    fetch: async (request) => {
      const isRead = request.method === "GET" || request.method === "HEAD";
      const isRepeatable = isRead || request.headers.has(KEY);
      request.headers.set("authorization", `Bearer ${options.token}`);
      if (!isRepeatable) request.headers.set(KEY, crypto.randomUUID());
      for (let tries = 0; ; tries += 1) {
        const wait = PAUSES_MS[tries];
        const sent = await send(fetch, request.clone(), timeoutMs);
        if (sent.kind === "answer" && (!isRead || wait === undefined || !AWAY.has(sent.response.status)))
          return sent.response;
        if (sent.kind === "error") {
          const mayRepeat = !sent.why.isLate && (isRepeatable || sent.why.isUnseen);
          if (request.signal.aborted) throw sent.error;
          if (!mayRepeat || wait === undefined) throw new NoAnswer(sent.why.text, { cause: sent.error });
        } else await sent.response.body?.cancel();
        await pause(wait ?? 0);
      }
    },
  });
}

type Sent =
  | { kind: "answer"; response: Response }
  | { kind: "error"; error: unknown; why: ReturnType<typeof whyNoAnswer> };

async function send(fetch: typeof globalThis.fetch, request: Request, timeoutMs: number): Promise<Sent> {
  const signal = AbortSignal.any([request.signal, AbortSignal.timeout(timeoutMs)]);
  try {
    return { kind: "answer", response: await fetch(request, { signal }) };
  } catch (error) {
    return { kind: "error", error, why: whyNoAnswer(error, new URL(request.url), timeoutMs) };
  }
}

const sleep = (ms: number): Promise<void> => new Promise((resolve) => void setTimeout(resolve, ms));
