import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, it, vi } from "vitest";
import { systemClock } from "../clock.ts";
import { createCollectorWatch, exists, reportCrashes } from "./collector-watch.ts";

it.runIf(process.platform === "linux")(
  "reports a crash at the next second, and forgets it after an hour",
  async (test) => {
    const supervisor = spawn("sh", ["-c", "sh -c 'echo $$; read x' --config; read x"]);
    const pid = Number(String(await once(supervisor.stdout, "data")));
    const ending = new AbortController();
    let nowMs = 0;
    const clock = { ...systemClock, monotonicMs: () => nowMs, nowNanos: () => BigInt(nowMs) * 1_000_000n };
    const watch = createCollectorWatch({ effectiveConfig: "", isCollector: (one) => one.pid === pid, clock });
    const reports: (readonly number[])[] = [];
    const log = { info: () => undefined, warn: () => undefined, error: () => undefined };
    vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
    const running = reportCrashes({ watch, report: (at) => reports.push(at), clock, log, signal: ending.signal });
    test.onTestFinished(async () => {
      supervisor.stdin.end();
      ending.abort();
      await running;
      vi.useRealTimers();
    });
    await vi.advanceTimersByTimeAsync(1_000);
    expect(watch.isUnchanged?.()).toBe(true);
    supervisor.stdin.write("\n");
    await expect.poll(() => exists(pid)).toBe(false);
    for (nowMs of [0, 2_000, 3_600_000]) await vi.advanceTimersByTimeAsync(1_000);
    expect(reports).toEqual([[], [0], []]);
  },
);
