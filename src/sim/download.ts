/**
 * Downloads and hashes an archive without storing it. Retries a limited number of times if the server is busy or
 * unreachable.
 */
import { createHash } from "node:crypto";
import { setTimeout as wait } from "node:timers/promises";
import { Agent, request, type Dispatcher } from "undici";
import { CONTRACT_DEFAULTS } from "../domain/brand.ts";
import { StepError } from "../domain/updater/step-error.ts";
import { retryAfterMs } from "../protocol/backoff.ts";
import type { Download } from "./context.ts";

/** About five minutes, as long as a real updater waits for an unreachable server. */
const TRIES = 200;
const BUSY_MS = 1_000;

/** `atOnce` limits the concurrent downloads of the entire simulator. `ca` is the server's CA, if it is private. */
export function createDownload(
  atOnce: number,
  chance: () => number,
  ca?: Buffer,
): Download & { close(): Promise<void> } {
  const dispatcher = new Agent({
    connections: atOnce,
    bodyTimeout: CONTRACT_DEFAULTS.idleTimeoutMs,
    ...(ca && { connect: { ca } }),
  });
  const download: Download = async (url, headers, signal) => {
    for (let attempt = 1; ; attempt++) {
      const tried = await tryOnce(dispatcher, url, headers(), signal);
      if ("sha256" in tried) return tried.sha256;
      if (!tried.again || attempt === TRIES) throw new StepError("download", tried.because);
      await wait((tried.leastMs ?? BUSY_MS) * (1 + chance()), undefined, { signal });
    }
  };
  return Object.assign(download, { close: () => dispatcher.close() });
}

type Tried = { sha256: string } | { again: boolean; because: string; leastMs?: number };

/** Like a real updater, retries after an interrupted connection or while the server is starting. */
async function tryOnce(
  dispatcher: Agent,
  url: string,
  headers: Record<string, string>,
  signal: AbortSignal,
): Promise<Tried> {
  try {
    const response = await request(url, { dispatcher, headers, signal });
    if (response.statusCode === 200) return { sha256: await hashOf(response.body) };
    await response.body.dump();
    const header = response.headers["retry-after"];
    const leastMs = retryAfterMs(Array.isArray(header) ? header[0] : header, Date.now());
    const again = response.statusCode === 429 || response.statusCode >= 500;
    return {
      again,
      because: `the server returned HTTP ${response.statusCode}`,
      ...(leastMs !== undefined && { leastMs }),
    };
  } catch (error) {
    if (signal.aborted || error instanceof StepError) throw error;
    return { again: true, because: (error as Error).message };
  }
}

async function hashOf(body: Dispatcher.ResponseData["body"]): Promise<string> {
  const hash = createHash("sha256");
  let bytes = 0;
  for await (const chunk of body as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > CONTRACT_DEFAULTS.maxArchiveBytes) throw new StepError("download", "the archive is too large");
    hash.update(chunk);
  }
  return hash.digest("hex");
}
