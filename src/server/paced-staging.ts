/**
 * Applies `depots.bandwidth` to reads from the staging folder, the source of everything that a worker sends to depots.
 */
import { Readable } from "node:stream";
import type { Staging } from "../activities/artifact/artifact-staging.ts";
import { UNLIMITED, type Bandwidth } from "../depot/transfer/rate-limit.ts";

/** Like `open`, but all bodies together flow no faster than `bandwidth` allows. */
export function pacedOpen(open: Staging["open"], bandwidth: Bandwidth): Staging["open"] {
  if (bandwidth === UNLIMITED) return open;
  return async (sha256, offset) => {
    const { size, body } = await open(sha256, offset);
    const closed = new AbortController();
    const paced = Readable.from(slices(body, bandwidth, closed.signal), { objectMode: false });
    body.once("error", (error) => paced.destroy(error));
    paced.once("close", () => {
      closed.abort();
      body.destroy();
    });
    return { size, body: paced };
  };
}

/** Small chunks interleave the transfers, so that none hits its depot's idle timeout. */
async function* slices(body: AsyncIterable<Buffer>, { take, slice }: Bandwidth, signal: AbortSignal) {
  for await (const chunk of body)
    for (let at = 0; at < chunk.length; at += slice) {
      const piece = chunk.subarray(at, at + slice);
      await take(piece.length, signal);
      yield piece;
    }
}
