/** Reads a release's file from an http, https or file URL. */
import { createReadStream } from "node:fs";
import { CONTRACT_DEFAULTS } from "../../domain/brand.ts";
import { createFetch } from "../../net/fetch.ts";

const MAX_REDIRECTS = 5;

type Caller = { env: NodeJS.ProcessEnv; signal: AbortSignal };

/** Throws if the file is larger than `maxBytes`, or if the download stalls. */
export async function* download(url: string, maxBytes: number, { env, signal }: Caller): AsyncGenerator<Uint8Array> {
  const stalled = new AbortController();
  const timer = setTimeout(() => stalled.abort(), CONTRACT_DEFAULTS.idleTimeoutMs);
  try {
    let bytes = 0;
    for await (const chunk of await open(new URL(url), { env, signal: AbortSignal.any([signal, stalled.signal]) })) {
      timer.refresh();
      if ((bytes += chunk.byteLength) > maxBytes) throw new Error(`it is larger than ${maxBytes} bytes`);
      yield chunk;
    }
  } catch (error) {
    const { message, code } = ((error as Error).cause ?? error) as NodeJS.ErrnoException;
    throw new Error(`${url}: ${stalled.signal.aborted ? "timed out" : message || code}`, { cause: error });
  } finally {
    clearTimeout(timer);
  }
}

async function open(first: URL, { env, signal }: Caller): Promise<AsyncIterable<Uint8Array>> {
  if (first.protocol === "file:") return createReadStream(first, { signal });
  for (let url = first, redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
    const { ok, status, body, headers } = await createFetch(url, undefined, env)(url, { signal, redirect: "manual" });
    if (ok && body !== null) return body;
    await body?.cancel();
    const location = headers.get("location");
    if (location === null || status >= 400) throw new Error(`HTTP ${status}`);
    url = new URL(location, url);
  }
  throw new Error("too many redirects");
}
