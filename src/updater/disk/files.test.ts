import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  watch,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { systemFiles } from "./files.ts";
import { sweepState } from "./state-file.ts";

let root: string;
beforeEach(() => void (root = mkdtempSync(join(tmpdir(), "updater-files-"))));
afterEach(() => rmSync(root, { recursive: true, force: true }));

/** Calls `look` on every turn of the event loop until `work` settles. Returns the number of calls. */
async function during(work: Promise<void>, look: () => void): Promise<number> {
  let looks = 0;
  const state = { ended: false };
  const watched = work.finally(() => (state.ended = true));
  while (!state.ended) {
    look();
    looks++;
    await setImmediate();
  }
  await watched;
  return looks;
}

const KILLS = 12;
/** Large enough that a kill can land in the middle of a write. */
const SIZE = 4_000_000;
const FILES = new URL("./files.ts", import.meta.url).href;
/** A program that alternately writes two texts forever, and prints a line after each write. */
const WRITER = `
const { systemFiles } = await import(process.argv[1]);
const texts = ["a", "b"].map((letter) => JSON.stringify({ text: letter.repeat(${SIZE}) }) + "\\n");
for (let turn = 0; ; turn++) {
  await systemFiles.writeDurably(process.argv[2], texts[turn % 2]);
  process.stdout.write("written\\n");
}
`;
const log = { info: () => undefined, warn: () => undefined, error: () => undefined };

describe("durable files", () => {
  it("a reader of `current` sees one version or the other at every moment of many swaps [U77][H4]", async () => {
    const current = join(root, "current");
    symlinkSync("versions/a", current);
    const swaps = async () => {
      for (let swap = 0; swap < 50; swap++)
        await systemFiles.replaceSymlink(swap % 2 === 0 ? "versions/b" : "versions/a", current);
    };
    const looks = await during(swaps(), () => expect(["versions/a", "versions/b"]).toContain(readlinkSync(current)));
    expect(looks).toBeGreaterThan(50);
    expect(readdirSync(root)).toEqual(["current"]);
  });

  it("a reader of a state file sees the old or the new text, never half of it [H5]", async () => {
    const path = join(root, "state.json");
    const texts = [JSON.stringify({ long: "x".repeat(100_000) }), JSON.stringify({ short: "y" })];
    writeFileSync(path, texts[0] ?? "");
    const writes = async () => {
      for (let turn = 0; turn < 30; turn++) await systemFiles.writeDurably(path, texts[turn % 2] ?? "");
    };
    await during(writes(), () => expect(texts).toContain(readFileSync(path, "utf8")));
    expect(statSync(path).mode & 0o777).toBe(0o600);
  });

  it("a process that is killed during a write leaves the old or the new text intact [H5]", async () => {
    const path = join(root, "state.json");
    const texts = ["a", "b"].map((letter) => `${JSON.stringify({ text: letter.repeat(SIZE) })}\n`);
    for (let kill = 1; kill <= KILLS; kill++) {
      const writer = spawn(process.execPath, ["--input-type=module", "-e", WRITER, FILES, path], {
        stdio: ["ignore", "pipe", "inherit"],
      });
      for (let writes = 0; writes < 1 + (kill % 4); writes++) await once(writer.stdout, "data");
      const watcher = watch(root); // a change means that the next write has begun
      await once(watcher, "change");
      writer.kill("SIGKILL");
      watcher.close();
      await once(writer, "close");
      expect(texts).toContain(readFileSync(path, "utf8"));
      await sweepState({ folder: root, files: systemFiles, log });
      expect(readdirSync(root)).toEqual(["state.json"]);
    }
  }, 120_000);

  it("a copy is executable whatever the umask, and a failed one leaves nothing", async () => {
    writeFileSync(join(root, "from"), "x");
    const before = process.umask(0o077);
    try {
      await systemFiles.copyDurably(join(root, "from"), join(root, "to"), 0o755);
    } finally {
      process.umask(before);
    }
    expect(statSync(join(root, "to")).mode & 0o777).toBe(0o755);
    await expect(systemFiles.copyDurably(join(root, "absent"), join(root, "other"), 0o755)).rejects.toThrow("ENOENT");
    expect(readdirSync(root).toSorted()).toEqual(["from", "to"]);
  });
});
