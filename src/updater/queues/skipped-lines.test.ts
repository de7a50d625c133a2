import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { fileReceiverOf } from "../../domain/data-flow/components.ts";
import type { Search } from "./briefly.ts";
import { SkippedLines } from "./skipped-lines.ts";

const kept = { bytes: Buffer.alloc(0), savedMs: 5, taken: 0, isSafe: true } as const;

/** A restart of a receiver that reads in batches. `check` says whether its search ends in time. */
function restartBeside(names: string[], startMs = Date.now() + 60_000, archives = new Map()) {
  const folder = mkdtempSync(join(tmpdir(), "myriarch-skipped-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const name of names) writeFileSync(join(folder, name), gzipSync(name));
  const files = fileReceiverOf({ include: [join(folder, "*")], max_concurrent_files: 2 });
  const receiver = {
    reader: { id: "file_log", selection: "a", file: "receiver_filelog_", stallMs: 1_000, retryMs: 0, files },
    file: { link: "/proc/1/fd/3", path: "/storage/receiver_filelog_", inode: 9 },
    positions: { latest: kept, kept, taken: 0, archives, needsPin: false },
  };
  let isInTime = false;
  const search: Search = (work) => work().then((found) => (isInTime ? found : undefined));
  const skipped = new SkippedLines(search);
  skipped.noteStart([receiver], [receiver], { nowMs: startMs + 1_000, uptimeMs: 1_000 });
  const check = (uptimeMs: number, outcome: "ends" | "is late") => {
    isInTime = outcome === "ends";
    return skipped.find(() => ({ taken: 0, queue: "open" }), new Map(), uptimeMs);
  };
  return { folder, skipped, check };
}

test("a search that outlasts several checks still finds the interrupted archive", async () => {
  const { folder, check } = restartBeside(["a.log", "a.log.1.gz"]);
  expect([await check(1_000, "is late"), await check(9_000, "is late")]).toEqual([[], []]);
  const [skip] = await check(11_000, "ends");
  expect([...(skip?.archives?.values() ?? [])]).toMatchObject([{ path: join(folder, "a.log.1.gz") }]);
});

test("only an unfinished archive has skipped lines, if the queue has room", async () => {
  const seen = new Map([
    ["7 /logs/my app.log.1.gz", { sinceMs: kept.savedMs, seenMs: 6 }],
    ["8 /logs/my app.log.2.gz", { sinceMs: kept.savedMs - 1, seenMs: 6 }],
  ]);
  const [skip] = await restartBeside([], undefined, seen).check(1_000, "ends");
  expect([...(skip?.archives?.values() ?? [])]).toEqual([{ inode: "7", path: "/logs/my app.log.1.gz", offset: 0 }]);
  expect(await restartBeside([], undefined, seen).check(1_000, "is late")).toEqual([{ id: "file_log", save: kept }]);
});

test("an archive that is younger than the new collector was not interrupted", async () => {
  const { check } = restartBeside(["a.log", "a.log.1.gz"], Date.now() - 3_000);
  expect(await check(4_000, "ends")).toEqual([]);
});

test("a late search that finds no archive clears the restart", async () => {
  const { skipped, check } = restartBeside(["a.log", "b.log"]);
  await check(9_000, "is late");
  expect([await check(70_000, "ends"), skipped.isUndecided()]).toEqual([[], false]);
});

test("the lines are repeated if the search does not end within a minute", async () => {
  const { skipped, check } = restartBeside(["a.log", "b.log"]);
  expect(await check(60_000, "is late")).toEqual([]);
  expect([await check(61_000, "is late"), skipped.isUndecided()]).toEqual([[{ id: "file_log", save: kept }], false]);
});
