import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { requireDiskSpaceToFetch } from "./disk-space.ts";

const root = mkdtempSync(join(tmpdir(), "updater-room-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));

describe("disk space for an update", () => {
  const size = { archiveBytes: 100, missingBytes: 60 }; // 40 bytes arrived before an interruption
  const fetch = async (folders: { spool: string; install: string }, free: (folder: string) => number) =>
    await requireDiskSpaceToFetch(size, folders, { freeBytes: async (folder) => free(folder) });
  const one = { spool: join(root, "spool"), install: join(root, "install") }; // absent, so the parent is checked

  it("on one file system must cover the rest of the archive plus the unpacked collector", async () => {
    await fetch(one, () => 160);
    await expect(fetch(one, () => 159)).rejects.toThrow(/^disk_full: .*downloading.* \S+install .* 160 .* 159 /);
    await expect(fetch(one, () => 59)).rejects.toThrow(/^disk_full: .* \S+spool .* 60 .* 59 /);
  });

  it.skipIf(process.platform !== "linux")("on two file systems is checked for each separately", async () => {
    const two = { spool: one.spool, install: "/proc" }; // certainly another file system
    await fetch(two, (folder) => (folder === "/proc" ? 100 : 60));
    await expect(fetch(two, (folder) => (folder === "/proc" ? 99 : 60))).rejects.toThrow(/ 100 .* 99 .* \/proc$/);
    await expect(fetch(two, (folder) => (folder === "/proc" ? 100 : 59))).rejects.toThrow(
      /^disk_full: (?=.*\b60\b).*\b59\b/,
    );
  });
});
