/**
 * Reads a release mirror over HTTPS, HTTP or `file:`. It follows at most five redirects: to HTTPS (or from HTTP to
 * HTTP), never with credentials, and never to a private address unless the source itself is private. Responses are
 * untrusted and are verified afterward.
 */
import { createReadStream } from "node:fs";
import { open } from "node:fs/promises";
import { isIP } from "node:net";
import type { Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import { request, type Dispatcher } from "undici";
import { CONTRACT_DEFAULTS } from "../../domain/brand.ts";
import { failure, isFailure } from "../../domain/errors.ts";
import { createDispatcher } from "../../net/dispatcher.ts";
import { isProxied } from "../../net/proxy-settings.ts";
import { isPrivateAddress, isPrivateSource, proxiedRedirectProblem, publicLookup } from "./private-address.ts";

export type OpenedSource = {
  /** Where the body begins: the offset asked for, or 0 when the source does not resume. */
  offset: number;
  /** The size of the whole file, if the source reports it. */
  size: number | undefined;
  /** Identifies this version of the content, like an ETag. Pass it to `open` to resume. */
  validator: string | undefined;
  body: Readable;
};
export type ArtifactSource = {
  /** Reads a small file into memory. Returns undefined if it does not exist. */
  readSmall(url: string, maxBytes: number, signal?: AbortSignal, authorization?: string): Promise<Buffer | undefined>;
  /** Opens at `offset` if the validator still matches, or else at the start. Returns undefined for a missing file. */
  open(
    url: string,
    resume?: { offset: number; validator: string },
    signal?: AbortSignal,
    authorization?: string,
  ): Promise<OpenedSource | undefined>;
  close(): Promise<void>;
};
type Options = { idleTimeoutMs?: number };
export type Dispatchers = { guarded: Dispatcher; trusting: Dispatcher };

/** The dispatchers that `follow` needs. The caller closes both. */
export function createDispatchers(options: Options = {}): Dispatchers {
  const common = { ...options, connectTimeoutMs: 15_000 };
  return { guarded: createDispatcher({ ...common, lookup: publicLookup }), trusting: createDispatcher(common) };
}

export function createArtifactSource({
  idleTimeoutMs = CONTRACT_DEFAULTS.idleTimeoutMs,
}: Options = {}): ArtifactSource {
  const agents = createDispatchers({ idleTimeoutMs });
  const openAny: ArtifactSource["open"] = (url, resume, signal, authorization) =>
    url.startsWith("file:") ? openFile(url, resume) : openHttp(agents, url, resume, signal, authorization);
  return {
    open: openAny,
    readSmall: async (url, maxBytes, signal, authorization) => {
      const opened = await openAny(url, undefined, signal, authorization);
      if (opened === undefined) return undefined;
      const pieces: Buffer[] = [];
      let size = 0;
      try {
        for await (const piece of opened.body as AsyncIterable<Buffer>) {
          size += piece.length;
          if (size > maxBytes) throw failure("artifact_too_large", { maxBytes });
          pieces.push(piece);
        }
      } catch (error) {
        throw isFailure(error) ? error : unreachable(url, error);
      }
      return Buffer.concat(pieces);
    },
    close: async () => {
      await Promise.all([agents.guarded.close(), agents.trusting.close()]);
    },
  };
}

async function openFile(
  url: string,
  resume?: { offset: number; validator: string },
): Promise<OpenedSource | undefined> {
  try {
    const handle = await open(fileURLToPath(url), "r");
    const { size, mtimeMs } = await handle.stat();
    await handle.close();
    const validator = `${size}-${mtimeMs}`;
    const offset = resume !== undefined && resume.validator === validator ? Math.min(resume.offset, size) : 0;
    return { offset, size, validator, body: createReadStream(fileURLToPath(url), { start: offset }) };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw unreachable(url, error);
  }
}

async function openHttp(
  agents: Dispatchers,
  source: string,
  resume: { offset: number; validator: string } | undefined,
  signal: AbortSignal | undefined,
  authorization: string | undefined,
): Promise<OpenedSource | undefined> {
  const asked = resume !== undefined && resume.offset > 0 ? resume : undefined;
  const headers = asked ? { range: `bytes=${asked.offset}-`, "if-range": asked.validator } : {};
  const answer = await follow(agents, source, { ...headers, ...(authorization && { authorization }) }, signal);
  const discard = (): void => void answer.body.dump({ limit: 65_536 }).catch(() => answer.body.destroy());
  if (answer.statusCode === 404 || answer.statusCode === 410) {
    discard();
    return undefined;
  }
  if (answer.statusCode === 416 && asked !== undefined) {
    discard();
    // The file is either complete or has changed. Download it from the start to find out.
    return openHttp(agents, source, undefined, signal, authorization);
  }
  if (answer.statusCode !== 200 && answer.statusCode !== 206) {
    discard();
    throw unreachable(source, new Error(`HTTP ${answer.statusCode}`));
  }
  return describe(answer, asked?.offset ?? 0, source);
}

function describe(answer: Dispatcher.ResponseData, asked: number, source: string): OpenedSource {
  const header = (name: string): string | undefined => {
    const value = answer.headers[name];
    return typeof value === "string" ? value : undefined;
  };
  const range = /^bytes (\d+)-\d+\/(\d+)$/.exec(header("content-range") ?? "");
  const length = header("content-length");
  if (answer.statusCode === 206 && Number(range?.[1]) !== asked) {
    answer.body.destroy();
    throw unreachable(source, new Error("the source returned the wrong byte range"));
  }
  const etag = header("etag");
  return {
    offset: answer.statusCode === 206 ? asked : 0,
    size: answer.statusCode === 206 ? Number(range?.[2]) : length === undefined ? undefined : Number(length),
    // a weak ETag does not promise the same bytes
    validator: etag !== undefined && !etag.startsWith("W/") ? etag : header("last-modified"),
    body: answer.body,
  };
}

/**
 * Sends a request, follows its redirects, and returns the final response. Fails with `artifact_unreachable` or
 * `artifact_redirect_refused`.
 */
export async function follow(
  { guarded, trusting }: Dispatchers,
  source: string,
  headers: Record<string, string>,
  signal: AbortSignal | undefined,
): Promise<Dispatcher.ResponseData> {
  try {
    const trusted = await isPrivateSource(new URL(source));
    let url = new URL(source);
    const { authorization: _, ...anonymous } = headers;
    let sent = headers;
    for (let hops = 0; ; hops++) {
      const dispatcher = trusted ? trusting : guarded;
      const answer = await request(url, { dispatcher, headers: sent, ...(signal && { signal }) });
      answer.body.on("error", () => undefined); // readers still get the error; destroying the body must not crash
      const location = answer.headers["location"];
      if (answer.statusCode < 301 || answer.statusCode > 308 || typeof location !== "string") return answer;
      answer.body.destroy();
      url = await nextHop(url, location, trusted, hops + 1);
      // Credentials never leave their origin, and do not return with a later redirect either.
      if (url.origin !== new URL(source).origin) sent = anonymous;
    }
  } catch (error) {
    const known = isFailure(error) ? error : isFailure((error as Error).cause) ? (error as Error).cause : undefined;
    throw known ?? unreachable(source, error);
  }
}

async function nextHop(from: URL, location: string, trusted: boolean, hop: number): Promise<URL> {
  const to = URL.parse(location, from.href);
  const refused = (because: string) => failure("artifact_redirect_refused", { url: withoutQuery(location), because });
  if (hop > CONTRACT_DEFAULTS.maxRedirects) throw refused(`too many redirects (${hop})`);
  if (to === null) throw refused("it is not a valid URL");
  if (to.protocol !== "https:" && !(to.protocol === "http:" && from.protocol === "http:"))
    throw refused("it does not use HTTPS");
  if (to.username !== "" || to.password !== "") throw refused("it contains credentials");
  const host = to.hostname.replace(/^\[|\]$/g, "");
  if (!trusted && isIP(host) !== 0 && isPrivateAddress(host)) throw refused("its address is private");
  // A proxy resolves the name itself, so `publicLookup` never sees it.
  const problem = !trusted && isProxied(to) ? await proxiedRedirectProblem(from, to) : undefined;
  if (problem !== undefined) throw refused(problem);
  return to;
}

/** Signed URLs carry secrets in their query. */
const withoutQuery = (url: string): string => url.replace(/[?#].*$/s, "");

export const unreachable = (url: string, error: unknown) =>
  failure(
    "artifact_unreachable",
    { url: withoutQuery(url), message: error instanceof Error ? error.message || error.name : String(error) },
    error,
  );
