import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { systemFiles } from "../disk/files.ts";
import { createRenewal, leavePositions, readPositions, resumeFrom, type LastReceiver } from "./last-positions.ts";

const kept = { bytes: Buffer.from([0, 255, 1]), savedMs: 5, taken: 7, previousMs: 4, isSafe: true } as const;
const archives = new Map([["1 /a.gz", { sinceMs: 1, seenMs: 2 }]]);
const receiver: LastReceiver = {
  reader: { id: "file_log", selection: "a" },
  file: { link: "/proc/1/fd/3", path: "/storage/receiver_filelog_", inode: 9 },
  positions: { latest: kept, kept, taken: 8, archives, needsPin: true },
  isRewinding: true,
  logs: new Map([["7 ab", { path: "/a", inode: "7", offset: 9, start: { length: 9, sha256: "ab" } }]]),
};
const left = { readMs: 1_000_000, isShutdown: true, receivers: [receiver] };

async function stateFolder() {
  const path = await mkdtemp(join(tmpdir(), "myriarch-positions-"));
  onTestFinished(() => rm(path, { recursive: true }));
  return { folder: path, files: systemFiles, log: console };
}

test("the next updater gets only safe positions, until there are none", async () => {
  const folder = await stateFolder();
  const { isSafe: _, ...unsafe } = kept;
  const other = { ...receiver, positions: { ...receiver.positions, kept: unsafe } };
  await leavePositions(folder, { ...left, receivers: [other, receiver] });
  expect([await readPositions(folder), await readPositions(folder)]).toEqual([left, left]);
  await leavePositions(folder, { ...left, receivers: [other] });
  expect(await readdir(folder.folder)).toEqual([]);
});

test.each([
  ["a minute later", 60_000, "a", true, false],
  ["five minutes later", 300_000, "a", true, true],
  ["for a new collector", 2_000, "b", true, true],
  ["when a rewind has ended", 2_000, "a", false, true],
])("whether a running updater renews the positions %s", (_, laterMs, run, isRewinding, isRenewed) => {
  const isDue = createRenewal();
  const later = { ...left, readMs: left.readMs + laterMs, receivers: [{ ...receiver, isRewinding }] };
  expect([isDue(left, "a"), isDue(later, run)]).toEqual([true, isRenewed]);
});

const [HOUR, REPAIRED, REPEATED] = [3_600_000, { earlier: [receiver] }, { skips: [{ id: "file_log", save: kept }] }];
const REPORTED = {
  earlier: [{ ...receiver, positions: { ...receiver.positions, kept: { ...kept, isSafe: undefined } } }],
};

/** The times count from the old updater's last reading. */
test.each([
  ["a reboot", false, { now: 300_000, boot: 290_000, start: 298_000 }, REPAIRED],
  ["a night without power", true, { now: 9 * HOUR + 9_000, boot: 9 * HOUR, start: 9 * HOUR + 5_000 }, REPAIRED],
  ["a restart of the updater", false, { now: 5_000, boot: -HOUR, start: -HOUR }, REPEATED],
  ["an hour without an updater or a restart", false, { now: HOUR, boot: -HOUR, start: -HOUR }, REPEATED],
  ["an hour without an updater", false, { now: HOUR, boot: -HOUR, start: HOUR }, REPORTED],
  ["an hour without an updater, and a reboot", false, { now: HOUR + 9_000, boot: HOUR, start: HOUR }, REPORTED],
  ["a reboot, and an hour without an updater", true, { now: HOUR, boot: 9_000, start: HOUR }, REPORTED],
])("what the positions mean after %s", (_, isShutdown, { now, boot, start }, expected) => {
  const times = { nowMs: left.readMs + now, bootMs: left.readMs + boot, uptimeMs: now - start, watchedMs: now - start };
  expect(resumeFrom({ ...left, isShutdown }, times)).toEqual(expected);
});

test.each([
  ["a crash", false, 1_000, left.readMs],
  ["a shutdown", true, 1_000, left.readMs + HOUR + 60_000],
  ["a crash, if the updater has started with the collector", false, 87_000, undefined],
])("since when collectors were unwatched after %s", (_, isShutdown, watchedMs, expected) => {
  const times = { nowMs: left.readMs + HOUR + 99_000, bootMs: left.readMs + HOUR, uptimeMs: 90_000, watchedMs };
  expect(resumeFrom({ ...left, isShutdown }, times).earlier?.map((it) => it.unwatchedMs)).toEqual([expected]);
});

test.each([
  ["a service that was away for minutes", true, 300_000, left.readMs],
  ["a service that was restarted", true, 40_000, undefined],
  ["a container", false, 300_000, undefined],
])("since when collectors were unwatched, if the updater returns with one as %s", (_, isService, awayMs, expected) => {
  const times = { nowMs: left.readMs + awayMs, bootMs: left.readMs - HOUR, uptimeMs: 1_000, watchedMs: 1_000 };
  expect(resumeFrom(left, times, isService).earlier?.map((it) => it.unwatchedMs)).toEqual([expected]);
});
