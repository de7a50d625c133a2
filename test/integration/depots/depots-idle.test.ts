/** The cost of a replication execution with nothing to do, at 50 nodes with one disk each and 2,000 artifacts. */
import { expect, test } from "vitest";
import { measureIdle } from "../../../chaos/depot/idle.ts";
import { ownServices } from "../../support/own-services.ts";

test("an idle execution at 50 nodes and 2,000 artifacts makes 100 requests, transfers less than 10 MB, and sends no large message [D32]", async () => {
  const { did, requests, wireBytes, largestMessageBytes } = await measureIdle(ownServices());
  expect(did).toMatchObject({ nodes: 50, puts: 0, copies: 0, failed: 0, lost: 0, skipped: [] });
  expect(requests).toBe(100);
  expect(wireBytes).toBeLessThan(10_000_000);
  expect(largestMessageBytes).toBeLessThan(4_096);
}, 360_000);
