import { describe, expect, it } from "vitest";
import { CONTRACT_DEFAULTS, STEPS } from "../brand.ts";
import { isHanging, stepLimitMs, type Activity, type StepTimes } from "./step-limits.ts";

const times: StepTimes = { idleTimeoutMs: 60_000, stopTimeoutMs: 60_000, healthTimeoutMs: 120_000 };

describe("a hung updater", () => {
  it("is never reported for an idle updater", () => {
    expect(isHanging(undefined, Number.MAX_SAFE_INTEGER, times)).toBe(false);
  });

  it.each<Activity["step"]>([...STEPS, "closing"])(
    "is reported for the step %s only after its limit has passed",
    (step) => {
      const limit = stepLimitMs(step, times);
      expect(isHanging({ step, movedAtMs: 7 }, 7 + limit, times)).toBe(false);
      expect(isHanging({ step, movedAtMs: 7 }, 8 + limit, times)).toBe(true);
    },
  );

  it("allows each step more time than its own timeouts", () => {
    // A rollback needs a stop, a start and a health check. systemctl may add its query time to the stop and the start.
    expect(stepLimitMs("rolling_back", times)).toBeGreaterThan(
      2 * (times.stopTimeoutMs + 30_000) + times.healthTimeoutMs,
    );
    expect(stepLimitMs("health_check", times)).toBeGreaterThan(CONTRACT_DEFAULTS.healthTimeoutMs);
    expect(stepLimitMs("downloading", times)).toBeGreaterThan(12 * 300_000 + 4 * times.idleTimeoutMs);
    const patient = { ...times, stopTimeoutMs: 3_600_000 };
    expect(stepLimitMs("installing", patient)).toBeGreaterThan(patient.stopTimeoutMs);
  });
});
