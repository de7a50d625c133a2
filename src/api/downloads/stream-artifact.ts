/**
 * Reads an artifact from this host's staging directory, or else from the depot with the fewest open streams: once into
 * the cache, or for each download if it does not fit. If a source fails or returns corrupt data, the next one takes
 * over and the host receives none of the bad data. If no source is left, the stream is aborted, never padded.
 */
import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import type { Readable } from "node:stream";
import type { DepotReader } from "../../depot/client.ts";
import { failure } from "../../domain/errors.ts";
import {
  ArchiveCache,
  type Archive,
  type ArchiveRange,
  type CacheDeps,
  type OpenRange,
  type WriteAt,
} from "./archive-cache.ts";
import {
  verifiedChunks,
  createChunkChecksums,
  CHUNK_BYTES,
  checksumChunks,
  ChecksumMismatch,
  type ChunkChecksums,
} from "./chunk-checksums.ts";

export type SourceFault = {
  sha256: string;
  node: string;
  offset: number;
  error: string;
  /** A full read was interrupted. A depot does that when it finds its own copy corrupt. */
  interrupted?: true;
};
export type StreamDeps = Pick<CacheDeps, "cacheBytes" | "onFull"> & {
  reader: DepotReader;
  /** The depots that have the artifact, best first. */
  sources: (sha256: string) => Promise<{ node: string; readUrl: string }[]>;
  /** The staging folder of a worker on this host. */
  stagingDir: string;
  nowMs: () => number;
  /** A source failed; the next one takes over. */
  onSwitch: (fault: SourceFault) => void;
  /** A source's copy may be corrupt, so it is tried last for `DISTRUST_MS`. Called at most once in that time. */
  onWrong: (fault: SourceFault) => void;
};
type Opened = { node: string; body: Readable };

/** How many artifacts' chunk checksums are cached. They take 16 KiB per GiB of artifact. */
const KNOWN_ARTIFACTS = 64;
/** How long a corrupt source is tried last, which leaves time for a scrub or repair. */
const DISTRUST_MS = 10 * 60_000;
const STAGING = "(staging)";
const RETRY_S = 10;

/** Opens the first source, or fails with `artifact_unavailable`. The stream then fails over automatically. */
export function createArtifactStreams(deps: StreamDeps): OpenRange {
  const sources = createSources(deps);
  const sumsOf = createChunkChecksums(KNOWN_ARTIFACTS, (sha256, sizeBytes) => prove(sources, { sha256, sizeBytes }));
  const uncached: OpenRange = async (piece, signal) => {
    const sums = await sumsOf(piece.sha256, piece.sizeBytes);
    signal.throwIfAborted();
    const next = sources.of(piece, signal);
    const start = piece.start - (piece.start % CHUNK_BYTES);
    const first = await next(start);
    if (first === undefined) throw unavailable();
    return stream(sources, piece, sums, start, first, next, signal);
  };
  return new ArchiveCache({ ...deps, stream: uncached, load: (archive, write) => prove(sources, archive, write) }).open;
}

const unavailable = () => failure("artifact_unavailable", { retryAfterS: RETRY_S });

type Sources = ReturnType<typeof createSources>;

/** Chooses the next source, and remembers which sources were corrupt. */
function createSources(deps: StreamDeps) {
  const streams = new Map<string, number>();
  const distrusted = new Map<string, number>();
  const isDistrusted = (sha256: string, node: string): boolean =>
    (distrusted.get(`${sha256} ${node}`) ?? 0) > deps.nowMs();
  const faults = {
    failed: deps.onSwitch,
    wrong: (fault: SourceFault): void => {
      const isKnown = isDistrusted(fault.sha256, fault.node);
      for (const [key, until] of distrusted) if (until <= deps.nowMs()) distrusted.delete(key);
      distrusted.set(`${fault.sha256} ${fault.node}`, deps.nowMs() + DISTRUST_MS);
      (isKnown ? deps.onSwitch : deps.onWrong)(fault);
    },
  };
  return {
    ...faults,
    count: (node: string, by: number): void => void streams.set(node, (streams.get(node) ?? 0) + by),
    /** Each call opens the next untried source at `start`. Returns undefined if none is left. */
    of: ({ sha256, sizeBytes }: Archive, signal?: AbortSignal) => {
      const tried = new Set<string>();
      const staging = { node: STAGING, readUrl: "" };
      const rank = ({ node }: { node: string }): number =>
        (isDistrusted(sha256, node) ? 1e9 : 0) + (node === STAGING ? -1 : (streams.get(node) ?? 0));
      return async (start: number): Promise<Opened | undefined> => {
        for (;;) {
          const rest = [staging, ...(await deps.sources(sha256))].filter(({ node }) => !tried.has(node));
          const next = rest.toSorted((a, b) => rank(a) - rank(b))[0];
          if (next === undefined) return undefined;
          tried.add(next.node);
          const fault = { sha256, node: next.node, offset: start };
          try {
            const found = await open(deps, next, sha256, start, signal);
            if (found === undefined) continue;
            if (found.size === sizeBytes) return { node: next.node, body: found.body };
            found.body.destroy();
            faults.wrong({ ...fault, error: `the copy has ${found.size} of ${sizeBytes} bytes` });
          } catch (error) {
            signal?.throwIfAborted();
            faults.failed({ ...fault, error: String(error) });
          }
        }
      };
    },
  };
}

/** Undefined if the artifact is not in staging, which is not an error. */
async function open(
  { reader, stagingDir }: StreamDeps,
  { node, readUrl }: { node: string; readUrl: string },
  sha256: string,
  start: number,
  signal: AbortSignal | undefined,
): Promise<{ size: number; body: Readable } | undefined> {
  if (node !== STAGING) return reader.read(readUrl, sha256, start, signal);
  const path = join(stagingDir, sha256);
  try {
    const { size } = await stat(path);
    return { size, body: createReadStream(path, { start }) };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}

/** Reads the whole artifact from the first source that has an intact copy. */
async function prove(sources: Sources, { sha256, sizeBytes }: Archive, write?: WriteAt): Promise<ChunkChecksums> {
  const next = sources.of({ sha256, sizeBytes });
  for (let source = await next(0); source !== undefined; source = await next(0)) {
    const fault = { sha256, node: source.node, offset: 0 };
    sources.count(source.node, 1);
    try {
      const found = await checksumChunks(source.body as AsyncIterable<Buffer>, { sha256, sizeBytes }, write);
      if (!("wrong" in found)) return found;
      sources.wrong({ ...fault, error: found.wrong });
    } catch (error) {
      sources.wrong({ ...fault, error: String(error), interrupted: true });
    } finally {
      sources.count(source.node, -1);
      source.body.destroy();
    }
  }
  throw unavailable();
}

async function* stream(
  sources: Sources,
  piece: ArchiveRange,
  sums: ChunkChecksums,
  start: number,
  first: Opened,
  next: (start: number) => Promise<Opened | undefined>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  let at = start; // always a chunk boundary, because only complete chunks are sent
  for (let source: Opened | undefined = first; source !== undefined; source = await next(at)) {
    let fault: Error = new Error("the transfer ended early");
    sources.count(source.node, 1);
    try {
      for await (const { offset, bytes } of verifiedChunks(source.body as AsyncIterable<Buffer>, at, sums)) {
        const part = bytes.subarray(Math.max(0, piece.start - offset), piece.end - offset);
        if (part.length > 0) yield part;
        at = offset + bytes.length;
        if (at >= piece.end) return;
      }
    } catch (error) {
      signal.throwIfAborted();
      fault = error instanceof Error ? error : new Error(String(error));
    } finally {
      sources.count(source.node, -1);
      source.body.destroy();
    }
    const told = { sha256: piece.sha256, node: source.node, offset: at, error: fault.message };
    if (fault instanceof ChecksumMismatch) sources.wrong(told);
    else sources.failed(told);
  }
  throw unavailable();
}
