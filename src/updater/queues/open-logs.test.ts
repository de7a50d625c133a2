import {
  appendFileSync,
  closeSync,
  copyFileSync,
  mkdtempSync,
  openSync,
  readFileSync,
  readSync,
  renameSync,
  rmSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { describe, expect, onTestFinished, test } from "vitest";
import { fileReceiverOf } from "../../domain/data-flow/components.ts";
import { descriptorsOf } from "../host/ports.ts";
import { findMissing, identify } from "./missing-logs.ts";
import { joinLogs, openLogsOf, somePaths, type OpenLogs } from "./open-logs.ts";
import { findOpen, readSave } from "./position-file.ts";

/** Linux 5.14 and later do. */
const showsInodes = () => /^ino:/m.test(readFileSync("/proc/self/fdinfo/1", "latin1"));

const SAVE = { bytes: Buffer.from("offset 6 first\n") };

/** This process reads a file to its end, and writes another one. */
function openFiles() {
  const folder = mkdtempSync(join(tmpdir(), "open-logs-"));
  const path = join(folder, "app.log");
  writeFileSync(path, "first\n");
  const fds = [openSync(path, "r"), openSync(join(folder, "own.log"), "w")] as const;
  readSync(fds[0], Buffer.alloc(100));
  onTestFinished(() => {
    fds.forEach(closeSync);
    rmSync(folder, { recursive: true });
  });
  return { path, descriptors: () => descriptorsOf(process.pid).filter((it) => it.path.startsWith(folder)) };
}

describe.skipIf(process.platform !== "linux")("a collector's open files", () => {
  test.each([
    ["has grown", (path: string) => appendFileSync(path, "second\n"), true],
    ["was truncated", (path: string) => truncateSync(path), false],
    ["was deleted", (path: string) => rmSync(path), false],
    [
      "was replaced",
      (path: string) => (renameSync(path, `${path}.old`), writeFileSync(path, "a longer line\n")),
      false,
    ],
    ["was renamed to a name that is read", (path: string) => renameSync(path, `${path}.1`), true],
  ])("whether the next collector finds a log that %s", async (_, change, expected) => {
    const { path, descriptors } = openFiles();
    const logs = openLogsOf(descriptors());
    expect([...logs.values()]).toMatchObject([{ path, offset: 6 }]);
    change(path);
    const patterns = fileReceiverOf({ include: [path, `${path}.1`] });
    const missing = await findMissing(joinLogs([...logs, ...openLogsOf(descriptors())]), patterns, SAVE);
    expect(missing.length === 0).toBe(expected && showsInodes());
  });

  const compress = (path: string) => (writeFileSync(`${path}.1.gz`, gzipSync(readFileSync(path))), rmSync(path));
  const copyTruncate = (path: string) => (copyFileSync(path, `${path}.1`), truncateSync(path));

  test.each([
    ["was compressed before the pin", compress, "before", true],
    ["was compressed", compress, "after", true],
    ["was copied and truncated", copyTruncate, "after", true],
    ["was copied and truncated before the pin", copyTruncate, "before", false],
    ["was truncated", truncateSync, "after", false],
    ["was deleted", rmSync, "after", false],
    ["was read long ago, and deleted", (path: string) => (utimesSync(path, 1, 1), rmSync(path)), "before", true],
  ])("whether the first bytes show that no line is missing of a log that %s", async (_, change, when, expected) => {
    const { path, descriptors } = openFiles();
    const files = fileReceiverOf({ include: [`${path}*`], compression: "auto" });
    const save = { ...SAVE, savedMs: 200_000, previousMs: 100_000, taken: 0 };
    const follow = async (known: OpenLogs) =>
      joinLogs([...known, ...(await identify(openLogsOf(descriptors()), known, files, save))]);
    const known = when === "after" ? await follow(new Map()) : new Map();
    change(path);
    expect((await findMissing(await follow(known), files, save)).length === 0).toBe(expected && showsInodes());
  });

  test("a log that was moved away has its new name, also if the old one was never seen", async () => {
    const { path, descriptors } = openFiles();
    const [before, patterns] = [openLogsOf(descriptors()), fileReceiverOf({ include: [path] })];
    renameSync(path, `${path}.old`);
    const after = openLogsOf(descriptors());
    for (const logs of [after, joinLogs([...after, ...before])])
      expect(somePaths(await findMissing(logs, patterns, SAVE))).toEqual(
        showsInodes() ? [`${path}.old`] : expect.arrayContaining([`${path}.old`]),
      );
  });

  test("neither another receiver's file nor one behind a link is missing", async () => {
    const { path, descriptors } = openFiles();
    const logs = openLogsOf(descriptors());
    symlinkSync(path, `${path}.link`);
    const missing = [
      await findMissing(logs, fileReceiverOf({ include: [`${path}.other`] }), { bytes: Buffer.from("other\n") }),
      await findMissing(logs, fileReceiverOf({ include: [`${path}.link`] }), SAVE),
    ];
    expect(missing.flat().length === 0).toBe(showsInodes());
  });

  test("a file is read only for its owner", () => {
    const file = findOpen(openFiles().descriptors(), "app.log");
    const uid = process.getuid?.() ?? 0;
    expect([uid, uid + 1].map((it) => file && readSave(file, it)?.bytes.length)).toEqual([6, undefined]);
  });
});
