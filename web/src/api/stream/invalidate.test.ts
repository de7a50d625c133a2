import { QueryClient, QueryObserver } from "@tanstack/react-query";
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { createInvalidator } from "./invalidate.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Simulates a slow server whose response contains the data version from the time of the request. */
function setUp() {
  const client = new QueryClient({ defaultOptions: { queries: { staleTime: Infinity } } });
  const invalidate = createInvalidator(client);
  let version = 0;
  const observe = (name: string, delayMs: number) => {
    const queryFn = vi.fn<() => Promise<number>>(() => new Promise((resolve) => setTimeout(resolve, delayMs, version)));
    const observer = new QueryObserver(client, { queryKey: ["fleets", name], queryFn });
    onTestFinished(observer.subscribe(() => undefined));
    return { shown: () => observer.getCurrentResult().data, requests: () => queryFn.mock.calls.length };
  };
  const change = (): void => {
    version += 1;
    invalidate(["fleets"]);
  };
  return { observe, change };
}

it("keeps a slow query updating under constant events, without delaying a fast one", async () => {
  const { observe, change } = setUp();
  const [slow, fast] = [observe("slow", 2_400), observe("fast", 100)];
  await vi.advanceTimersByTimeAsync(3_000);
  for (let second = 0; second < 10; second += 1) {
    change();
    await vi.advanceTimersByTimeAsync(1_000);
  }
  expect([slow.shown(), fast.shown()]).toEqual([8, 10]);
  await vi.advanceTimersByTimeAsync(60_000);
  expect([slow.shown(), slow.requests()]).toEqual([10, 6]);
});

it("does not lose an event that arrives during the first request", async () => {
  const { observe, change } = setUp();
  const query = observe("slow", 500);
  await vi.advanceTimersByTimeAsync(100);
  change();
  await vi.advanceTimersByTimeAsync(60_000);
  expect([query.shown(), query.requests()]).toEqual([1, 2]);
});
