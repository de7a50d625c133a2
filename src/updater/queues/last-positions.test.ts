import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { systemFiles } from "../disk/files.ts";
import { leavePositions, resumeFrom, takePositions, type LastReceiver } from "./last-positions.ts";

const kept = { bytes: Buffer.from([0, 255, 1]), savedMs: 5, taken: 7, isSafe: true } as const;
const archives = new Map([["1 /a.gz", { sinceMs: 1, seenMs: 2 }]]);
const receiver: LastReceiver = {
  reader: { id: "file_log", selection: "a" },
  file: { link: "/proc/1/fd/3", path: "/storage/receiver_filelog_", inode: 9 },
  positions: { latest: kept, kept, taken: 8, archives, needsPin: true },
  isRewinding: true,
};
const left = { readMs: 1_000_000, receivers: [receiver] };

test("the next updater gets only safe positions, and only once", async () => {
  const path = await mkdtemp(join(tmpdir(), "myriarch-positions-"));
  onTestFinished(() => rm(path, { recursive: true }));
  const folder = { folder: path, files: systemFiles, log: console };
  const { isSafe: _, ...unsafe } = kept;
  const other = { ...receiver, positions: { ...receiver.positions, kept: unsafe } };
  await leavePositions(folder, { ...left, receivers: [other, receiver] });
  expect(await takePositions(folder)).toEqual(left);
  expect(await readdir(path)).toEqual([]);
});

test.each([
  ["a reboot", 300_000, 2_000, { earlier: [receiver] }],
  ["a restart of the updater alone", 5_000, 60_000, { skips: [{ id: "file_log", save: kept }] }],
  ["an hour without an updater", 3_600_000, 2_000, {}],
])("what the positions mean after %s", (_, laterMs, uptimeMs, expected) => {
  expect(resumeFrom(left, left.readMs + laterMs, uptimeMs)).toEqual(expected);
});
