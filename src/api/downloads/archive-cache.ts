/**
 * Verified archives in this process's memory, shared by all downloads. An archive is read once, however many hosts ask
 * for it, and is served only after its SHA-256 matched. It never counts as a copy for replication.
 */
export type Archive = { sha256: string; sizeBytes: number };
/** Bytes `start` to `end` (exclusive) of an archive. */
export type ArchiveRange = Archive & { start: number; end: number };
/** `signal` must be aborted when the response has closed, and no sooner: until then the socket may still use the bytes. */
export type OpenRange = (range: ArchiveRange, signal: AbortSignal) => Promise<AsyncGenerator<Uint8Array>>;
/** Takes the bytes at `offset`. A later source overwrites what an earlier one wrote. */
export type WriteAt = (bytes: Uint8Array, offset: number) => void;

export type CacheDeps = {
  /** The cache size. With 0, every download is streamed. */
  cacheBytes: number;
  /**
   * Writes the archive through `write`, possibly more than once. Resolves when the written bytes have been verified.
   */
  load: (archive: Archive, write: WriteAt) => Promise<unknown>;
  /** Serves what is not in the cache. */
  stream: OpenRange;
  nowMs: () => number;
  /** Called when an archive is streamed because the cache is full, at most once in ten minutes. */
  onFull: (archive: Archive) => void;
};

/** Archives are kept in blocks, so that a slow download keeps only a few blocks of an evicted archive alive. */
export const BLOCK_BYTES = 512 * 1024;
/** An archive that was requested this recently is not evicted: two rollouts would keep evicting each other's. */
export const PROTECTED_MS = 60_000;
/** An unused archive is freed after this time. */
export const IDLE_MS = 10 * 60_000;
const FULL_WARNING_MS = 10 * 60_000;

type Entry = Archive & {
  /** Empty after eviction. */
  blocks: Buffer<ArrayBuffer>[];
  filled: Promise<void>;
  isFilling: boolean;
  /** Responses that have not closed yet. */
  readers: number;
  requestedAtMs: number;
  expiry: NodeJS.Timeout;
};

export class ArchiveCache {
  private readonly deps: CacheDeps;
  /** By digest, least recently requested first. */
  private readonly entries = new Map<string, Entry>();
  private warnedAtMs = Number.NEGATIVE_INFINITY;

  constructor(deps: CacheDeps) {
    this.deps = deps;
  }

  readonly open: OpenRange = async (range, signal) => {
    signal.throwIfAborted();
    const entry = this.entries.get(range.sha256) ?? this.add(range);
    if (entry === undefined) return this.deps.stream(range, signal);
    this.entries.delete(entry.sha256);
    this.entries.set(entry.sha256, entry);
    entry.requestedAtMs = this.deps.nowMs();
    entry.expiry.refresh();
    entry.readers++;
    signal.addEventListener("abort", () => void entry.readers--, { once: true });
    await entry.filled;
    signal.throwIfAborted();
    return this.read(entry, range, signal);
  };

  private async *read(entry: Entry, range: ArchiveRange, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    for (let at = range.start; at < range.end;) {
      const from = at % BLOCK_BYTES;
      const part = entry.blocks[(at - from) / BLOCK_BYTES]?.subarray(from, from + range.end - at);
      if (part === undefined) {
        // The archive was evicted: a slow host must not keep it in memory.
        yield* await this.deps.stream({ ...range, start: at }, signal);
        return;
      }
      at += part.length;
      yield part;
    }
  }

  /** Starts to fill a new entry, if there is room for it. */
  private add({ sha256, sizeBytes }: Archive): Entry | undefined {
    if (!this.makeRoom(sizeBytes)) {
      this.warn({ sha256, sizeBytes });
      return undefined;
    }
    const blocks: Entry["blocks"] = [];
    const filled = this.deps
      .load({ sha256, sizeBytes }, (bytes, offset) => writeBlocks(blocks, sizeBytes, bytes, offset))
      .then(
        () => void (entry.isFilling = false),
        (error: unknown) => {
          this.evict(entry);
          throw error;
        },
      );
    const expiry = setTimeout(() => {
      if (entry.isFilling || entry.readers > 0) expiry.refresh();
      else this.evict(entry);
    }, IDLE_MS).unref();
    const entry: Entry = { sha256, sizeBytes, blocks, filled, isFilling: true, readers: 0, requestedAtMs: 0, expiry };
    return entry;
  }

  /** Evicts nothing unless that frees enough. */
  private makeRoom(sizeBytes: number): boolean {
    const { cacheBytes, nowMs } = this.deps;
    const entries = Array.from(this.entries.values());
    let missing = entries.reduce((sum, entry) => sum + entry.sizeBytes, sizeBytes - cacheBytes);
    const victims: Entry[] = [];
    for (const entry of entries) {
      if (missing <= 0 || entry.isFilling || nowMs() - entry.requestedAtMs < PROTECTED_MS) continue;
      victims.push(entry);
      missing -= entry.sizeBytes;
    }
    if (missing > 0) return false;
    for (const victim of victims) this.evict(victim);
    return true;
  }

  private evict(entry: Entry): void {
    this.entries.delete(entry.sha256);
    clearTimeout(entry.expiry);
    const blocks = entry.blocks.splice(0);
    // Free the memory now: an idle process may not collect garbage for hours. Skip this if a socket may be sending it.
    if (entry.readers === 0) for (const block of blocks) block.buffer.transfer(0);
  }

  private warn(archive: Archive): void {
    const { cacheBytes, nowMs, onFull } = this.deps;
    if (cacheBytes === 0 || nowMs() - this.warnedAtMs < FULL_WARNING_MS) return;
    this.warnedAtMs = nowMs();
    onFull(archive);
  }
}

function writeBlocks(blocks: Entry["blocks"], sizeBytes: number, bytes: Uint8Array, offset: number): void {
  for (let done = 0; done < bytes.length;) {
    const index = Math.floor((offset + done) / BLOCK_BYTES);
    const from = (offset + done) % BLOCK_BYTES;
    const block = (blocks[index] ??= Buffer.alloc(Math.min(BLOCK_BYTES, sizeBytes - index * BLOCK_BYTES)));
    const part = bytes.subarray(done, done + BLOCK_BYTES - from);
    block.set(part, from);
    done += part.length;
  }
}
