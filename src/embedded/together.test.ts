import { once } from "node:events";
import { expect, test } from "vitest";
import { together } from "./together.ts";

/** A task that ends only when it is aborted, and needs a moment for that. */
const slow = (ended: string[]) => async (signal: AbortSignal) => {
  await once(signal, "abort");
  await new Promise((resolve) => setImmediate(resolve));
  ended.push("slow");
  throw new Error("a consequence");
};

test("the first failure aborts the other tasks and is thrown once they have ended", async () => {
  const ended: string[] = [];
  const cause = new Error("the cause");
  await expect(together([slow(ended), () => Promise.reject(cause)])).rejects.toBe(cause);
  expect(ended).toEqual(["slow"]);
});

test("the caller's signal aborts running tasks and prevents new ones from starting", async () => {
  const ended: string[] = [];
  const ending = new AbortController();
  const running = together([slow(ended)], ending.signal);
  ending.abort("terminated");
  await expect(running).rejects.toBe("terminated");
  await expect(together([async () => ended.push("late")], ending.signal)).rejects.toBe("terminated");
  expect(ended).toEqual(["slow"]);
});
