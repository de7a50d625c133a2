import { describe, expect, test } from "vitest";
import { isFailure } from "../../domain/errors.ts";
import { createSlots } from "./slots.ts";

const never = new AbortController().signal;
const codeOf = (work: Promise<unknown>): Promise<unknown> =>
  work.then(
    () => "in",
    (error: unknown) => (isFailure(error) ? error.code : error),
  );

describe("slots", () => {
  test("a caller gets a free slot, waits in the queue, or is refused if both are full", async () => {
    const slots = createSlots({ size: 1, queue: 2, waitMs: 60_000 });
    const leave = await slots.enter(never);
    const order: string[] = [];
    const second = slots.enter(never).then((out) => (order.push("second"), out));
    const third = slots.enter(never).then((out) => (order.push("third"), out));
    expect([slots.taken(), slots.waiting(), slots.isFull()]).toEqual([1, 2, true]);
    expect(await codeOf(slots.enter(never))).toBe("depot_busy");
    leave();
    leave(); // a second release has no effect
    (await second)();
    (await third)();
    expect([order, slots.taken(), slots.waiting()]).toEqual([["second", "third"], 0, 0]);
  });
  test("a caller that waits too long is refused and leaves the queue", async () => {
    const slots = createSlots({ size: 1, queue: 1, waitMs: 1 });
    await slots.enter(never);
    expect(await codeOf(slots.enter(never))).toBe("depot_busy");
    expect(slots.waiting()).toBe(0);
  });
  test("a caller that aborts while queued gets no slot later", async () => {
    const slots = createSlots({ size: 1, queue: 1, waitMs: 60_000 });
    const leave = await slots.enter(never);
    const gone = new AbortController();
    const waiting = codeOf(slots.enter(gone.signal));
    gone.abort("gone");
    expect(await waiting).toBe("gone");
    leave();
    expect([slots.taken(), slots.waiting()]).toEqual([0, 0]);
  });
});
