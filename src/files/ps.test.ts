import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { listByPs } from "./ps.ts";

test.runIf(existsSync("/bin/ps"))("lists a process with its paths intact, in any locale, until it exits", async () => {
  const folder = mkdtempSync(join(tmpdir(), "Jürgen's own files "));
  const args = ["/bin/sh", "-s", folder, "run", `--config=${folder}`, "/no/such", "file"];
  const child = spawn("/bin/sh", args.slice(1));
  vi.stubEnv("LC_ALL", "de_DE.UTF-8");
  vi.stubEnv("COLUMNS", "40");
  onTestFinished(() => {
    vi.unstubAllEnvs();
    child.kill();
    rmSync(folder, { recursive: true });
  });
  child.stdin.write("echo\n");
  await once(child.stdout, "data");
  const listed = { pid: child.pid, parent: process.pid, started: expect.stringMatching(/ \d{4}$/), args };
  expect(listByPs(child.pid)).toEqual([listed]);
  expect(listByPs()).toContainEqual(listed);
  child.stdin.end();
  await once(child, "exit");
  expect(listByPs(child.pid)).toEqual([]);
});
