import { expect, it } from "vitest";
import { NO_RUNS, observeCollector } from "./collector-runs.ts";

/** One sample a second: a letter is a process, `-` is none. `*` rewrites the configuration, `!` ends the supervisor. */
function observe(timeline: string) {
  let [runs, atMs, config, supervisorPid] = [NO_RUNS, 0, 0, 0];
  for (const sign of timeline) {
    if (sign === "*") config++;
    else if (sign === "!") supervisorPid++;
    else
      runs = observeCollector(runs, {
        atMs: (atMs += 1_000),
        configStamp: String(config),
        collector: sign === "-" ? undefined : { id: sign, supervisorPid },
        supervisorAlive: runs.run?.supervisorPid === supervisorPid,
      });
  }
  return runs;
}

it.each([
  ["the supervisor's start", "-a-*bbb", 0, 0],
  ["a new configuration", "aaa-*-bbb", 0, 0],
  ["a reload in the same process, then a crash", "aa*aa-----b", 1, 1],
  ["a restart of the supervisor", "aaa-!----bbb", 0, 0],
  ["a restart that an operator asked for", "aaa-bbb", 1, 0],
  ["a crash", "aaa-----bbb", 1, 1],
  ["a crash loop", "aa-----bb-----c-----", 3, 3],
  ["a crash loop, then a rollback", "aa-----bb-----!cc", 0, 2],
  ["a crash more than an hour ago", `a-----${"b".repeat(3_600)}`, 1, 0],
])("counts collector exits and crashes after %s", (_, timeline, exits, crashes) => {
  const runs = observe(timeline);
  expect([runs.exits, runs.crashesAtMs.length]).toEqual([exits, crashes]);
});
