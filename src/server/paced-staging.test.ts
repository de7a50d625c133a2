import { once } from "node:events";
import { PassThrough, Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { expect, test } from "vitest";
import { createBandwidth } from "../depot/transfer/rate-limit.ts";
import { pacedOpen } from "./paced-staging.ts";

const MIB = 1024 ** 2;

async function paced(source: Readable) {
  const clock = { ms: 0 };
  const bandwidth = createBandwidth(
    MIB,
    () => clock.ms,
    async (ms) => void (clock.ms += ms),
  );
  return { clock, ...(await pacedOpen(async () => ({ size: 0, body: source }), bandwidth)("digest")) };
}

test("ten MiB at one MiB a second take ten seconds and arrive unchanged", async () => {
  const bytes = Buffer.alloc(10 * MIB, "abcdefg");
  const { body, clock } = await paced(Readable.from([bytes]));
  expect((await buffer(body)).equals(bytes)).toBe(true);
  expect(clock.ms / 1_000).toBeCloseTo(10, 0);
});

test("destroying an unread body closes its file", async () => {
  const source = new PassThrough();
  await once((await paced(source)).body.destroy(), "close");
  expect(source.destroyed).toBe(true);
});
