import { expect, test } from "vitest";
import {
  finishedMsOf,
  followPositions,
  hasFinished,
  isAsGood,
  knowsFile,
  mayBeInterrupted,
  mayHaveSkipped,
  noteSave,
  rewindableReaders,
  unfinishedArchives,
  type PositionReading,
  type Positions,
} from "./log-positions.ts";

type Step = [savedS: number, Partial<PositionReading>?];

/** The readings are 10 s apart. */
function follow(steps: Step[]) {
  const usual = {
    bytes: new Uint8Array(),
    taken: 0,
    archives: [],
    isNewRun: false,
    queue: "open",
    retryMs: 45_000,
  } as const;
  return steps.reduce<Positions | undefined>((before, [savedS, more], at) => {
    const [atMs, savedMs] = [at * 10_000, savedS * 1_000];
    return followPositions(before, { ...usual, atMs, savedMs, isStalled: atMs > savedMs, ...more });
  }, undefined);
}

/** The second of the pinned save, and whether that is safe. */
function pinAfter(...steps: Step[]) {
  const last = follow(steps);
  return last?.needsPin ? [last.kept.savedMs / 1_000, last.kept.isSafe === true] : undefined;
}

const [full, refusing, gzip] = [{ queue: "full" }, { queue: "refusing" }, { archives: ["a.gz"] }] as const;
const restarted = { ...refusing, isNewRun: true };
const far = { ...refusing, taken: 50_000_000 };
/** Refusals from the third reading on. The queue takes lines in the readings that `moves` selects. */
const refusalsFor = (minutes: number, moves: (n: number) => boolean = () => true): Step[] => {
  let taken = 0;
  const later = Array.from({ length: 6 * minutes }, (_, n): Step => [
    20 + 10 * n,
    { ...refusing, taken: (taken += Number(moves(n))) },
  ]);
  return [[0], [10], ...later];
};

test.each<[string, Step[], [number, boolean] | undefined]>([
  ["an open queue", [[0], [10]], undefined],
  ["a long read of a plain file", [[0], [5], [5]], undefined],
  ["a queue that is nearly full", [[0], [10, full], [20, full]], [10, true]],
  ["refusals", [[0], [10], [20, refusing], [25, refusing]], [0, true]],
  ["refusals that have ended", [[0], [10], [20, refusing], [30]], undefined],
  [
    "refusals from the first reading on",
    [
      [0, refusing],
      [10, refusing],
    ],
    [0, false],
  ],
  ["refusals across a restart", [[0], [10], [20, refusing], [30, restarted]], [0, true]],
  [
    "a restart without a safe save",
    [
      [0, refusing],
      [10, restarted],
    ],
    [10, false],
  ],
  ["a restart, whose counters confirm no earlier save", [[0], [10], [20, { ...full, isNewRun: true }]], [0, true]],
  ["millions of lines since the safe save", [[0], [10], [20, far]], [0, true]],
  ["millions of lines in one poll", [[0], [5], [5, far]], [5, true]],
  ["14 minutes with a slow backend", refusalsFor(14), [0, true]],
  ["16 minutes with a slow backend", refusalsFor(16), [20, true]],
  ["31 minutes with a slow backend", refusalsFor(31), [930, true]],
  ["16 minutes of pauses between the lines", refusalsFor(16, (n) => n % 3 === 0), [20, true]],
  ["an hour with rare retries", refusalsFor(60).map(([s, it]) => [s, { ...it, retryMs: 600_000 }]), [0, true]],
  ["an hour without a backend, and a minute with it", refusalsFor(61, (n) => n >= 360), [0, true]],
  ["a long read of a gzip file", [[0], [5, gzip]], [5, true]],
  ["a save that may be that of a stop in this file", [[0], [5, gzip], [20, gzip]], [5, true]],
  ["the end of this file", [[0], [5, gzip], [20, gzip], [30, gzip]], undefined],
  [
    "a long read beside a finished gzip file",
    [
      [0, gzip],
      [10, gzip],
      [15, gzip],
    ],
    undefined,
  ],
  [
    "a long read after a restart, beside this file",
    [
      [0, gzip],
      [10, gzip],
      [20, gzip],
      [30, { isNewRun: true }],
      [35, gzip],
    ],
    undefined,
  ],
  ["a restart in a gzip file", [[0], [5, gzip], [15, { ...gzip, isNewRun: true }]], [15, true]],
  ["a finished gzip file that is opened again", [[0, gzip], [10, gzip], [20], [25, gzip]], undefined],
  ["the same name after a minute", [[0, gzip], [10], [20], [30], [40], [50], [60], [70], [75, gzip]], [75, true]],
])("the pin after %s", (_, steps, expected) => {
  expect(pinAfter(...steps)).toEqual(expected);
});

test.each([
  ["an hour without a line", { savedMs: 3_600_000, taken: 0, isSafe: true }, true],
  ["a few seconds of lines", { savedMs: 2_000, taken: 5, isSafe: true }, true],
  ["a minute of lines", { savedMs: 60_000, taken: 5, isSafe: true }, false],
  ["a rewind to an earlier save", { savedMs: -2_000, taken: 0, isSafe: true }, false],
  ["an unsafe save", { savedMs: 2_000, taken: 5 }, false],
] as const)("whether a pin stays after %s", (_, later, expected) => {
  const pinned = { bytes: new Uint8Array(), savedMs: 0, taken: 0, isSafe: true } as const;
  expect(isAsGood(pinned, { bytes: pinned.bytes, ...later })).toBe(expected);
});

function readersOf({ receiver = {}, queue = {}, storage = {}, processors = [] as string[] }) {
  const retry_on_failure = { enabled: true, max_elapsed_time: 0 };
  return rewindableReaders({
    extensions: { "file_storage/a": storage },
    receivers: { file_log: { storage: "file_storage/a", start_at: "beginning", retry_on_failure, ...receiver } },
    exporters: { otlp: { sending_queue: { storage: "file_storage/a", ...queue } } },
    service: { pipelines: { logs: { receivers: ["file_log"], processors, exporters: ["otlp"] } } },
  });
}

test("a receiver like the starter's can be pinned", () => {
  expect(readersOf({ receiver: { poll_interval: "5s" } })).toEqual([
    {
      id: "file_log",
      file: "receiver_filelog_",
      stallMs: 10_000,
      retryMs: 45_000,
      selection: expect.any(String),
      files: expect.any(Object),
    },
  ]);
});

test.each([
  { receiver: { start_at: "end" } },
  { receiver: { delete_after_read: true } },
  { receiver: { storage: "db_storage" } },
  { receiver: { retry_on_failure: { enabled: true } } },
  { queue: { block_on_overflow: true } },
  { queue: { storage: null } },
  { storage: { compaction: { on_rebound: true } } },
  { processors: ["batch"] },
])("no receiver is pinned with %j", (settings) => {
  expect(readersOf(settings)).toEqual([]);
});

test.each<[string, Step[], PositionReading["queue"], boolean, number]>([
  ["an open queue", [[0], [10]], "open", false, 0],
  ["a queue that has filled since the last reading", [[0], [10]], "full", true, 0],
  ["refusals", [[0], [10, refusing]], "open", true, 0],
  ["a gzip file that was just opened", [[0], [10, gzip]], "open", false, 1],
  ["a gzip file that was read to its end", [[0], [10, gzip], [20, gzip], [30, gzip]], "open", false, 0],
])("where a restart without a pin may skip lines after %s", (_, steps, queue, inAnyFile, archives) => {
  const positions = follow(steps);
  expect(mayHaveSkipped(positions, { taken: 0, queue })).toBe(inAnyFile);
  expect(positions && unfinishedArchives(positions)).toHaveLength(archives);
});

test.each(["latin1", "base64"] as const)("a save with first bytes in %s knows only that file", (encoding) => {
  const [first, other] = ["a", "b"].map((it) => Buffer.from(`2027-01-04 ${it}\n`.repeat(100))) as [Buffer, Buffer];
  const bytes = Buffer.from(`{"first_bytes":"${first.subarray(0, 1_000).toString(encoding)}"}`);
  expect([first, other].map((head) => knowsFile({ bytes }, head))).toEqual([true, false]);
});

const [known, unknown] = [Buffer.from("known"), Buffer.from("other")];

test.each([
  ["an old file", 0, known, 100, true],
  ["an old file that was moved in", 0, unknown, 100, false],
  ["a file that was written shortly before the last poll", 50_000, known, 100, false],
  ["an old file after the first poll", 0, known, undefined, false],
])("whether a save has finished %s", (_, modifiedMs, head, previousS, expected) => {
  const earlier: Step[] = previousS === undefined ? [] : [[previousS]];
  const save = follow([...earlier, [3_600, { bytes: known }]])?.latest;
  expect(save && hasFinished(save, { modifiedMs, head })).toBe(expected);
});

test("a file is not finished because another one has the same header", () => {
  const [read, head] = ["a", "b"].map((it) => Buffer.from("#".repeat(200) + it)) as [Buffer, Buffer];
  const save = { bytes: read, savedMs: 200_000, previousMs: 100_000, taken: 0 };
  expect([read, head].map((it) => hasFinished(save, { modifiedMs: 0, head: it }))).toEqual([true, false]);
});

const old = { changedMs: 0, head: unknown };

test.each([
  ["a rotated copy that is new", {}, {}, true],
  ["a new file that the next collector does not have open", { isOpen: false }, {}, true],
  ["a file that was created after the stop", { createdMs: 61_000, changedMs: 61_000 }, {}, false],
  ["a new file that a whole poll has read", { changedMs: 50_000, head: unknown }, {}, false],
  ["an old file that was read", { changedMs: 0 }, { wasStalled: true }, false],
  ["an old file in a moved folder", old, {}, true],
  ["an old file that only the new configuration reads", old, { readsSameFiles: false }, false],
  ["an old file that the collector leaves out", { ...old, isOpen: false }, {}, false],
  ["an old file in a later batch of a long poll", { ...old, isOpen: false }, { wasStalled: true }, true],
])("whether a stop may have interrupted %s", (_, archive, stop, expected) => {
  const positions = [follow([[0], [10], [20], [30], [35, { bytes: known }]]) ?? []].flat();
  const usual = { positions, finishedMs: 57_000, closedMs: 60_000, wasStalled: false, readsSameFiles: true };
  const found = { createdMs: 0, changedMs: 59_000, head: known, isOpen: true, ...archive };
  expect(mayBeInterrupted(found, { ...usual, ...stop })).toBe(expected);
});

test.each([
  [[1, 2], 0],
  [[1, 2, 2, 2], 0],
  [[1, 2, 2, 3], 1],
  [[1, 2, 3, 4, 5], 3],
])("after the saves %j, the files from before %d are finished", (saves, expected) => {
  expect(finishedMsOf(saves.reduce<readonly number[]>(noteSave, []))).toBe(expected);
});
