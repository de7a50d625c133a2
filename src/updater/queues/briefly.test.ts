import { expect, test } from "vitest";
import { systemClock } from "../clock.ts";
import { createSearch } from "./briefly.ts";

test("a search that hangs is given up, and no other starts until it has ended", async () => {
  const [deadline, hung] = [Promise.withResolvers<void>(), Promise.withResolvers<string>()];
  const sleeps = [deadline.promise];
  const search = createSearch({ ...systemClock, sleep: () => sleeps.pop() ?? new Promise(() => undefined) });
  const first = search(() => hung.promise);
  deadline.resolve();
  expect([await first, await search(async () => "second")]).toEqual([undefined, undefined]);
  hung.resolve("first");
  await expect.poll(() => search(async () => "third")).toBe("third");
});
