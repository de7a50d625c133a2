import { spawn } from "node:child_process";
import { once } from "node:events";
import { describe, expect, it } from "vitest";
import { FIRST_PROCESS_SCRIPT, handOverFirstProcess, type FirstProcess } from "./first-process.ts";

describe("the updater as PID 1", () => {
  const asked = (over: Partial<FirstProcess>) => {
    const executed: string[][] = [];
    const it = { pid: 1, platform: "linux" as const, canRun: () => true, ...over };
    const execute = (file: string, args: readonly string[]) => void executed.push([file, ...args]);
    const answer = handOverFirstProcess(["/node", "updater", "run"], { ...it, execute });
    return { answer, executed };
  };
  it("hands over to a shell that runs the same command again", () => {
    const { executed } = asked({});
    expect(executed).toEqual([
      ["/bin/sh", "sh", "-c", FIRST_PROCESS_SCRIPT, "myriarch-updater", "/node", "updater", "run"],
    ]);
  });
  it("hands over only as PID 1, and only if a shell exists", () => {
    expect(asked({ pid: 7 })).toEqual({ answer: "not_first", executed: [] });
    expect(asked({ platform: "win32" })).toEqual({ answer: "not_first", executed: [] });
    expect(asked({ canRun: () => false })).toEqual({ answer: "no_shell", executed: [] });
  });
});

/** Runs `program` under the real wrapper script. It is not PID 1, which does not affect signals or exit codes. */
async function run(program: string, signals: NodeJS.Signals[] = []): Promise<{ code: number | null; said: string }> {
  const child = spawn("/bin/sh", ["-c", FIRST_PROCESS_SCRIPT, "myriarch-updater", process.execPath, "-e", program], {
    stdio: ["ignore", "pipe", "pipe"],
  });
  let said = "";
  const closed = once(child, "close");
  child.stderr.resume(); // the shell reports a killed child there
  child.stdout.on("data", (part: Buffer) => {
    said += part.toString();
    const signal = part.toString().includes("next") ? signals.shift() : undefined;
    if (signal !== undefined) child.kill(signal);
  });
  const [code] = (await closed) as [number | null];
  return { code, said };
}

describe.skipIf(process.platform === "win32")("the wrapper shell", () => {
  it("exits with the updater's exit code, or with 128 plus the signal that killed it", async () => {
    expect((await run("process.exit(7)")).code).toBe(7);
    expect((await run("")).code).toBe(0);
    expect((await run("process.kill(process.pid, 'SIGKILL')")).code).toBe(137);
  });

  it("forwards every SIGTERM and SIGINT, waits for the exit, and survives SIGHUP", async () => {
    const program = `
      process.on("SIGHUP", () => console.log("HUP"));
      process.on("SIGTERM", () => console.log("TERM next"));
      let times = 0;
      process.on("SIGINT", () => { console.log("INT next"); if (++times === 2) process.exit(0); });
      setInterval(() => undefined, 60_000);
      console.log("next");`;
    const { code, said } = await run(program, ["SIGTERM", "SIGINT", "SIGINT"]);
    expect([code, said.trim().split("\n")]).toEqual([0, ["next", "TERM next", "INT next", "INT next"]]);
  });
});
