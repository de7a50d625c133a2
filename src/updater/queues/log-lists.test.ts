import { appendFileSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { fileReceiverOf } from "../../domain/data-flow/components.ts";
import { systemClock } from "../clock.ts";
import { LogLists } from "./log-lists.ts";

const save = { bytes: Buffer.alloc(0), savedMs: 5, taken: 0 };

/** `isLate`: each listing outlasts its time limit. */
function listIn(isLate = false) {
  const folder = mkdtempSync(join(tmpdir(), "myriarch-lists-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const files = fileReceiverOf({ include: [join(folder, "*")] });
  const receiver = {
    reader: { id: "file_log", selection: "a", file: "receiver_filelog_", stallMs: 1_000, retryMs: 0, files },
    file: { link: "/proc/1/fd/3", path: "/storage/receiver_filelog_", inode: 9 },
    positions: { latest: save, kept: save, taken: 0, archives: new Map(), needsPin: false },
  };
  let nowMs = 0;
  const sleep = () => (isLate ? Promise.resolve() : new Promise<void>(() => undefined));
  const lists = new LogLists({ ...systemClock, sleep, monotonicMs: () => nowMs });
  const listed = () => [...(lists.of(receiver)?.values() ?? [])];
  const renew = (atMs: number) => ((nowMs = atMs), lists.renew([receiver], false).then(listed));
  return { path: (name: string) => join(folder, name), listed, renew };
}

test("each check at rest finds new, grown and deleted files", async () => {
  const { path, renew } = listIn();
  for (const name of ["app.log.4", "app.log.5.gz"]) writeFileSync(path(name), "old\n");
  writeFileSync(path("app.log"), "");
  expect(await renew(0)).toMatchObject([{ path: path("app.log.4") }]);
  rmSync(path("app.log.4"));
  appendFileSync(path("app.log"), "first\n");
  expect(await renew(2_000)).toMatchObject([{ path: path("app.log.4") }]);
  expect(await renew(30_000)).toMatchObject([{ path: path("app.log"), offset: 6, start: { length: 6 } }]);
  appendFileSync(path("app.log"), "second\n");
  expect(await renew(60_000)).toMatchObject([{ offset: 13, start: { length: 13 } }]);
});

test("a listing that takes too long still counts", async () => {
  const { path, renew, listed } = listIn(true);
  writeFileSync(path("app.log"), "first\n");
  expect(await renew(0)).toEqual([]);
  await expect.poll(listed).toMatchObject([{ path: path("app.log") }]);
});
