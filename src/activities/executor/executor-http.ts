/**
 * HTTP requests to executors. They are limited in time and size, follow no redirects, and fail only with catalog
 * errors. An error never contains the URL, a secret, or the response body.
 */
import { request, type Dispatcher } from "undici";
import { failure, type Failure } from "../../domain/errors.ts";
import { readRetryAfter } from "../../domain/notify/retry.ts";
import { createDispatcher } from "../../net/dispatcher.ts";
import { readBody } from "../../net/read-body.ts";
import { connectionTrouble } from "../../net/connection-trouble.ts";

/**
 * A failed executor request. `status` is null without a usable response. `askedMs` is the Retry-After delay, if any.
 */
export class ExecutorTrouble extends Error {
  override readonly name = "ExecutorTrouble";
  readonly failure: Failure;
  readonly status: number | null;
  readonly askedMs: number | null;
  constructor(it: Failure, status: number | null, askedMs: number | null = null) {
    super(it.message, { cause: it });
    this.failure = it;
    this.status = status;
    this.askedMs = askedMs;
  }
}

/** A permanent error: retrying does not help. */
export const isFinal = ({ failure: { handling } }: ExecutorTrouble): boolean => handling === "halt";

export type Asked = {
  executor: string;
  method: "GET" | "POST";
  url: string;
  headers: Record<string, string>;
  body?: string;
  timeoutMs: number;
  verifyTls: boolean;
};
export type Answer = { status: number; text: string; askedMs: number | null };

export type ExecutorHttp = { ask(it: Asked): Promise<Answer>; close(): Promise<void> };

const MAX_ANSWER_BYTES = 8 * 1024 * 1024;
const CONNECT_MS = 10_000;

export function createExecutorHttp(now: () => Date): ExecutorHttp {
  const agents = new Map([true, false].map((verify) => [verify, agentOf(verify)]));
  return {
    ask: async ({ executor, method, url, headers, body, timeoutMs, verifyTls }) => {
      const dispatcher = agents.get(verifyTls);
      if (dispatcher === undefined) throw new Error("no HTTP agent for this TLS setting");
      try {
        const signal = AbortSignal.timeout(timeoutMs);
        const answer = await request(url, { method, headers, dispatcher, signal, ...(body !== undefined && { body }) });
        const after = answer.headers["retry-after"];
        const askedMs = readRetryAfter(typeof after === "string" ? after : undefined, now().getTime(), Date.parse);
        const bytes = await readBody(answer.body, MAX_ANSWER_BYTES);
        if (bytes === undefined) throw TOO_LARGE;
        return { status: answer.statusCode, text: bytes.toString("utf8"), askedMs };
      } catch (error) {
        const because = error === TOO_LARGE ? "the response is too large" : connectionTrouble(error, timeoutMs);
        throw new ExecutorTrouble(failure("executor_unreachable", { executor, because }, error), null);
      }
    },
    close: async () => {
      await Promise.all([...agents.values()].map((agent) => agent.close()));
    },
  };
}

const agentOf = (rejectUnauthorized: boolean): Dispatcher =>
  createDispatcher({ connectTimeoutMs: CONNECT_MS, tls: { rejectUnauthorized } });

const TOO_LARGE = new Error("too large");

/** Retryable 4xx statuses: Request Timeout, Too Early and Too Many Requests. */
const PASSING = new Set([408, 425, 429]);
export const isPassing = (status: number): boolean => status >= 500 || PASSING.has(status);

/** Converts an HTTP error status to a failure. `says`: this endpoint's explanation and advice per status. */
export function refusalOf(
  executor: string,
  { status, askedMs }: Answer,
  says: Readonly<Record<number, string>>,
): ExecutorTrouble {
  if (isPassing(status)) {
    const because = `HTTP ${status}`;
    return new ExecutorTrouble(failure("executor_unreachable", { executor, because }), status, askedMs);
  }
  const because =
    status >= 300 && status < 400
      ? `HTTP ${status} redirect; configure the final URL instead`
      : `HTTP ${status}${says[status] === undefined ? "" : `: ${says[status]}`}`;
  return new ExecutorTrouble(failure("executor_refused", { executor, because }), status);
}
