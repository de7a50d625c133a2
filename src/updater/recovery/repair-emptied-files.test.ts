import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { systemFiles } from "../disk/files.ts";
import { EmptiedFilesRepair } from "./repair-emptied-files.ts";

const STATE = "instance_id: 01a2e80a-2d7d-77d0-a465-636bcced8cc1\n";
let root: string;
let releases: number;
let host: { hasRoom: boolean; hasCollector: boolean; supervisor: "running" | "failed" | "stopped"; starts: number };
const path = (name: string) => join(root, name);
const log = { info: () => undefined, warn: () => undefined, error: () => undefined };

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "updater-emptied-"));
  releases = 0;
  host = { hasRoom: true, hasCollector: false, supervisor: "running", starts: 0 };
  writeFileSync(path("effective.yaml"), "a: 1\n");
  writeFileSync(path("persistent_state.yaml"), STATE);
});
afterEach(() => rmSync(root, { recursive: true }));

const create = (files = systemFiles) =>
  new EmptiedFilesRepair({
    service: {
      supervisorPid: async () => (host.supervisor === "running" ? 7 : undefined),
      hasFailed: async () => host.supervisor === "failed",
      start: async () => void (host.starts += 1),
      stop: async () => undefined,
    },
    folder: { folder: root, files, log },
    storageDir: root,
    effectiveConfig: path("effective.yaml"),
    hasRoom: () => host.hasRoom,
    makeRoom: async () => void (releases += 1),
    hasCollector: async () => host.hasCollector,
  });
async function check(repair: EmptiedFilesRepair, times: number) {
  for (let n = 0; n < times; n++) await repair.check();
  return host.starts;
}

it.each([0, 4_096])(
  "restarts once for a configuration that ends after %i bytes, when the disk has room",
  async (size) => {
    const repair = create();
    writeFileSync(path("effective.yaml"), "#".repeat(size));
    host.hasRoom = false;
    expect(await check(repair, 3)).toBe(0);
    expect(releases).toBe(1);
    host.hasRoom = true;
    expect(await check(repair, 5)).toBe(1);
    expect(await repair.check()).toBe(false);
    // The disk can fill again during that restart.
    host.hasRoom = false;
    await check(repair, 1);
    host.hasRoom = true;
    expect(await check(repair, 5)).toBe(2);
  },
);

it.each([{ hasCollector: true }, { supervisor: "stopped" }] as const)("does not restart with %j", async (facts) => {
  writeFileSync(path("effective.yaml"), "");
  Object.assign(host, facts);
  expect(await check(create(), 3)).toBe(0);
});

it("leaves a file alone that is only being written", async () => {
  const repair = create();
  for (const text of ["", "a: 2\n", "", "a: 3\n"]) {
    writeFileSync(path("effective.yaml"), text);
    expect(await check(repair, 1)).toBe(0);
  }
});

it.each([
  ["running", 0],
  ["stopped", 0],
  ["failed", 1],
] as const)("a new updater restores the UID of a %s supervisor", async (supervisor, starts) => {
  await create().check();
  writeFileSync(path("persistent_state.yaml"), Buffer.alloc(starts * 50));
  host.supervisor = supervisor;
  expect(await check(create(), 3)).toBe(starts);
  expect(readFileSync(path("persistent_state.yaml"), "utf8")).toBe(STATE);
});

it("stores the UID later if the disk is full at first", async () => {
  const repair = create({
    ...systemFiles,
    writeDurably: (...args) => (host.hasRoom ? systemFiles.writeDurably(...args) : Promise.reject(new Error("ENOSPC"))),
  });
  for (const hasRoom of [false, true]) {
    host.hasRoom = hasRoom;
    expect([await repair.check(), existsSync(path("collector.json"))]).toEqual([false, hasRoom]);
  }
});

it("removes an empty state file if no UID is known", async () => {
  writeFileSync(path("persistent_state.yaml"), "");
  host.supervisor = "failed";
  expect([await check(create(), 3), existsSync(path("persistent_state.yaml"))]).toEqual([1, false]);
});
