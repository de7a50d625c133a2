/** Our programs as child processes: readiness, shutdown, and no duplicate instances. */
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { inspectProcess } from "../../../src/embedded/processes.ts";
import { startProgram, type Program } from "../../../src/embedded/program.ts";
import { PROGRAM } from "../../support/processes/host-process.ts";

let dataDir: string;
let programs: Program[];
beforeEach(async () => {
  dataDir = await mkdtemp(join(tmpdir(), `myriarch-test-${process.pid}-`));
  programs = [];
});
afterEach(async () => {
  await Promise.all(programs.map((program) => program.stop()));
  await rm(dataDir, { recursive: true, force: true });
});

const start = async (name = "ours", ...args: string[]): Promise<Program> => {
  const program = await startProgram({ name, script: PROGRAM, args: [dataDir, ...args], dataDir, readyMs: 120_000 });
  programs.push(program);
  return program;
};

test("a program reports that it is ready, writes its log, and exits with 0 on SIGTERM", async () => {
  const program = await start();
  expect(await (await fetch(program.ready.url ?? "")).text()).toBe("ok");
  expect(await readFile(join(dataDir, "logs", "ours.log"), "utf8")).toContain("listening soon");
  expect(await program.stop()).toEqual({ code: 0, signal: null });
  expect(inspectProcess(program.pid)).toBeUndefined();
});

test("a ready line from an earlier start in the same log is ignored", async () => {
  const first = await start();
  await first.stop();
  const second = await start();
  expect(second.ready.url).not.toBe(first.ready.url);
});

test("a program that exits before it is ready causes an error with its last log lines", async () => {
  await expect(start("ours", "fail")).rejects.toThrow(/ours ended \(1\)\. Last log lines:[^]*cannot go on/);
});

test("a process left by a killed run is stopped before its replacement starts", async () => {
  const left = await start();
  const next = await start();
  await left.exited;
  expect(left.exit()).toEqual({ code: 0, signal: null });
  expect((await fetch(next.ready.url ?? "")).status).toBe(200);
});

test("a stale process record does not kill a process that reused the PID", async () => {
  const bystander = await start("bystander");
  await start().then((program) => program.stop());
  await writeFile(join(dataDir, "run", "ours.json"), JSON.stringify({ pid: bystander.pid, started: "1", args: [] }));
  await start();
  expect(bystander.exit()).toBeUndefined();
});
