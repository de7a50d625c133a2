/** Shell completion without a server, and the completion scripts. */
import { execFile } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { myrctl } from "../../../../test/support/myrctl.ts";

const run = promisify(execFile);
const isInstalled = (shell: string): Promise<boolean> =>
  run("sh", ["-c", `command -v ${shell}`]).then(
    () => true,
    () => false,
  );
const completed = async (...words: string[]): Promise<string[]> => {
  const { out } = await myrctl(["__complete", "--", ...words], { MYRIARCH_DATA: "/nowhere", HOME: "/nowhere" });
  return out.split("\n").flatMap((line) => line.split("\t")[0] || []);
};

test.each([
  [["expl"], ["explain"]],
  [["rollouts", "wat"], ["watch"]],
  [["rollouts", "watch", "demo/1", "--until", "pau"], ["paused"]],
  [["pause", "demo/1", "--id"], ["--idempotency-key"]],
  [["--server", "http://x", "get", "fl"], ["fleet"]],
  [["-o", "y"], ["yaml"]],
  [["get", "fleets", "-o", "j"], ["json"]],
  [
    ["completion", ""],
    ["bash", "zsh", "fish"],
  ],
  [
    ["audit", "list", "--outcome", ""],
    ["accepted", "refused"],
  ],
  [["--token-file", ""], []],
  [["pause", ""], []],
  [["nonsense", ""], []],
  [["__comp"], []],
])("completing %j offers %j", async (words, found) => {
  expect(await completed(...words)).toEqual(found);
});

test("every completion has a help line", async () => {
  const { out } = await myrctl(["__complete", "--", ""]);
  for (const line of out.trimEnd().split("\n")) expect(line).toMatch(/^[a-z-]+\t\S/);
});

test("the bash script passes the words up to the cursor to myrctl, and offers its candidates", async ({ skip }) => {
  skip(!(await isInstalled("bash")), "bash is not installed");
  const folder = await mkdtemp(join(tmpdir(), "completion-"));
  try {
    const { out: script } = await myrctl(["completion", "bash"]);
    const fake = `myrctl() { printf '%s|' "$@" >&3; printf 'demo/1\\tabout it\\ndemo/2\\t\\n'; }`;
    const ask = `COMP_WORDS=(myrctl rollouts show "" more); COMP_CWORD=3; _myrctl 3>&1; printf '%s\\n' "" "\${COMPREPLY[@]}"`;
    await writeFile(join(folder, "try.bash"), [script, fake, ask].join("\n"));
    const { stdout } = await run("bash", [join(folder, "try.bash")]);
    expect(stdout).toBe("__complete|--|rollouts|show||\ndemo/1\ndemo/2\n");
  } finally {
    await rm(folder, { recursive: true });
  }
});

test.for(["zsh", "fish"])("%s accepts its completion script", async (shell, { skip }) => {
  const { out } = await myrctl(["completion", shell]);
  expect(out).toContain("myrctl __complete -- ");
  skip(!(await isInstalled(shell)), `${shell} is not installed`);
  const folder = await mkdtemp(join(tmpdir(), "completion-"));
  try {
    await writeFile(join(folder, "script"), out);
    await run(shell, ["-n", join(folder, "script")]);
  } finally {
    await rm(folder, { recursive: true });
  }
});
