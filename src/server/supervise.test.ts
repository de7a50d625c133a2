import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, onTestFinished, test, vi } from "vitest";
import { killWhenSilent } from "./supervise.ts";

const SUPERVISE = new URL("./supervise.ts", import.meta.url).href;

/**
 * Starts a role that prints "loaded" and runs `code`, then closes its IPC channel as a dead parent would. Returns its
 * exit code and signal.
 */
async function orphan(code: string): Promise<unknown[]> {
  const program = `
    import { endsGracefully } from "${SUPERVISE}";
    const log = { info() {}, error() {} };
    setInterval(() => {}, 1_000);
    console.log("loaded");
    ${code}`;
  const role = spawn(process.execPath, ["--input-type=module", "--eval", program], {
    stdio: ["ignore", "pipe", "inherit", "ipc"],
  });
  onTestFinished(() => void role.kill("SIGKILL"));
  const exit = once(role, "exit");
  if (role.stdout !== null) await once(role.stdout, "data");
  role.disconnect();
  return exit;
}

test("a role whose parent has died exits even if its shutdown hangs", async () => {
  expect(await orphan("endsGracefully(log, 100).onEnd(() => new Promise(() => {}));")).toEqual([null, "SIGKILL"]);
});

test("a role exits if its parent died before the shutdown handlers were installed", async () => {
  expect(await orphan('process.once("disconnect", () => setImmediate(() => endsGracefully(log)));')).toEqual([0, null]);
});

test("a role is killed two minutes after its last heartbeat", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  const program = `import { endsGracefully } from "${SUPERVISE}"; endsGracefully({});`;
  const role = spawn(process.execPath, ["--input-type=module", "--eval", program], {
    stdio: ["ignore", "ignore", "inherit", "ipc"],
  });
  onTestFinished(() => void role.kill("SIGKILL"));
  killWhenSilent(role, () => undefined);
  vi.advanceTimersByTime(115_000);
  await once(role, "message");
  vi.advanceTimersByTime(115_000);
  expect(role.killed).toBe(false);
  vi.advanceTimersByTime(5_000);
  expect(await once(role, "exit")).toEqual([null, "SIGKILL"]);
});
