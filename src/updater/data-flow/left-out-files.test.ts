import { mkdirSync, mkdtempSync, renameSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, type TestContext } from "vitest";
import { MOVED_FOR_MS } from "../../domain/data-flow/offered.ts";
import { LeftOutFiles } from "./left-out-files.ts";
import { idOf } from "./line-counter.ts";

/** The collector has read `app*`, and has `app.log` open. */
async function change(test: TestContext, include: string, exclude = "none", before = "app*") {
  const folder = mkdtempSync(join(tmpdir(), "myriarch-left-out-"));
  test.onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = (name: string) => join(folder, name);
  const write = (name: string) => writeFileSync(path(name), "x".repeat(1_000));
  for (const name of ["app.log", "app-old.log"]) write(name);
  const open = idOf(statSync(path("app.log"), { bigint: true }));
  const files = new LeftOutFiles();
  const read = async (nowMs = 5_000) => (await files.scan((id) => id === open, nowMs), files.read(nowMs));
  files.notePatterns([{ include: [path(before)], exclude: [] }], 0);
  files.notePatterns([{ include: [path(include)], exclude: [path(exclude)] }], 1_000);
  expect(await read()).toEqual([]);
  return { path, write, read };
}

describe.runIf(process.platform === "linux")("files that a change leaves out", () => {
  it.for([["app.log"], ["app*", "*-new.log"]])(
    "include a new file after the change to %j",
    async ([a = "", b], test) => {
      const { path, write, read } = await change(test, a, b);
      write("app-new.log");
      const found = await read();
      expect(found).toMatchObject([{ lines: 10, droppedAgoMs: 4_000 }]);
      expect(found[0]?.path.endsWith(path("app*"))).toBe(true);
      expect(await read(MOVED_FOR_MS + 2_000)).toEqual([]);
    },
  );

  it("include hidden files and those below a linked folder, also with a cycle of links", async (test) => {
    const { path, write, read } = await change(test, "app.log", "none", "{logs/**,none}/*.log");
    for (const name of ["logs/.hidden", "other/a/b"]) mkdirSync(path(name), { recursive: true });
    for (const name of ["logs/link", "other/a/up", "other/a/b/up"]) symlinkSync(path("other"), path(name));
    for (const name of ["logs/.hidden/.a.log", "other/a/b/c.log", "other/a/b/c.txt"]) write(name);
    expect(await read()).toMatchObject([{ lines: 20 }]);
  });

  it("include neither a rotated file, nor one that is still read or was never matched", async (test) => {
    const { path, write, read } = await change(test, "app*.log");
    renameSync(path("app.log"), path("app.log.1"));
    for (const name of ["app.log", "app-new.log", "other.log"]) write(name);
    expect(await read()).toEqual([]);
  });
});
