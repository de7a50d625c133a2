import { expect, it, onTestFinished, vi } from "vitest";
import { createIntake, MAX_SUSPENDED_MS } from "./intake.ts";

it("resumes when the work ends or takes too long, and leaves agents half of the time", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const intake = createIntake();
  const isSuspendedAfter = async (ms: number) => {
    await vi.advanceTimersByTimeAsync(ms);
    return intake.resumed() !== undefined;
  };
  intake.suspend();
  intake.suspend()();
  expect(await isSuspendedAfter(MAX_SUSPENDED_MS - 1)).toBe(true);
  expect(await isSuspendedAfter(MAX_SUSPENDED_MS)).toBe(false);
  intake.suspend();
  expect(await isSuspendedAfter(1)).toBe(false);
  const resume = intake.suspend();
  expect(await isSuspendedAfter(0)).toBe(true);
  resume();
  expect(await isSuspendedAfter(0)).toBe(false);
});
