import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { systemFiles } from "./files.ts";
import { prepareFolder } from "./host-folder.ts";

test.each(["0002", "0022", "0077"])(
  "new folders get their modes under umask %s, and existing ones keep theirs",
  async (umask) => {
    const root = mkdtempSync(join(tmpdir(), "folder-modes-"));
    const before = process.umask(umask);
    onTestFinished(() => {
      process.umask(before);
      rmSync(root, { recursive: true });
    });
    await prepareFolder(join(root, "opt/otelcol"), 0o755);
    await systemFiles.makeFolder(join(root, "opt/otelcol/versions/1"), 0o755);
    await prepareFolder(join(root, "state"), 0o700);
    const modes = (...names: string[]) => new Set(names.map((name) => statSync(join(root, name)).mode & 0o777));
    expect(modes("opt", "opt/otelcol", "opt/otelcol/versions", "opt/otelcol/versions/1")).toEqual(new Set([0o755]));
    expect(modes(".", "state")).toEqual(new Set([0o700]));
  },
);
