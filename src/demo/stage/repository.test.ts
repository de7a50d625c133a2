import { mkdtemp, rename, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { simpleGit } from "simple-git";
import { expect, onTestFinished, test } from "vitest";
import { openDemoRepository } from "./repository.ts";

test("the clone tracks the remote, so that a plain git push works, also after a move", async () => {
  const folder = await mkdtemp(join(tmpdir(), "demo-repository-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  await openDemoRepository(join(folder, "old"));
  await rename(join(folder, "old"), join(folder, "git"));
  const { work } = await openDemoRepository(join(folder, "git"));
  expect(await simpleGit(work).listRemote(["origin"])).toContain("refs/heads/main");
  expect(await simpleGit(work).revparse(["--abbrev-ref", "@{upstream}"])).toBe("origin/main");
});
