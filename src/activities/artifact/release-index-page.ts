/** One request for a page of a release list: its headers, its size limit and the meaning of each status. */
import { promisify } from "node:util";
import { gunzip } from "node:zlib";
import { isReleaseApi, MIN_LIMIT_MS, rateLimitMs, type HeaderOf } from "../../domain/artifact/release-api.ts";
import { failure, isFailure, type Failure } from "../../domain/errors.ts";
import { readBody } from "../../net/read-body.ts";
import { follow, unreachable, type Dispatchers } from "./artifact-source.ts";

export type IndexRequest = { url: string; authorization?: string | undefined; bareVersions: boolean };
export type Reading = { agents: Dispatchers; now: () => Date; signal: AbortSignal };
export type IndexPage = { url: string; isUnchanged: boolean; text: string; header: HeaderOf };
type Validators = { etag: string | null; lastModified: string | null };
type Answer = { status: number; header: HeaderOf; body: AsyncIterable<Buffer> };

const MAX_BYTES = 4 * 1024 ** 2;
const MAX_API_BYTES = 32 * 1024 ** 2;
const MAX_ERROR_BYTES = 16 * 1024;
const MAX_HEADER_CHARS = 4_000;
const ACCEPT = "application/atom+xml, application/json;q=0.9, text/html;q=0.8, */*;q=0.1";
const ACCEPT_API = "application/vnd.github+json, application/json";

/** `url` must be on the origin of `request.url`. Errors name only the latter. */
export async function readIndexPage(
  { agents, now, signal }: Reading,
  request: IndexRequest,
  url: string,
  known?: Validators,
): Promise<IndexPage> {
  const { statusCode: status, headers, body } = await follow(agents, url, headersOf(request, known), signal);
  const header: HeaderOf = (name) => {
    const value = [headers[name] ?? []].flat().join(", ");
    return value === "" || value.length > MAX_HEADER_CHARS ? null : value;
  };
  try {
    if (status === 304 && known !== undefined) return { url, isUnchanged: true, text: "", header };
    if (status !== 200) throw await failureOf({ status, header, body }, request, now());
    const maxBytes = isReleaseApi(request.url) ? MAX_API_BYTES : MAX_BYTES;
    const text = await readText({ status, header, body }, maxBytes);
    if (text === undefined) throw malformed(request, `it is larger than ${maxBytes} bytes`);
    return { url, isUnchanged: false, text, header };
  } catch (error) {
    throw isFailure(error) ? error : unreachable(request.url, error);
  } finally {
    body.destroy();
  }
}

function headersOf({ url, authorization }: IndexRequest, known: Validators | undefined): Record<string, string> {
  return {
    // GitHub rejects requests without a User-Agent.
    "user-agent": "myriarch",
    accept: isReleaseApi(url) ? ACCEPT_API : ACCEPT,
    "accept-encoding": "gzip",
    ...(authorization !== undefined && { authorization }),
    ...(known?.etag
      ? { "if-none-match": known.etag }
      : known?.lastModified && { "if-modified-since": known.lastModified }),
  };
}

async function failureOf(answer: Answer, request: IndexRequest, now: Date): Promise<Failure> {
  const { status } = answer;
  const { url, authorization } = request;
  if (status === 403 || status === 429) {
    const waitMs = rateLimitMs(answer.header, now.getTime());
    if (waitMs !== undefined) return rateLimited(request, now, waitMs);
    // Only the message tells GitHub's secondary rate limit from a missing permission.
    if (isReleaseApi(url) && /rate limit/i.test((await readText(answer, MAX_ERROR_BYTES)) ?? ""))
      return rateLimited(request, now, MIN_LIMIT_MS);
  }
  if (status >= 500 || status === 429) return unreachable(url, new Error(`HTTP ${status}`));
  if (authorization !== undefined && (status === 401 || status === 403))
    return failure("release_index_refused", { url, status });
  return failure("release_index_missing", { url, status });
}

/** Undefined if the body is larger than `maxBytes`, before or after decompression. */
async function readText({ header, body }: Answer, maxBytes: number): Promise<string | undefined> {
  const bytes = await readBody(body, maxBytes);
  if (bytes === undefined) return undefined;
  if (header("content-encoding") !== "gzip") return bytes.toString("utf8");
  try {
    return (await promisify(gunzip)(bytes, { maxOutputLength: maxBytes })).toString("utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ERR_BUFFER_TOO_LARGE") return undefined;
    throw error;
  }
}

export const malformed = ({ url }: IndexRequest, because: string): Failure =>
  failure("release_index_malformed", { url, because });

export const rateLimited = ({ url }: IndexRequest, now: Date, waitMs: number): Failure =>
  failure("release_index_rate_limited", { url, until: new Date(now.getTime() + waitMs).toISOString() });
