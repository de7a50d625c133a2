import { describe, expect, it } from "vitest";
import { virtualClock } from "../../../test/support/worlds/updater-host.ts";
import { NO_RUNS, observeCollector } from "../../domain/updater/collector-runs.ts";
import { mentioning } from "../../../test/support/mentioning.ts";
import { checkOnce, requireReadableHealth, waitHealthy, type HealthDeps, type HealthSettings } from "./health.ts";

const settings: HealthSettings = {
  supervisorUrl: "http://s",
  collectorUrl: "http://c",
  successes: 3,
  intervalMs: 5_000,
  timeoutMs: 120_000,
};

function host(answers: (check: number) => { runs?: boolean; s?: number | Error; c?: number | Error }) {
  const clock = virtualClock();
  const asked: string[] = [];
  let check = 0;
  let now = answers(0);
  return {
    clock,
    asked,
    checks: () => check,
    deps: {
      clock,
      isServiceRunning: async () => {
        now = answers(++check);
        asked.push("service");
        return now.runs ?? true;
      },
      statusOf: async (url: string) => {
        asked.push(url);
        const answer = (url === "http://s" ? now.s : now.c) ?? 200;
        if (answer instanceof Error) throw answer;
        return answer;
      },
    },
  };
}

describe("health", () => {
  it("is service, supervisor, collector, in this order; the first that fails ends the check [U81]", async () => {
    const all = host(() => ({}));
    expect(await checkOnce(settings, all.deps)).toBeUndefined();
    expect(all.asked).toEqual(["service", "http://s", "http://c"]);
    const stopped = host(() => ({ runs: false }));
    expect(await checkOnce(settings, stopped.deps)).toEqual(mentioning("supervisor"));
    expect(stopped.asked).toEqual(["service"]);
    const half = host(() => ({ s: 503 }));
    expect(await checkOnce(settings, half.deps)).toEqual(mentioning("supervisor", 503));
    expect(half.asked).toEqual(["service", "http://s"]);
    const silent = host(() => ({ c: Object.assign(new Error("x"), { code: "ECONNREFUSED" }) }));
    expect(await checkOnce(settings, silent.deps)).toEqual(mentioning("collector", "ECONNREFUSED"));
  });

  it("needs three successes in a row: one failure starts the count again [U82]", async () => {
    const flapping = host((check) => ({ c: check === 3 ? 503 : 200 }));
    await waitHealthy(settings, flapping.deps);
    expect(flapping.checks()).toBe(6);
  });

  it.each([
    ["never healthy", () => ({ c: 503 })],
    ["healthy twice out of three for ever", (check: number) => ({ c: check % 3 === 0 ? 503 : 200 })],
  ])("%s fails in time, with the reason", async (_, answers) => {
    const bad = host(answers);
    const before = bad.clock.monotonicMs();
    await expect(waitHealthy(settings, bad.deps)).rejects.toThrow(/^health: .*\b120\b.*: \S/);
    expect(bad.clock.monotonicMs() - before).toBeLessThanOrEqual(120_000);
  });

  it("redirects and other good answers are not 200", async () => {
    for (const status of [204, 301, 404])
      expect(await checkOnce(settings, host(() => ({ c: status })).deps)).toContain(String(status));
  });
});

/** A supervisor that starts its collector again 5 s after each exit. `lives`: seconds of each run; the last repeats. */
function supervised(lives: number[], status = 200) {
  const clock = virtualClock();
  const began = clock.monotonicMs();
  const seconds = () => (clock.monotonicMs() - began) / 1_000;
  const running = (): number | undefined => {
    for (let run = 0, start = 0; start <= seconds(); run++) {
      const end = start + (lives[Math.min(run, lives.length - 1)] ?? 0);
      if (seconds() < end) return run;
      start = end + 5;
    }
    return undefined;
  };
  let runs = NO_RUNS;
  const deps: HealthDeps = {
    clock,
    isServiceRunning: async () => true,
    statusOf: async (url) => {
      if (url === "http://s") return 200;
      if (running() === undefined || status === 0) throw Object.assign(new Error("x"), { code: "ECONNREFUSED" });
      return status;
    },
    collector: async () => {
      const collector = running() === undefined ? undefined : { id: `${running()}`, supervisorPid: 1 };
      runs = observeCollector(runs, { atMs: clock.monotonicMs(), configStamp: "", collector, supervisorAlive: true });
      return { runs, present: collector !== undefined };
    },
  };
  return { deps, seconds };
}

describe("a collector that exits during the check", () => {
  it.each([
    ["never", [Infinity], 7, "healthy", 30],
    ["every 20 s", [20], 7, "health", 47],
    ["every 1.5 s", [1.5], 7, "health", 10],
    ["at once", [0], 7, "health", 20],
    ["once: the count starts again", [12, Infinity], 7, "healthy", 50],
    ["once, then after as long again: three checks are not enough", [9, 12], 3, "health", 28],
  ])("%s", async (_, lives, successes, outcome, after) => {
    const { deps, seconds } = supervised(lives);
    const ended = await waitHealthy({ ...settings, successes }, deps).then(
      () => "healthy",
      (error: { failureClass: string }) => error.failureClass,
    );
    expect([ended, seconds()]).toEqual([outcome, after]);
  });

  it("gets the whole timeout when it is the rollback target", async () => {
    await expect(
      waitHealthy(settings, supervised([1, 1, 1, Infinity]).deps, { patient: true }),
    ).resolves.toBeUndefined();
  });
});

describe("before the supervisor is stopped", () => {
  it.each([
    ["healthy", [Infinity], 200, true],
    ["unhealthy", [Infinity], 503, true],
    ["down", [0], 0, true],
    ["exiting before it answers", [3], 0, true],
    ["running without an endpoint", [Infinity], 0, false],
    ["answering on another path", [Infinity], 404, false],
  ])("a collector that is %s", async (_, lives, status, mayStop) => {
    const checked = requireReadableHealth(settings, supervised(lives, status).deps, new AbortController().signal);
    expect(await checked.catch((error: { failureClass: string }) => error.failureClass)).toBe(
      mayStop ? undefined : "preflight",
    );
  });
});
