/** Streams bytes from a source or a sender into an upload, within our bandwidth limit and above a minimum rate. */
import type { Readable } from "node:stream";
import { failure, type Failure } from "../../domain/errors.ts";
import { afterChunk, EMPTY_WINDOW, type Floor } from "../../domain/depot/slow-transfer.ts";
import type { ReadAnswer } from "../client.ts";
import type { RateLimit } from "./rate-limit.ts";
import type { Upload } from "./upload.ts";

/** Reads an artifact from a peer, starting at `offset`. */
export type ReadSource = (sha256: string, offset: number, signal: AbortSignal) => Promise<ReadAnswer>;
export type Drain = {
  pace: RateLimit;
  floor: Floor;
  monotonicMs: () => number;
  /** Aborts the transfer, which then fails with the signal's reason. */
  signal: AbortSignal;
  wrote: (bytes: number) => void;
};

/** Opens the source at an offset; its failures are `depot_source_failed`. */
export const sourceOf = (sha256: string, read: ReadSource, tries: number, signal: AbortSignal) => ({
  tries,
  open: async (offset: number): Promise<ReadAnswer> => {
    try {
      return await read(sha256, offset, signal);
    } catch (error) {
      throw signal.aborted ? (signal.reason as Error) : sourceFailed(error);
    }
  },
});

/**
 * Writes what the source sends, and resumes after interruptions while tries are left. Resolves with the failure
 * that stopped it, or undefined when complete. A local disk failure discards the upload and is thrown.
 */
export async function drainSource(
  source: ReturnType<typeof sourceOf>,
  upload: Upload,
  started: () => void,
  drain: Drain,
): Promise<Failure | undefined> {
  let last: unknown;
  for (let left = source.tries; left > 0; left--) {
    let answer: ReadAnswer;
    try {
      answer = await source.open(upload.bytes());
    } catch (error) {
      return error as Failure;
    }
    started();
    last = await drainInto(answer.body, upload, drain).catch(async (error: unknown) => {
      await upload.discard();
      throw error;
    });
    if (upload.bytes() >= answer.size) return undefined;
    if (drain.signal.aborted) return drain.signal.reason as Failure;
    last ??= failure("depot_short_body", { want: answer.size, got: upload.bytes() });
  }
  return sourceFailed(last);
}

const sourceFailed = (error: unknown): Failure =>
  failure("depot_source_failed", { message: error instanceof Error ? error.message : String(error) }, error);

/** Resolves with the error that interrupted the body, or undefined. Local disk failures are thrown. */
export async function drainInto(body: Readable, upload: Upload, drain: Drain): Promise<unknown> {
  const { signal, wrote } = drain;
  const end = (): void => void body.destroy(signal.reason as Error);
  if (signal.aborted) end();
  signal.addEventListener("abort", end, { once: true });
  try {
    for await (const piece of arriving(body, drain)) {
      await ownDisks(upload.write(piece));
      wrote(piece.length);
    }
    return undefined;
  } catch (error) {
    body.destroy();
    if (error instanceof OwnFailure) throw error.cause;
    return signal.aborted ? signal.reason : error;
  } finally {
    signal.removeEventListener("abort", end);
  }
}

/** Yields chunks within the bandwidth limit. Throws if the sender is below the minimum rate. */
async function* arriving(body: Readable, { pace, floor, monotonicMs, signal }: Drain): AsyncGenerator<Buffer> {
  let flow = EMPTY_WINDOW;
  let askedMs = monotonicMs();
  for await (const piece of body as AsyncIterable<Buffer>) {
    const next = afterChunk(flow, monotonicMs() - askedMs, piece.length, floor);
    if (next === undefined)
      throw new Error(`the peer sent less than ${floor.minBytes} bytes in ${floor.windowMs / 1_000} s`);
    flow = next;
    await pace(piece.length, signal);
    yield piece;
    askedMs = monotonicMs();
  }
}

/** Distinguishes local disk failures from the sender's. */
class OwnFailure extends Error {}
async function ownDisks(work: Promise<void>): Promise<void> {
  try {
    await work;
  } catch (error) {
    throw new OwnFailure("a local disk failed", { cause: error });
  }
}
