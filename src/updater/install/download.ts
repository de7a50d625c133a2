/**
 * Downloads an archive into the spool folder and hashes it on the way. An interrupted download resumes (`Range` with
 * `If-Range`), or starts over if the server ignores the range or its file changed. Size, idle time and retries
 * without progress are limited; total time is not, because archives are large. The result is not yet verified.
 */
import { dirname } from "node:path";
import { request, type Dispatcher } from "undici";
import { checkRedirect, validateUrl } from "../../domain/updater/allowed-url.ts";
import { StepError } from "../../domain/updater/step-error.ts";
import { createDispatcher } from "../../net/dispatcher.ts";
import { ProxyError } from "../../net/proxy-error.ts";
import type { Clock } from "../clock.ts";
import type { Files } from "../disk/files.ts";
import { Spool } from "./spool.ts";
import { backoffDelayMs } from "../../domain/backoff.ts";

export type DownloadHeaders = readonly { key: string; value: string }[];
export type Download = {
  url: string;
  /** Called before each request, so that a running download uses a refreshed token. */
  headers: () => DownloadHeaders;
  allowedUrlPrefixes: readonly string[];
  /** Must not exist yet. Removed when the download fails. */
  spoolFile: string;
  maxBytes: number;
  idleTimeoutMs: number;
  signal: AbortSignal;
  /** Throws if the disk has no room. Called once the size is known, before the body is read. */
  requireRoom?: (size: { archiveBytes: number; missingBytes: number }) => Promise<void>;
  onProgress?: (bytes: number, ofBytes: number | undefined) => void;
};
type Spooled = { path: string; sha256: string; bytes: number };
export type Downloader = (download: Download) => Promise<Spooled>;

/** The limit of consecutive tries without progress. */
const MAX_FRUITLESS = 4;
/**
 * The limit of tries while the server is unreachable. They take at least five minutes, to outlast a restart or a
 * database failover.
 */
const MAX_AWAY = 24;
const UNREACHABLE: ReadonlySet<string> = new Set(["ECONNREFUSED", "EHOSTUNREACH", "ENETUNREACH", "EAI_AGAIN"]);
/** A TCP load balancer accepts a connection even if its server is down, and closes it without a response. */
const CLOSED: ReadonlySet<string> = new Set(["UND_ERR_SOCKET", "ECONNRESET", "EPIPE"]);
const MAX_NOT_FOUND = 3;
/** The limit of tries that are answered with 429 or 503. */
const MAX_THROTTLED = 12;
const LONGEST_THROTTLE_MS = 300_000;
const LONGEST_OWN_THROTTLE_MS = 32_000;
const FIRST_WAIT_MS = 500;
const LONGEST_WAIT_MS = 15_000;

export type DownloaderDeps = {
  files: Files;
  clock: Clock;
  tls?: { ca?: Buffer | undefined; cert?: Buffer | undefined; key?: Buffer | undefined } | undefined;
  log: { info(fields: object, message: string): void };
};

/** Errors are `StepError`s of class `download`, `disk_full` or `policy_refused`, without URL query or header. */
export function createDownloader(deps: DownloaderDeps): Downloader {
  return async (download) => {
    const { spoolFile, signal } = download;
    const { files } = deps;
    await files.makeFolder(dirname(spoolFile), 0o700);
    const file = await files.create(spoolFile, 0o600);
    const spool = new Spool(file);
    try {
      try {
        await new Transfer(download, deps, spool).run();
      } finally {
        await file.close(); // not flushed to the disk: no other process ever reads a spool
      }
      return { path: spoolFile, sha256: spool.digest(), bytes: spool.bytes };
    } catch (error) {
      await files.remove(spoolFile);
      throw signal.aborted ? signal.reason : error;
    }
  };
}

type Answer = Dispatcher.ResponseData;

class Transfer {
  private readonly download: Download;
  private readonly deps: DownloaderDeps;
  private readonly agent: Dispatcher;
  private readonly spool: Spool;
  private etag: string | undefined;
  /** The largest offset reached. Starting over counts as progress only beyond it. */
  private best = 0;
  private fruitless = { cut: 0, away: 0 };
  private notFound = 0;
  private throttled = 0;
  private sentHeaders = "";

  constructor(download: Download, deps: DownloaderDeps, spool: Spool) {
    this.download = download;
    this.deps = deps;
    this.spool = spool;
    const idle = download.idleTimeoutMs;
    this.agent = createDispatcher({ connectTimeoutMs: idle, idleTimeoutMs: idle, tls: deps.tls });
  }

  /** Returns when the spool is complete. */
  async run(): Promise<void> {
    try {
      while (!(await this.tryOnce()));
    } finally {
      await this.agent.destroy();
    }
  }

  /** Returns true if the file is complete, and false if the caller should retry now. Any backoff has already passed. */
  private async tryOnce(): Promise<boolean> {
    let cause: unknown;
    let isAway: boolean;
    let answer: Answer | undefined;
    try {
      answer = await this.follow();
      const verdict = await this.take(answer);
      if (verdict === "complete" || verdict === "waited") return verdict === "complete";
      if (verdict === "partial" && this.madeProgress()) return false;
      cause = `HTTP ${answer.statusCode}`;
      isAway = answer.statusCode >= 500; // a proxy returns 5xx while the server is down
    } catch (error) {
      if (error instanceof StepError || isLocal(error)) throw error;
      this.download.signal.throwIfAborted();
      cause = error;
      isAway = isUnreachable(error) || (answer === undefined && CLOSED.has(reasonOf(error)));
    }
    this.madeProgress();
    const tries = ++this.fruitless[isAway ? "away" : "cut"];
    const reason = reasonOf(cause);
    if (tries > (isAway ? MAX_AWAY : MAX_FRUITLESS))
      throw new StepError("download", `the download was interrupted too many times: ${reason}`, cause);
    this.deps.log.info({ bytes: this.spool.bytes, reason }, "download interrupted; resuming");
    await this.wait(backoffDelayMs(tries - 1, { firstMs: FIRST_WAIT_MS, maxMs: LONGEST_WAIT_MS }));
    return false;
  }

  /** Records how far the download has come. Progress resets the count of fruitless tries. */
  private madeProgress(): boolean {
    if (this.spool.bytes <= this.best) return false;
    this.best = this.spool.bytes;
    this.fruitless = { cut: 0, away: 0 };
    return true;
  }

  /** Follows redirects and returns the final response. Each hop is checked before it is requested. */
  private async follow(): Promise<Answer> {
    const { allowedUrlPrefixes } = this.download;
    let { url } = this.download;
    const first = validateUrl(url, allowedUrlPrefixes);
    if (!first.allowed) throw new StepError("policy_refused", first.because);
    for (let hop = 1; ; hop++) {
      const answer = await this.ask(url);
      const location = answer.headers["location"];
      if (answer.statusCode < 300 || answer.statusCode > 399 || typeof location !== "string") return answer;
      await drop(answer);
      if (!URL.canParse(location, url)) throw new StepError("download", "the server redirected to an invalid URL");
      // An absolute location is checked as it was sent, because parsing it would hide a `..`.
      const target = /^[a-z][a-z0-9+.-]*:/i.test(location) ? location : new URL(location, url).href;
      const verdict = checkRedirect(url, target, hop, allowedUrlPrefixes);
      if (!verdict.allowed) throw new StepError("policy_refused", verdict.because);
      url = target;
    }
  }

  private async ask(url: string): Promise<Answer> {
    const headers: Record<string, string> = { "accept-encoding": "identity" };
    // The offer's credentials are sent only to the offer's origin.
    const own = new URL(url).origin === new URL(this.download.url).origin ? this.download.headers() : [];
    for (const { key, value } of own) headers[key.toLowerCase()] = value;
    this.sentHeaders = JSON.stringify(own);
    if (this.spool.bytes > 0) {
      headers["range"] = `bytes=${this.spool.bytes}-`;
      if (this.etag !== undefined) headers["if-range"] = this.etag;
    }
    const { signal } = this.download;
    return await request(url, { method: "GET", headers, dispatcher: this.agent, signal });
  }

  private async take(answer: Answer): Promise<"complete" | "partial" | "again" | "waited"> {
    const { statusCode, headers } = answer;
    if (statusCode === 200) {
      await this.spool.startOver();
      await this.receive(answer, undefined);
      return "complete";
    }
    if (statusCode === 206 && this.continues(headers["content-range"])) {
      // A server may send less than the range that was asked for. If it names no size, its 416 ends the download.
      const size = /\/(\d+)$/.exec(String(headers["content-range"]))?.[1];
      await this.receive(answer, size === undefined ? undefined : Number(size));
      return size !== undefined && this.spool.bytes >= Number(size) ? "complete" : "partial";
    }
    await drop(answer);
    if (statusCode === 206) {
      await this.spool.startOver();
      return "again";
    }
    if (statusCode === 416) return await this.rangeRefused(headers["content-range"]);
    if (statusCode === 429 || statusCode === 503) return await this.putOff(statusCode, headers["retry-after"]);
    if (statusCode === 404) {
      if (++this.notFound >= MAX_NOT_FOUND)
        throw new StepError("download", "the server does not have the archive (404)");
      await this.wait(backoffDelayMs(this.notFound, { firstMs: FIRST_WAIT_MS }));
      return "waited";
    }
    if ((statusCode === 401 || statusCode === 403) && JSON.stringify(this.download.headers()) !== this.sentHeaders)
      return "waited"; // the token was refreshed while the request was in flight
    if (statusCode >= 500) return "again";
    throw new StepError("download", `the server returned HTTP ${statusCode}`);
  }

  /** Whether a partial response starts at the current offset. */
  private continues(range: string | string[] | undefined): boolean {
    return /^bytes (\d+)-/.exec(String(range))?.[1] === String(this.spool.bytes) && this.spool.bytes > 0;
  }

  /** Writes the response body to the spool. `size` is the archive's total size, if a partial response names it. */
  private async receive(answer: Answer, size: number | undefined): Promise<void> {
    const { maxBytes, requireRoom } = this.download;
    // a destroyed body emits its error again; the loop below has already handled it
    answer.body.on("error", () => undefined);
    const etag = answer.headers["etag"];
    this.etag = typeof etag === "string" && !etag.startsWith("W/") ? etag : undefined;
    const length = Number(answer.headers["content-length"] ?? Number.NaN);
    const end = Number.isFinite(length) ? this.spool.bytes + length : undefined;
    const total = size ?? end;
    try {
      if (total !== undefined && total > maxBytes) throw tooLarge(maxBytes);
      if (total !== undefined) await requireRoom?.({ archiveBytes: total, missingBytes: total - this.spool.bytes });
      await this.takeAll(answer.body, total);
    } finally {
      answer.body.destroy();
      await this.spool.flush(); // keep the received bytes, even after an interruption
    }
    if (end !== undefined && this.spool.bytes < end) throw new Error("the body ended early");
  }

  /** Keeps all bytes that arrived before an interruption, including buffered ones. */
  private async takeAll(body: Answer["body"], total: number | undefined): Promise<void> {
    const { maxBytes, onProgress, signal } = this.download;
    const take = async (piece: Buffer): Promise<void> => {
      if (this.spool.bytes + piece.byteLength > maxBytes) throw tooLarge(maxBytes);
      await this.spool.take(piece);
      onProgress?.(this.spool.bytes, total);
    };
    try {
      for await (const piece of body as AsyncIterable<Buffer>) await take(piece);
    } catch (error) {
      const rest =
        error instanceof StepError || isLocal(error) || signal.aborted ? null : (body.read() as Buffer | null);
      if (rest !== null) await take(rest);
      throw error;
    }
  }

  /** Handles 416. The download is complete if the server's length equals ours; otherwise the file has changed. */
  private async rangeRefused(range: string | string[] | undefined): Promise<"complete" | "again"> {
    if (/^bytes \*\/(\d+)$/.exec(String(range))?.[1] === String(this.spool.bytes)) return "complete";
    await this.spool.startOver();
    return "again";
  }

  private async putOff(statusCode: number, retryAfter: string | string[] | undefined): Promise<"waited"> {
    if (++this.throttled > MAX_THROTTLED)
      throw new StepError("download", `the server asked to retry later too many times (HTTP ${statusCode})`);
    const text = String(retryAfter ?? "");
    const asked = /^\d+$/.test(text)
      ? Number(text) * 1_000
      : Date.parse(text) - Number(this.deps.clock.nowNanos() / 1_000_000n);
    // During a database outage, the server asks for short delays for minutes. The retries must outlast that.
    const ours = backoffDelayMs(this.throttled, { firstMs: FIRST_WAIT_MS, maxMs: LONGEST_OWN_THROTTLE_MS });
    const floor = Math.max(Number.isFinite(asked) ? asked : 0, ours);
    await this.wait(Math.min(LONGEST_THROTTLE_MS, floor), 1);
    return "waited";
  }

  /** Waits `ms` plus a jitter of up to `spread * ms`, so that hosts do not all retry at once. */
  private async wait(ms: number, spread = 0.5): Promise<void> {
    const { clock } = this.deps;
    await clock.sleep(Math.round(ms * (1 + spread * clock.chance())), this.download.signal);
  }
}

const tooLarge = (maxBytes: number) =>
  new StepError("download", `the archive is larger than ${maxBytes} bytes (update.maxArchiveBytes)`);

/** Discards an error response. Draining a short body keeps the connection reusable. */
async function drop(answer: Answer): Promise<void> {
  await answer.body.dump({ limit: 64 * 1024 });
}

/** Local disk errors are not retried. */
function isLocal(error: unknown): boolean {
  const { syscall, code } = error as NodeJS.ErrnoException;
  return (
    code === "ENOSPC" || code === "EDQUOT" || ["write", "open", "ftruncate", "fsync", "statfs"].includes(syscall ?? "")
  );
}

const isUnreachable = (error: unknown): boolean =>
  error instanceof ProxyError ? error.code === "PROXY_UNREACHABLE" : UNREACHABLE.has(reasonOf(error));

/** Prefers the error's code or name, because messages of HTTP libraries may contain addresses and headers. */
function reasonOf(cause: unknown): string {
  if (typeof cause === "string") return cause;
  if (cause instanceof ProxyError) return cause.message;
  const { code, name } = cause as { code?: unknown; name?: unknown };
  if (cause instanceof Error && cause.message === "the body ended early") return cause.message;
  return typeof code === "string" ? code : typeof name === "string" ? name : "unknown reason";
}
