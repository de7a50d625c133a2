/**
 * The typed API client that myrctl and the web UI share. It runs in Node and in browsers. The types are generated from
 * the OpenAPI document by `node scripts/generate-client.ts`.
 */
import createFetchClient from "openapi-fetch";
import type { Call } from "./calls.ts";
import type { components, paths } from "./generated/api.ts";

/** Calls by path, for example `api.GET("/api/v1/rollouts/{fleet}/{n}", { params: { path: { fleet, n } } })`. */
export type Api = {
  GET: Call<"get">;
  POST: Call<"post">;
  PUT: Call<"put">;
  PATCH: Call<"patch">;
  DELETE: Call<"delete">;
};
/** Response schemas by name. */
export type Schemas = components["schemas"];
export type Problem = Schemas["Problem"];
/** The listed values of an open union. A comparison with any other value does not compile. */
export type Known<T> = T extends string ? (string extends T ? never : T) : T;
/** The codes of this release. A newer server may send others. */
export type ErrorCode = Known<Problem["code"]>;

export type ApiOptions = {
  /** Origin of the server; default: the page's own. */
  baseUrl?: string;
  /** Default: the global `fetch`. */
  fetch?: (request: Request) => Promise<Response>;
  /** Default `follow`. */
  redirect?: NonNullable<RequestInit["redirect"]>;
};

/** The client needs no cleanup: each call is a separate request. */
export const createApi = (options: ApiOptions = {}): Api => createFetchClient<paths>(options) as unknown as Api;

/** An error response of the API. `problem.detail` explains it, and `code` identifies it for programs. */
export class ApiProblem extends Error {
  override readonly name = "ApiProblem";
  readonly problem: Problem;
  /** `problem.code` as a closed union. */
  readonly code: ErrorCode;
  readonly retryAfterS: number | undefined;
  constructor(problem: Problem, retryAfterS?: number) {
    super(problem.detail);
    this.problem = problem;
    this.code = problem.code as ErrorCode;
    this.retryAfterS = retryAfterS;
  }
}

/** No response, or one that did not come from this API. The request may still have taken effect. */
export class NoAnswer extends Error {
  override readonly name = "NoAnswer";
}

/** What a call resolves to, as `openapi-fetch` gives it. */
type Answer<T> = { data?: T; error?: unknown; response: Response };

/**
 * Returns the response's data. Rejects with `ApiProblem` for an API error, and with `NoAnswer` if no API response
 * arrived. If the caller aborts, the `AbortError` is passed on.
 */
export async function answered<T>(call: Promise<Answer<T>>): Promise<T> {
  const { data, error, response } = await call.catch((cause: unknown) => {
    throw noAnswer(cause);
  });
  if (response.ok && data !== undefined) return data;
  // A successful response may have no body.
  if (response.ok && (response.status === 204 || response.headers.get("content-length") === "0")) return data as T;
  if (!response.ok && isProblem(error)) throw new ApiProblem(error, retryAfterOf(response));
  throw strange(response);
}

function noAnswer(cause: unknown): Error {
  if (cause instanceof NoAnswer) return cause;
  if (cause instanceof Error && cause.name === "AbortError") return cause;
  if (cause instanceof SyntaxError)
    return new NoAnswer(
      "the response is not JSON. Check that the address points to a Myriarch server and not to a proxy page.",
      {
        cause,
      },
    );
  const why = cause instanceof Error && cause.cause instanceof Error ? cause.cause.message : String(cause);
  return new NoAnswer(`the server is unreachable: ${why}`, { cause });
}

const strange = ({ status, url }: Response): NoAnswer =>
  new NoAnswer(
    `${url === "" ? "the server" : new URL(url).origin} returned an unexpected response (HTTP ${status}). Check that it is a Myriarch server of this version.`,
  );

const TEXTS = ["type", "title", "code", "detail", "instance", "requestId"] as const;
/** Whether `value` is the API's own error, and not one of a proxy in between. */
export const isProblem = (value: unknown): value is Problem =>
  typeof value === "object" &&
  value !== null &&
  TEXTS.every((key) => typeof (value as Record<string, unknown>)[key] === "string") &&
  typeof (value as Record<string, unknown>)["status"] === "number";

function retryAfterOf(response: Response): number | undefined {
  const text = response.headers.get("retry-after");
  return text !== null && /^\d{1,6}$/.test(text) ? Number(text) : undefined;
}

/** Reads up to `max` rows of a paginated list. `read` fetches the page at a cursor. */
export async function everyPage<T>(
  read: (cursor: string | undefined) => Promise<{ items: T[]; next: string | null }>,
  max: number,
): Promise<T[]> {
  const rows: T[] = [];
  let cursor: string | undefined;
  do {
    const { items, next } = await read(cursor);
    rows.push(...items);
    cursor = next ?? undefined;
  } while (cursor !== undefined && rows.length < max);
  return rows.slice(0, max);
}

type Given<T> = { [K in keyof T as undefined extends T[K] ? never : K]: T[K] } & {
  [K in keyof T as undefined extends T[K] ? K : never]?: Exclude<T[K], undefined>;
};
/** Removes undefined values, so that unset filters are not sent. */
export const given = <T extends object>(values: T): Given<T> =>
  Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined)) as Given<T>;
