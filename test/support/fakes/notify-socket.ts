/** Receives systemd notifications. A Python script opens the Unix datagram socket, because Node.js cannot. */
import { spawn, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";

export type Notification = { text: string; pid: number | null };

/** Returns the name of a required program that is missing, so that tests can be skipped with that reason. */
export const absentNotifyTool = (): string | undefined =>
  ["systemd-notify", "python3"].find((tool) => spawnSync(tool, ["--version"]).error !== undefined);

/** Starts the receiver. It exits on `close`, or when this process stops reading its output. */
export async function openNotifySocket() {
  const folder = mkdtempSync(join(tmpdir(), "notify-"));
  const path = join(folder, "socket");
  const script = join(import.meta.dirname, "notify-socket.py");
  const child = spawn("python3", [script, path], { stdio: ["ignore", "pipe", "inherit"] });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const next = async (): Promise<Notification> => {
    const { value, done } = await lines.next();
    if (done === true) throw new Error("the receiver ended");
    return JSON.parse(value) as Notification;
  };
  await next(); // the first line means that the socket is listening
  return {
    path,
    next,
    /** Like `next`, but skips `BARRIER=1`, which only waits for the earlier messages to be read. */
    nextState: async (): Promise<Notification> => {
      for (;;) {
        const got = await next();
        if (got.text !== "BARRIER=1") return got;
      }
    },
    close: () => {
      child.kill("SIGKILL");
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
export type NotifySocket = Awaited<ReturnType<typeof openNotifySocket>>;
