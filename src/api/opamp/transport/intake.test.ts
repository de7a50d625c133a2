import { expect, it, onTestFinished, vi } from "vitest";
import { createIntake, MAX_SUSPENDED_MS } from "./intake.ts";

it("resumes when the work ends or takes too long, and leaves agents half of the time", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const calls: boolean[] = [];
  const intake = createIntake([{ setSuspended: (is) => void calls.push(is) }]);
  intake.suspend();
  intake.suspend()();
  await vi.advanceTimersByTimeAsync(MAX_SUSPENDED_MS - 1);
  expect(calls).toEqual([true]);
  await vi.advanceTimersByTimeAsync(MAX_SUSPENDED_MS);
  intake.suspend();
  expect([calls, intake.resumed()]).toEqual([[true, false], undefined]);
  await vi.advanceTimersByTimeAsync(1);
  intake.suspend()();
  await intake.resumed();
  expect(calls).toEqual([true, false, true, false]);
});
