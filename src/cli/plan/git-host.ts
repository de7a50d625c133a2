/** JSON requests from a CI job to its Git host. */
import type { z } from "zod";
import { whyNoAnswer } from "../../client/no-answer.ts";
import { visible } from "../output/terminal.ts";
import { fetchFor } from "../server-fetch.ts";

const TIMEOUT_MS = 30_000;
const RETRY_MS = 1_000;
const RATE_LIMIT_MS = 60_000;

export class GitHostError extends Error {
  /** The HTTP status. Undefined if there was no response. */
  readonly status: number | undefined;
  /** Undefined if another try would not help. */
  readonly retryAfterMs: number | undefined;
  constructor(message: string, status?: number, retryAfterMs?: number) {
    super(message);
    this.status = status;
    this.retryAfterMs = retryAfterMs;
  }
}

export type GitHost = {
  send: <T>(method: string, url: string, schema: z.ZodType<T>, body?: object) => Promise<T>;
  /** Reads every item of a paginated list. `url` must already have a query string. */
  list: <T>(url: string, schema: z.ZodType<T[]>) => Promise<T[]>;
};

export async function connectGitHost(
  api: string,
  token: string,
  env: NodeJS.ProcessEnv,
  ca?: string,
): Promise<GitHost> {
  const { fetch = globalThis.fetch } = await fetchFor(api, ca, env);
  const headers = {
    authorization: `Bearer ${token}`,
    accept: "application/json",
    "content-type": "application/json",
    "user-agent": "myrctl",
  };
  const request = async <T>(method: string, url: string, schema: z.ZodType<T>, body?: object) => {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const [response, text] = await fetch(url, {
      method,
      headers,
      redirect: "error",
      signal,
      ...(body && { body: JSON.stringify(body) }),
    })
      .then(async (answer) => [answer, await answer.text()] as const)
      .catch((error: unknown) => {
        throw new GitHostError(whyNoAnswer(error, new URL(url), TIMEOUT_MS).text, undefined, RETRY_MS);
      });
    const parsed = schema.safeParse(parseJson(text));
    if (response.ok && parsed.success) return { data: parsed.data, headers: response.headers };
    const detail = visible(text.replaceAll(token, "***").slice(0, 300));
    const problem = response.ok ? "an unexpected response" : `HTTP ${response.status}`;
    throw new GitHostError(
      `${method} ${url} returned ${problem}: ${detail}`,
      response.status,
      retryAfterMs(response, text),
    );
  };
  return {
    send: async (...args) => (await request(...args)).data,
    list: async <T>(url: string, schema: z.ZodType<T[]>) => {
      const items: T[] = [];
      // Build each page's URL here instead of following the Link header, so that the token never goes to another host.
      for (let page = 1; ; page += 1) {
        const answer = await request("GET", `${url}&page=${page}`, schema);
        items.push(...answer.data);
        if (answer.data.length === 0 || answer.headers.get("link")?.includes('rel="next"') !== true) return items;
      }
    },
  };
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

function retryAfterMs({ status, headers }: Response, body: string): number | undefined {
  const seconds = headers.get("retry-after") ?? "";
  if (/^\d+$/.test(seconds)) return Number(seconds) * 1_000;
  if (headers.get("x-ratelimit-remaining") === "0")
    return Math.max(RETRY_MS, Number(headers.get("x-ratelimit-reset")) * 1_000 - Date.now());
  // GitHub's secondary rate limit can be a 403 with only a message.
  if (status === 429 || (status === 403 && /rate limit/i.test(body))) return RATE_LIMIT_MS;
  return status >= 500 ? RETRY_MS : undefined;
}
