import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { inspectProcess } from "../../src/embedded/processes.ts";
import { eventually } from "../../test/support/eventually.ts";
import { ROOT, runTier, type TierOptions } from "./run-tier.ts";

let folder: string;
beforeEach(async () => void (folder = await mkdtemp(join(tmpdir(), "myriarch-tier-"))));
afterEach(() => rm(folder, { recursive: true, force: true }));

const OPTIONS: TierOptions = {
  vitestArgs: [],
  allowedSkips: undefined,
  output: "pipe",
  graceMs: 200,
  signal: new AbortController().signal,
};
const PASS = `fs.appendFileSync(process.env.MYRIARCH_COUNTS, '{"passed":1,"failed":0,"skipped":0}\\n');`;
const runProgram = (code: string, options: Partial<TierOptions> = {}) =>
  runTier({ run: { program: ["--eval", code] } }, { ...OPTIONS, ...options });
/** Starts a process that holds the tier's output open, and writes its id to the file `pid`. */
const leak = (env: string): string => `
  const left = child_process.spawn("/bin/sleep", ["120"], { detached: true, stdio: "inherit", env: ${env} });
  left.unref();
  fs.writeFileSync(${JSON.stringify(join(folder, "pid"))}, String(left.pid));`;
const leaked = async (): Promise<number> => Number(await readFile(join(folder, "pid"), "utf8"));

describe.skipIf(process.platform !== "linux")("a process that a tier leaves behind", () => {
  test("is killed and fails the tier, while an unrelated process is left alone", async () => {
    const other = spawn("/bin/sleep", ["120"]);
    onTestFinished(() => void other.kill());
    const { counts, failures } = await runProgram(PASS + leak(`{ ...process.env, TEST_FILE: "a.test.ts" }`));
    expect(counts).toEqual({ passed: 1, failed: 1, skipped: 0 });
    expect(failures).toEqual([expect.stringMatching(new RegExp(`a\\.test\\.ts .*${await leaked()}`))]);
    expect(inspectProcess(await leaked())).toBeUndefined();
    expect(inspectProcess(other.pid ?? 0)).toBeDefined();
  });

  test("is found without the marker variable, even if the tier ignores SIGTERM", async () => {
    const stop = new AbortController();
    const code = `process.on("SIGTERM", () => {}); setTimeout(() => {}, 120_000); ${leak("{}")}`;
    const result = runProgram(PASS + code, { signal: stop.signal });
    await eventually("the process runs", () => existsSync(join(folder, "pid")));
    stop.abort("test");
    expect((await result).failures).toContainEqual(expect.stringContaining(`process ${await leaked()} `));
    expect(inspectProcess(await leaked())).toBeUndefined();
  });
});

test.each([
  ["passes", PASS, undefined, 0],
  ["exits with an error that it did not count", `${PASS} process.exit(3)`, undefined, 1],
  ["runs no test in CI", "", [], 1],
])("counts the failures of a program that %s", async (_, code, allowedSkips, failed) => {
  expect((await runProgram(code, { allowedSkips })).counts.failed).toBe(failed);
});

test("in CI a skipped test fails the tier unless it is listed", { timeout: 120_000 }, async () => {
  const file = join(folder, "a.test.js");
  await writeFile(file, `test("runs", () => {}); test.skip("listed", () => {}); test.skip("silent", () => {});`);
  const { counts, failures, files } = await runTier(
    { run: { vitest: ["--root", folder, "--globals"] } },
    { ...OPTIONS, graceMs: 20_000, allowedSkips: [{ file, title: /listed/, reason: "" }] },
  );
  expect(counts).toEqual({ passed: 1, failed: 1, skipped: 2 });
  expect(failures).toEqual([expect.stringContaining(`${file}: silent`)]);
  expect(files).toMatchObject([{ file }]);
});

test("every kind of failure is described with its cause", async () => {
  await writeFile(join(folder, "unloadable.test.js"), `throw new Error("at-import");`);
  await writeFile(
    join(folder, "a.test.js"),
    `test("differs", () => expect({ deep: { value: "received-value" } }).toEqual({ deep: { value: 1 } }));
     describe("suite", () => { afterAll(() => { throw new Error("in-hook"); }); test("passes", () => {}); });
     test("leaks", async () => { Promise.reject(new Error("unhandled-one")); await new Promise((go) => setTimeout(go)); });`,
  );
  const { failures } = await runTier(
    { run: { vitest: ["--root", folder, "--globals"] } },
    { ...OPTIONS, graceMs: 20_000 },
  );
  expect(failures).toHaveLength(4);
  for (const cause of [
    /unloadable[^]*at-import/,
    /differs[^]*a\.test\.js:1[^]*received-value/,
    /in-hook/,
    /unhandled-one/,
  ])
    expect(failures).toContainEqual(expect.stringMatching(cause));
});

test("progress is reported for each file, and only a file that fails shows its logs", async () => {
  const logs = (name: string): string => `process.stderr.write("log-" + "${name}\\n");`;
  const files = {
    "vitest.config.mjs": `export default ${JSON.stringify({ test: { isolate: false, maxWorkers: 1, setupFiles: [join(ROOT, "test/support/setup/hold-output.ts")] } })}`,
    "a.test.js": `test("passes", () => { ${logs("passed")} });`,
    "b.test.js": `test("fails", () => { ${logs("failed")} expect(1).toBe(2); });`,
    "c.test.js": `beforeAll(() => { ${logs("hook")} throw new Error(); }); test("never runs", () => {});`,
  };
  for (const [name, text] of Object.entries(files)) await writeFile(join(folder, name), text);
  vi.stubEnv("MYRIARCH_TEST_LOGS", "");
  onTestFinished(() => void vi.unstubAllEnvs());
  const onProgress = vi.fn();
  const { output } = await runTier(
    { run: { vitest: ["--root", folder, "--globals"] } },
    { ...OPTIONS, graceMs: 20_000, onProgress },
  );
  expect(output.match(/log-\w+/g)?.toSorted()).toEqual(["log-failed", "log-hook"]);
  expect(onProgress).toHaveBeenCalledTimes(4);
  expect(onProgress).toHaveBeenLastCalledWith({ done: 3, files: 3, failed: 2 });
});

test("a program that fails without a description is described by the end of its output", async () => {
  const { failures } = await runProgram(`console.log("an expected failure of a test program"); process.exitCode = 3`);
  expect(failures).toContainEqual(expect.stringContaining("an expected failure"));
});
