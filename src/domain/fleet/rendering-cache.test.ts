import { expect, test } from "vitest";
import { createRenderingCache } from "./rendering-cache.ts";

test("repeated scans always hit while all entries fit", () => {
  const kept = createRenderingCache<number>(100);
  let made = 0;
  for (let round = 0; round < 5; round++)
    for (let i = 0; i < 100; i++)
      if (kept.get(`k${i}`) === undefined) {
        made += 1;
        kept.set(`k${i}`, i, 1);
      }
  expect(made).toBe(100);
});

test("unused entries are evicted, and the cache never exceeds twice its bound", () => {
  const kept = createRenderingCache<number>(10);
  for (let i = 0; i < 1_000; i++) kept.set(`k${i}`, i, 1);
  const there = Array.from({ length: 1_000 }, (_, i) => kept.get(`k${i}`)).filter((value) => value !== undefined);
  expect(there.length).toBeLessThanOrEqual(20);
  expect(there.at(-1)).toBe(999);
});

test("a requested entry outlives newer ones", () => {
  const kept = createRenderingCache<string>(10);
  kept.set("asked", "here", 1);
  for (let i = 0; i < 200; i++) {
    kept.set(`k${i}`, "other", 1);
    expect(kept.get("asked")).toBe("here");
  }
});

test("an entry larger than the bound is kept until the next is added", () => {
  const kept = createRenderingCache<string>(10);
  kept.set("large", "x", 50);
  expect(kept.get("large")).toBe("x");
  kept.set("a", "a", 5);
  kept.set("b", "b", 6);
  expect(kept.get("large")).toBeUndefined();
});
