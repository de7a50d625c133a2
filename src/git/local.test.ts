import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { askGit } from "./local.ts";

let folder: string;
beforeEach(async () => void (folder = await mkdtemp(join(tmpdir(), "git-local-"))));
afterEach(async () => {
  vi.unstubAllEnvs();
  await rm(folder, { recursive: true });
});

const ask = (...args: string[]) => askGit(args, { folder, timeoutMs: 60_000 });

test("returns Git's output, and fails on an exit code even when Git prints no error", async () => {
  await ask("init", "--bare", ".");
  expect(await ask("-c", "safe.directory=*", "rev-parse", "--is-bare-repository")).toBe("true");
  await expect(ask("rev-parse", "--verify", "--quiet", "nothing")).rejects.toMatchObject({ name: "GitFailed" });
});

test("passes on Git's own error", async () => {
  await expect(ask("rev-parse", "HEAD")).rejects.toThrow(/not a git repository/);
});

test("reports a missing git program", async () => {
  vi.stubEnv("PATH", folder);
  await expect(ask("version")).rejects.toThrow(/git cannot be run/);
});
