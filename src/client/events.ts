/**
 * Follows the server's event stream, and resumes it after a disconnect or a server restart. The web UI uses the
 * browser's EventSource instead.
 */
import { ApiProblem, isProblem } from "./client.ts";
import { whyNoAnswer } from "./no-answer.ts";
import { nextDelayMs } from "../domain/backoff.ts";

export type StreamNews =
  /** Connected or reconnected. Missed events follow, or a `reset`. */
  | { kind: "live" }
  | { kind: "ping"; at: string }
  | { kind: "change"; topic: string }
  /** Too much was missed: read everything again. */
  | { kind: "reset" }
  | { kind: "away"; why: string; retryMs: number };

export type Follow = {
  server: string;
  token: string;
  /** Aborting it ends the stream. */
  signal: AbortSignal;
  /** Default: the global `fetch`. */
  fetch?: typeof globalThis.fetch;
  /** Sleeps before a reconnect, and must end early when `signal` aborts. Tests replace it to avoid waiting. */
  pause?: (ms: number, signal: AbortSignal) => Promise<void>;
  /** A stream that is silent for this long counts as dead. The server pings every 15 s. */
  silenceMs?: number;
};

const SILENCE_MS = 45_000;
const FIRST_RETRY_MS = 500;
const MAX_RETRY_MS = 5_000;
/** Statuses that a retry would not change. */
const FINAL = new Set([400, 401, 403, 404]);

/** Ends when `signal` aborts. Rejects with `ApiProblem` when the server refuses the reader. */
export async function* followEvents(options: Follow): AsyncGenerator<StreamNews> {
  const { signal, pause = sleep } = options;
  const resume: Resume = { lastId: undefined };
  let retryMs = FIRST_RETRY_MS;
  while (!signal.aborted) {
    try {
      for await (const news of readOnce(options, resume)) {
        if (news.kind === "live") retryMs = FIRST_RETRY_MS;
        yield news;
      }
      if (signal.aborted) return;
      yield { kind: "away", why: "the server closed the event stream", retryMs };
    } catch (error) {
      if (signal.aborted) return;
      if (error instanceof ApiProblem && FINAL.has(error.problem.status)) throw error;
      const why =
        error instanceof ApiProblem ? error.message : whyNoAnswer(error, new URL(options.server), SILENCE_MS).text;
      yield { kind: "away", why, retryMs };
    }
    await pause(retryMs, signal).catch(() => undefined);
    retryMs = nextDelayMs(retryMs, MAX_RETRY_MS);
  }
}

type Resume = { lastId: string | undefined };

/** Opens one connection and yields its events until it ends. */
async function* readOnce(options: Follow, resume: Resume): AsyncGenerator<StreamNews> {
  const { server, token, signal, fetch = globalThis.fetch, silenceMs = SILENCE_MS } = options;
  const silent = new AbortController();
  const silence = (): void => silent.abort(new DOMException("the event stream is silent", "TimeoutError"));
  let timer = setTimeout(silence, silenceMs);
  try {
    const headers = {
      authorization: `Bearer ${token}`,
      accept: "text/event-stream",
      ...(resume.lastId !== undefined && { "last-event-id": resume.lastId }),
    };
    const request = new Request(`${server}/api/v1/events`, { headers, redirect: "error" });
    const response = await fetch(request, { signal: AbortSignal.any([signal, silent.signal]) });
    if (!response.ok || response.body === null) throw await refusal(response);
    yield { kind: "live" };
    for await (const frame of frames(response.body)) {
      clearTimeout(timer);
      timer = setTimeout(silence, silenceMs);
      if (frame.id !== undefined) resume.lastId = frame.id;
      const news = newsOf(frame);
      if (news !== undefined) yield news;
    }
  } finally {
    clearTimeout(timer);
    silent.abort();
  }
}

async function refusal(response: Response): Promise<Error> {
  const text = await response.text();
  try {
    const body: unknown = JSON.parse(text);
    if (isProblem(body)) return new ApiProblem(body);
  } catch {
    // Probably a proxy's error page, so report only the status.
    return new Error(`HTTP ${response.status}`);
  }
  return new Error(`HTTP ${response.status}`);
}

type Frame = { event: string; id: string | undefined; data: string };

/** Splits a Server-Sent Events stream into frames, which are separated by blank lines. */
async function* frames(body: ReadableStream<Uint8Array>): AsyncGenerator<Frame> {
  const decoder = new TextDecoder();
  let rest = "";
  for await (const bytes of body) {
    const parts = (rest + decoder.decode(bytes, { stream: true })).split(/\r?\n\r?\n/);
    rest = parts.pop() ?? "";
    for (const part of parts) yield frameOf(part);
  }
}

function frameOf(text: string): Frame {
  const frame: Frame = { event: "message", id: undefined, data: "" };
  for (const line of text.split(/\r?\n/)) {
    const [, name, value = ""] = /^(\w+): ?(.*)$/.exec(line) ?? [];
    if (name === "event") frame.event = value;
    if (name === "id") frame.id = value;
    if (name === "data") frame.data += value;
  }
  return frame;
}

function newsOf({ event, data }: Frame): StreamNews | undefined {
  if (event === "reset") return { kind: "reset" };
  if (event !== "ping" && event !== "change") return undefined;
  const { at, topic } = JSON.parse(data) as { at?: unknown; topic?: unknown };
  if (event === "ping") return { kind: "ping", at: String(at) };
  return { kind: "change", topic: String(topic) };
}

const sleep = (ms: number, signal: AbortSignal): Promise<void> =>
  new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      signal.removeEventListener("abort", end);
      resolve();
    };
    const timer = setTimeout(end, ms);
    signal.addEventListener("abort", end, { once: true });
  });
