import { copyFileSync, mkdtempSync, renameSync, rmSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { fileReceiverOf } from "../../domain/data-flow/components.ts";
import { systemClock } from "../clock.ts";
import { systemFiles } from "../disk/files.ts";
import type { Search } from "./briefly.ts";
import { Repairs } from "./repairs.ts";
import { Rewinds } from "./rewinds.ts";

const save = { bytes: Buffer.from("older\n"), savedMs: 5, previousMs: 3_600_000, taken: 0, isSafe: true } as const;

/** A skip that was found at time 0. `check` says how its searches end. `isKnownByInode`: as a gzip file is. */
function findSkip({ compression = "auto", isKnownByInode = false } = {}) {
  const folder = mkdtempSync(join(tmpdir(), "myriarch-rewinds-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [path, storage] = [join(folder, "app.log"), join(folder, "receiver_filelog_")];
  writeFileSync(path, "first\nsecond\n");
  writeFileSync(`${path}.7`, "older\n");
  utimesSync(`${path}.7`, 1, 1);
  writeFileSync(storage, "");
  const files = fileReceiverOf({ include: [`${path}*`], compression });
  const receiver = {
    reader: { id: "file_log", selection: "a", file: "receiver_filelog_", stallMs: 1_000, retryMs: 0, files },
    file: { link: "/proc/1/fd/3", path: storage, inode: statSync(storage).ino },
    positions: { latest: save, kept: save, taken: 0, archives: new Map(), needsPin: true },
    isBehind: false,
    pin: { save, logs: new Map() },
  };
  let [nowMs, outcome, restarts] = [0, "ends", 0];
  const search: Search = async (work) => {
    const found = outcome === "hangs" ? undefined : await work();
    return outcome === "ends" ? found : undefined;
  };
  const log = { info: () => undefined, warn: () => undefined, error: () => undefined };
  const clock = { ...systemClock, monotonicMs: () => nowMs };
  const startUpdater = () => {
    const repairs = new Repairs({ folder, files: systemFiles, log }, search);
    const rewinds = new Rewinds({ clock, log, mayRestart: async () => true }, search, repairs);
    rewinds.start(async () => void (restarts += 1));
    return { repairs, rewinds };
  };
  let { repairs, rewinds } = startUpdater();
  const known = { path, inode: String(statSync(path).ino), offset: 0 };
  rewinds.add({ id: "file_log", save, archives: isKnownByInode ? new Map([["id", known]]) : undefined }, 7);
  const check = async (atMs: number, how: "ends" | "is late" | "hangs") => {
    [nowMs, outcome] = [atMs, how];
    await rewinds.advance([receiver], new Map());
    return { restarts, isReported: repairs.reports.take(`run at ${atMs}`).skipped.length > 0 };
  };
  return {
    path,
    check,
    findsAnother: (startMs: number) => rewinds.add({ id: "file_log", save }, startMs),
    restartUpdater: async () => {
      await repairs.store();
      ({ repairs, rewinds } = startUpdater());
      await repairs.load();
    },
    restartCollector: (from: "the pin" | "its own positions") => {
      if (from === "the pin") writeFileSync(`${storage}.myriarch-live`, "");
      rewinds.noteStart([receiver]);
    },
    /** Returns the next report's news. */
    catchUp: async (selection = receiver.reader.selection) => {
      outcome = "ends";
      const positions = { ...receiver.positions, kept: { ...save, savedMs: 6 }, needsPin: false };
      await rewinds.advance([{ ...receiver, reader: { ...receiver.reader, selection }, positions }], new Map());
      return repairs.reports.take("last");
    },
  };
}

test("a slow search delays the second restart, and is no loss", async () => {
  const { check } = findSkip();
  await check(0, "ends");
  expect(await check(30_000, "hangs")).toEqual({ restarts: 0, isReported: false });
  expect(await check(89_000, "hangs")).toEqual({ restarts: 0, isReported: false });
  expect(await check(91_000, "ends")).toEqual({ restarts: 1, isReported: false });
});

test("searches that are slow for a minute are reported until the lines are repeated", async () => {
  const { check, restartCollector, catchUp } = findSkip();
  await check(0, "ends");
  await check(30_000, "hangs");
  expect(await check(90_000, "hangs")).toEqual({ restarts: 0, isReported: true });
  expect(await check(92_000, "hangs")).toEqual({ restarts: 1, isReported: false });
  restartCollector("the pin");
  expect((await catchUp()).repeatedRuns).toEqual(["run at 90000"]);
});

test("a deleted file is reported although the first listing was slow", async () => {
  const { path, check } = findSkip();
  await check(0, "is late");
  rmSync(path);
  expect(await check(30_000, "ends")).toEqual({ restarts: 0, isReported: true });
});

const compress = (path: string, text: string) => (writeFileSync(`${path}.1.gz`, gzipSync(text)), rmSync(path));
const refill = (path: string) => writeFileSync(path, "third\nfourth\nfifth\n");

test.each([
  ["is compressed", (path: string) => compress(path, "first\nsecond\n"), false],
  ["is compressed without its end", (path: string) => compress(path, "first\nsecond"), true],
  ["gives way to another archive", (path: string) => compress(path, "other\nlonger\nlines\n"), true],
  ["is copied and truncated", (path: string) => (copyFileSync(path, `${path}.1`), refill(path)), false],
  ["is truncated, and grows again", refill, true],
  ["outlasts an old file that was read", (path: string) => rmSync(`${path}.7`), false],
])("whether a loss is reported if the file %s", async (_, rotate, isReported) => {
  const { path, check } = findSkip();
  await check(0, "ends");
  rotate(path);
  expect(await check(30_000, "ends")).toEqual({ restarts: Number(!isReported), isReported });
});

test.each([
  ["the pin", false, ["run at 300000"]],
  ["the pin", true, []],
  ["its own positions", false, []],
] as const)(
  "what later updaters withdraw after a start from %s, with a deleted file: %s",
  async (from, isDeleted, runs) => {
    const { path, check, restartUpdater, restartCollector, catchUp } = findSkip();
    await check(0, "ends");
    expect(await check(300_000, "ends")).toEqual({ restarts: 0, isReported: true });
    await restartUpdater();
    if (isDeleted) rmSync(path);
    restartCollector(from);
    await restartUpdater();
    expect((await catchUp()).repeatedRuns).toEqual(runs);
    restartCollector("the pin");
    expect((await catchUp()).repeatedRuns).toEqual(runs);
  },
);

test("a gzip copy does not count if the receiver cannot read it", async () => {
  const { path, check } = findSkip({ compression: "" });
  await check(0, "ends");
  compress(path, "first\nsecond\n");
  expect(await check(30_000, "ends")).toEqual({ restarts: 0, isReported: true });
});

test.each([
  [false, ["run at 30000"]],
  [true, []],
])("what is withdrawn if a missing file returns, known only by its inode: %s", async (isKnownByInode, runs) => {
  const { path, check, restartCollector, catchUp } = findSkip({ isKnownByInode });
  const away = path.replace("app.log", "away");
  await check(0, "ends");
  renameSync(path, away);
  expect(await check(30_000, "ends")).toEqual({ restarts: 0, isReported: true });
  renameSync(away, path);
  restartCollector("the pin");
  expect((await catchUp()).repeatedRuns).toEqual(runs);
});

test("a file that is deleted before the collector has caught up is reported for each restart that skipped", async () => {
  const { path, check, findsAnother, restartCollector, restartUpdater, catchUp } = findSkip();
  await check(0, "ends");
  restartCollector("its own positions");
  findsAnother(9);
  await check(1_000, "ends");
  restartCollector("the pin");
  await restartUpdater();
  rmSync(path);
  expect(await catchUp()).toMatchObject({ skipped: ["file_log"], startsMs: [7, 9] });
});

test("a skip is reported if the next collector has not started from the pin", async () => {
  const { check, restartCollector, catchUp } = findSkip();
  await check(0, "ends");
  restartCollector("its own positions");
  expect(await catchUp()).toMatchObject({ skipped: ["file_log"], startsMs: [7] });
});

test.each([
  [false, []],
  [true, ["file_log"]],
])(
  "what is reported after the receiver's settings have changed, with a deleted file: %s",
  async (isDeleted, skipped) => {
    const { path, check, restartCollector, catchUp } = findSkip();
    await check(0, "ends");
    restartCollector("the pin");
    if (isDeleted) rmSync(path);
    expect(await catchUp("other settings")).toMatchObject({ skipped });
  },
);
