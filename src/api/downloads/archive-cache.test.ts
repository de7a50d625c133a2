import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ArchiveCache, BLOCK_BYTES, IDLE_MS, PROTECTED_MS, type Archive } from "./archive-cache.ts";

const SIZE = 2 * BLOCK_BYTES + 1_000;
const contentOf = ({ sha256, sizeBytes }: Archive): Buffer => Buffer.alloc(sizeBytes, `${sha256}0123456789`);
const archive = (sha256: string, sizeBytes = SIZE): Archive => ({ sha256, sizeBytes });
const [A, B, C] = [archive("a"), archive("b"), archive("c")];

/** What the depots were asked for, and the warnings. */
let calls: string[];
let fillEnds: Promise<void>;
beforeEach(() => {
  [calls, fillEnds] = [[], Promise.resolve()];
  vi.useFakeTimers();
});
afterEach(() => void vi.useRealTimers());

const create = (cacheBytes: number) =>
  new ArchiveCache({
    cacheBytes,
    nowMs: Date.now,
    async load(it, write) {
      calls.push(`fill ${it.sha256}`);
      write(Buffer.alloc(it.sizeBytes), 0); // a first source with wrong bytes
      await fillEnds;
      const content = contentOf(it);
      for (let at = 0; at < it.sizeBytes; at += 700_001) write(content.subarray(at, at + 700_001), at);
    },
    async stream(range) {
      calls.push(`stream ${range.sha256} ${range.start}`);
      return (async function* () {
        yield contentOf(range).subarray(range.start, range.end);
      })();
    },
    onFull: ({ sha256 }) => void calls.push(`full ${sha256}`),
  });

/** A download that has its first block. `finish` reads the rest, checks every byte and closes the response. */
async function begin(cache: ArchiveCache, it: Archive, start = 0, end = it.sizeBytes) {
  const closed = new AbortController();
  const body = await cache.open({ ...it, start, end }, closed.signal);
  const first = (await body.next()).value as Uint8Array;
  const finish = async (): Promise<void> => {
    const parts = [first];
    for await (const part of body) parts.push(part);
    expect(Buffer.concat(parts).equals(contentOf(it).subarray(start, end))).toBe(true);
    closed.abort();
  };
  return { first, finish };
}
const download = async (...args: Parameters<typeof begin>): Promise<void> => (await begin(...args)).finish();

test("concurrent downloads and ranges share one fill, and get no byte before it is verified [A6]", async () => {
  const verified = Promise.withResolvers<void>();
  fillEnds = verified.promise;
  const cache = create(SIZE);
  const edges = [0, 1, BLOCK_BYTES - 1, BLOCK_BYTES, BLOCK_BYTES + 1, 2 * BLOCK_BYTES, SIZE - 1, SIZE];
  const all = edges.flatMap((start) => edges.filter((end) => end > start).map((end) => download(cache, A, start, end)));
  await vi.advanceTimersByTimeAsync(2 * IDLE_MS);
  verified.resolve();
  await Promise.all(all);
  await download(cache, A);
  expect(calls).toEqual(["fill a"]);
});

test("a host that disconnects does not cancel the cache fill for other hosts", async () => {
  const cache = create(SIZE);
  const left = new AbortController();
  const first = cache.open({ ...A, start: 0, end: SIZE }, left.signal);
  left.abort(new Error("left"));
  await Promise.all([expect(first).rejects.toThrow("left"), download(cache, A)]);
  expect(calls).toEqual(["fill a"]);
});

test("a failed cache fill fails its downloads, frees its space and is retried", async () => {
  const cache = create(SIZE);
  fillEnds = Promise.reject(new Error("no source"));
  const results = await Promise.allSettled([download(cache, A), download(cache, A)]);
  expect(results.map(({ status }) => status)).toEqual(["rejected", "rejected"]);
  fillEnds = Promise.resolve();
  await download(cache, A);
  expect(calls).toEqual(["fill a", "fill a"]);
});

test("an archive larger than the cache is streamed, evicts nothing, and is reported once", async () => {
  const cache = create(SIZE);
  await download(cache, A);
  vi.advanceTimersByTime(PROTECTED_MS);
  for (const it of [archive("large", SIZE + 1), archive("large", SIZE + 1), A]) await download(cache, it);
  expect(calls).toEqual(["fill a", "full large", "stream large 0", "stream large 0"]);
});

test("a cache size of 0 streams everything without a warning", async () => {
  await download(create(0), A, 5);
  expect(calls).toEqual(["stream a 5"]);
});

test("recently requested archives are not evicted; later, the least recently requested one is", async () => {
  const cache = create(2 * SIZE);
  for (const it of [A, B, A, C]) await download(cache, it);
  expect(calls.splice(0)).toEqual(["fill a", "fill b", "full c", "stream c 0"]);
  vi.advanceTimersByTime(PROTECTED_MS);
  for (const it of [C, A, B]) await download(cache, it);
  expect(calls).toEqual(["fill c", "stream b 0"]);
});

test("a fill in progress counts against the cache size and is not evicted", async () => {
  const verified = Promise.withResolvers<void>();
  fillEnds = verified.promise;
  const cache = create(SIZE);
  const waiting = download(cache, A);
  vi.advanceTimersByTime(PROTECTED_MS);
  await download(cache, B);
  verified.resolve();
  await waiting;
  expect(calls).toEqual(["fill a", "full b", "stream b 0"]);
});

test("a slow download of an evicted archive keeps its block and continues from a depot [A6]", async () => {
  const cache = create(SIZE);
  const slow = await begin(cache, A, 7);
  vi.advanceTimersByTime(PROTECTED_MS);
  await download(cache, B);
  await slow.finish();
  expect(calls).toEqual(["fill a", "fill b", `stream a ${BLOCK_BYTES}`]);
});

test("an idle archive is freed, but not while a slow download is reading it", async () => {
  const cache = create(SIZE);
  const slow = await begin(cache, A);
  vi.advanceTimersByTime(3 * IDLE_MS);
  await slow.finish();
  expect(slow.first.buffer.byteLength).toBe(BLOCK_BYTES);
  vi.advanceTimersByTime(IDLE_MS);
  expect(slow.first.buffer.byteLength).toBe(0);
  await download(cache, A);
  expect(calls).toEqual(["fill a", "fill a"]);
});
