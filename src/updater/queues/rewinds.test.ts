import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { fileReceiverOf } from "../../domain/data-flow/components.ts";
import { systemClock } from "../clock.ts";
import type { Search } from "./briefly.ts";
import { Rewinds } from "./rewinds.ts";

const save = { bytes: Buffer.alloc(0), savedMs: 5, taken: 0, isSafe: true } as const;

/** A skip that was found at time 0. `check` says whether its searches end in time. */
function findSkip() {
  const folder = mkdtempSync(join(tmpdir(), "myriarch-rewinds-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, "app.log");
  writeFileSync(path, "first\n");
  const files = fileReceiverOf({ include: [path] });
  const receiver = {
    reader: { id: "file_log", selection: "a", file: "receiver_filelog_", stallMs: 1_000, files },
    file: { link: "/proc/1/fd/3", path: folder, inode: 9 },
    positions: { latest: save, kept: save, taken: 0, archives: new Map(), needsPin: true },
    isBehind: false,
    pin: { save, logs: new Map() },
  };
  let [nowMs, isInTime, restarts] = [0, false, 0];
  const search: Search = (work) => work().then((found) => (isInTime ? found : undefined));
  const log = { info: () => undefined, warn: () => undefined, error: () => undefined };
  const clock = { ...systemClock, monotonicMs: () => nowMs };
  const rewinds = new Rewinds({ clock, log, mayRestart: async () => true }, search);
  rewinds.start(async () => void (restarts += 1));
  rewinds.add({ id: "file_log", save });
  const check = async (atMs: number, outcome: "ends" | "is late") => {
    [nowMs, isInTime] = [atMs, outcome === "ends"];
    await rewinds.advance([receiver], new Map());
    return { restarts, isReported: rewinds.reports.take("run").skipped.length > 0 };
  };
  return { path, check };
}

test("a slow search delays the second restart, and is no loss", async () => {
  const { check } = findSkip();
  await check(0, "ends");
  expect(await check(30_000, "is late")).toEqual({ restarts: 0, isReported: false });
  expect(await check(89_000, "is late")).toEqual({ restarts: 0, isReported: false });
  expect(await check(91_000, "ends")).toEqual({ restarts: 1, isReported: false });
});

test("searches that are slow for a minute are reported, and the restart follows", async () => {
  const { check } = findSkip();
  await check(0, "ends");
  await check(30_000, "is late");
  expect(await check(90_000, "is late")).toEqual({ restarts: 0, isReported: true });
  expect(await check(92_000, "is late")).toEqual({ restarts: 1, isReported: false });
});

test("a deleted file is reported although the first listing was slow", async () => {
  const { path, check } = findSkip();
  await check(0, "is late");
  rmSync(path);
  expect(await check(30_000, "ends")).toEqual({ restarts: 0, isReported: true });
});
