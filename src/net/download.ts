/** Reads a release's file from an http, https or file URL. */
import { createReadStream } from "node:fs";
import { createFetch } from "./fetch.ts";

const MAX_REDIRECTS = 5;
const IDLE_MS = 60_000;

type Caller = {
  env: NodeJS.ProcessEnv;
  signal: AbortSignal;
  /** The longest wait for the next bytes. */
  idleMs?: number;
  /** Further trusted CAs, in PEM. */
  extraCa?: string | undefined;
};

/** The source does not have the file. Object stores answer 403 for that. */
export class MissingFile extends Error {}

/** Whether the source has the file. Undefined if it cannot be asked. */
export async function exists(url: string, caller: Caller): Promise<boolean | undefined> {
  const chunks = download(url, Infinity, caller);
  try {
    await chunks.next();
    return true;
  } catch (error) {
    return error instanceof MissingFile ? false : undefined;
  } finally {
    await chunks.return(undefined);
  }
}

/** Throws if the file is larger than `maxBytes`, or if the download stalls. */
export async function* download(url: string, maxBytes: number, caller: Caller): AsyncGenerator<Uint8Array> {
  const { signal, idleMs = IDLE_MS } = caller;
  const stalled = new AbortController();
  const timer = setTimeout(() => stalled.abort(), idleMs);
  try {
    let bytes = 0;
    for await (const chunk of await open(new URL(url), {
      ...caller,
      signal: AbortSignal.any([signal, stalled.signal]),
    })) {
      timer.refresh();
      if ((bytes += chunk.byteLength) > maxBytes) throw new Error(`it is larger than ${maxBytes} bytes`);
      yield chunk;
    }
  } catch (error) {
    const { message, code } = ((error as Error).cause ?? error) as NodeJS.ErrnoException;
    const Failure = error instanceof MissingFile || code === "ENOENT" ? MissingFile : Error;
    throw new Failure(`${url}: ${stalled.signal.aborted ? "timed out" : message || code}`, { cause: error });
  } finally {
    clearTimeout(timer);
  }
}

async function open(first: URL, { env, signal, extraCa }: Caller): Promise<AsyncIterable<Uint8Array>> {
  if (first.protocol === "file:") return createReadStream(first, { signal });
  for (let url = first, redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
    const { ok, status, body, headers } = await createFetch(url, extraCa, env)(url, { signal, redirect: "manual" });
    if (ok && body !== null) return body;
    await body?.cancel();
    const location = headers.get("location");
    if (status === 403 || status === 404) throw new MissingFile(`HTTP ${status}`);
    if (location === null || status >= 400) throw new Error(`HTTP ${status}`);
    url = new URL(location, url);
  }
  throw new Error("too many redirects");
}
